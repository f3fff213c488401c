package actors

import (
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/transactions"
)

// Meter receives the actors' metrics. Its methods are called concurrently, from actors and from the
// pool: once per turn that did something, per fsync and per cold read, but never per record. They
// must not block.
type Meter interface {
	// Counted reports what a replica has done since the last call for it.
	Counted(added partitions.Counts)
	// Synced reports the latency of one Sync and how many entries it made durable. That is 0 if it
	// wrote only a vote or a commit index.
	Synced(took time.Duration, entries int)
	// Read reports the latency of a read from segment files.
	Read(took time.Duration)
	// Scrubbed reports how many bytes of a log were verified, and whether any were damaged.
	Scrubbed(bytes int64, damaged bool)
	// CaughtUp reports how many bytes were read for lagging followers in one tick, and how many
	// reads CatchUpBytes denied.
	CaughtUp(bytes, withheld int64)
	// Coordinated reports what a partition's group coordinator has done since the last call for it.
	Coordinated(added groups.Counts)
	// Transacted reports the transactions that a coordinator has decided since the last call for it.
	Transacted(added transactions.Counts)
	// Restarted reports that a partition's log failed and closed, and will be reopened.
	Restarted()
}

type unmetered struct{}

func (unmetered) Counted(partitions.Counts)      {}
func (unmetered) Synced(time.Duration, int)      {}
func (unmetered) Read(time.Duration)             {}
func (unmetered) Scrubbed(int64, bool)           {}
func (unmetered) CaughtUp(int64, int64)          {}
func (unmetered) Coordinated(groups.Counts)      {}
func (unmetered) Transacted(transactions.Counts) {}
func (unmetered) Restarted()                     {}

// elapsed reads the stopwatch.
func (s *shared) elapsed() time.Duration {
	if s.seams.Stopwatch == nil {
		return 0
	}
	return s.seams.Stopwatch()
}

// Observation has the statuses of a broker's partitions. Each is taken at a slightly different time
// within one call of Observe.
type Observation struct {
	Partitions []partitions.Status // of those that responded, in partition order
	Silent     int                 // how many did not respond before the wait was ended
	Problems   []string            // as Node.Problems
}

// Observe requests the status of every partition of this broker. It calls done once, on any
// goroutine, when all have responded or when giveUp is called. giveUp may be called at any time,
// more than once.
//
// The requests are queued even while others are throttled, because an overloaded broker is the one
// to observe.
func (n *Node) Observe(done func(Observation)) (giveUp func()) {
	all := n.routing.published.Load().liveAddresses()
	o := &observing{responses: make([]*partitions.Status, len(all)), left: len(all), done: done, problems: n.Problems}
	if len(all) == 0 {
		o.end()
	}
	for i, a := range all {
		q := &describeRequest{request: a.next(), partition: a.partition, replica: a.replica, done: func(s partitions.Status) { o.record(i, s) }}
		if err := a.queue.pushAlways(q); err != nil {
			q.reject(err)
		}
	}
	return o.end
}

// observing collects the responses of one Observe.
type observing struct {
	problems func() []string

	mu        sync.Mutex
	responses []*partitions.Status
	left      int
	done      func(Observation) // nil once called
}

func (o *observing) record(i int, s partitions.Status) {
	o.mu.Lock()
	o.responses[i] = &s
	o.left--
	last := o.left == 0
	o.mu.Unlock()
	if last {
		o.end()
	}
}

// end calls done with the responses so far, unless it was called before.
func (o *observing) end() {
	o.mu.Lock()
	done := o.done
	if done == nil {
		o.mu.Unlock()
		return
	}
	o.done = nil
	seen := Observation{Problems: o.problems(), Partitions: make([]partitions.Status, 0, len(o.responses))}
	for _, s := range o.responses {
		if s == nil {
			seen.Silent++
		} else {
			seen.Partitions = append(seen.Partitions, *s)
		}
	}
	o.mu.Unlock()
	done(seen)
}
