package exchange

import (
	"sync"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// A partition is served first for at most turnRequests requests and turnTime. Meanwhile the
	// acknowledgements of its records share a write with its next locks.
	turnRequests = 8
	turnTime     = 100 * time.Millisecond
	// While other partitions fill a consumer's requests, an empty one is probed every probeInterval, or
	// less often if there are so many that more than one per probeSpacing would be due.
	probeInterval = 100 * time.Millisecond
	probeSpacing  = 2 * time.Millisecond
)

// Rotation is what a consumer remembers between its requests to one queue: whose turn it is, and
// which partitions had records. It affects only fairness and speed. The zero value is ready, and
// concurrent requests may share one.
type Rotation struct {
	mu    sync.Mutex
	hints map[id.Partition]hint
	first int           // index of the part that is served first, modulo their number
	turns int           // requests that it has served in this turn
	since time.Duration // when the turn began
}

// hint is a partition's last Answer.Ready.
type hint struct {
	ready int32
	at    time.Duration
}

// begin copies the hints into the parts, and returns the index of the one that is served first.
func (r *Rotation) begin(parts []QueuePart, now time.Duration) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hints == nil || len(r.hints) > 4*len(parts)+1024 { // the consumer's partitions have changed
		r.hints = make(map[id.Partition]hint, len(parts))
	}
	interval := max(probeInterval, time.Duration(len(parts))*probeSpacing)
	for i := range parts {
		p := &parts[i]
		h, known := r.hints[p.Partition]
		p.ready = int(h.ready)
		p.stale = !known || h.ready == 0 && now-h.at >= interval
		if p.stale {
			r.hints[p.Partition] = hint{at: now} // one probe at a time, even if it hangs
		}
	}
	return r.first % max(len(parts), 1)
}

func (r *Rotation) note(p id.Partition, ready int32, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hints[p] = hint{ready: ready, at: now}
}

// served records the first part, in the order of its request, that had records.
func (r *Rotation) served(part int, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if part != r.first || r.turns == 0 {
		r.first, r.turns, r.since = part, 0, now
	}
	r.turns++
	if r.turns >= turnRequests || now-r.since >= turnTime {
		r.first, r.turns = part+1, 0
	}
}

// These bound the selections of a queue and topics that a connection remembers, and their partitions.
const (
	maxRotations          = 64
	maxRotationPartitions = 20_000
)

// Rotations holds the state that a connection's requests for the same queue and topics share.
type Rotations struct {
	byKey      map[rotationKey]*Rotation
	partitions int // of all of them
	Scale      int // multiplies the bounds, if it is not 0
}

// rotationKey has a hash of the topics' IDs. A collision affects only speed and fairness.
type rotationKey struct {
	queue  string
	topics uint64
}

// Of returns the state for requests to a queue and its topics. It is not safe for concurrent use.
func (r *Rotations) Of(queue string, topics []*catalog.Topic) *Rotation {
	const prime = 1099511628211 // FNV's
	key, partitions := rotationKey{queue: queue}, 0
	for _, t := range topics {
		key.topics = (key.topics ^ uint64(t.ID)) * prime
		partitions += len(t.Partitions)
	}
	if r.byKey[key] == nil {
		scale := max(r.Scale, 1)
		if r.byKey == nil || len(r.byKey) >= scale*maxRotations || r.partitions+partitions > scale*maxRotationPartitions {
			r.byKey, r.partitions = map[rotationKey]*Rotation{}, 0
		}
		r.byKey[key], r.partitions = new(Rotation), r.partitions+partitions
	}
	return r.byKey[key]
}
