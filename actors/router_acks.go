package actors

import (
	"errors"
	"slices"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// ackTimeout is how long a member's acknowledgements are retried. It covers an election.
const ackTimeout = 3 * time.Second

// sendAcks sends a member's request with acknowledgements, and retries until the deadline if it finds
// no leader. Kafka's clients do not retry acknowledgements, so otherwise every change of the leader
// would cause records to be processed twice.
func (w *routedRequest) sendAcks(req queues.Request, deadline time.Duration, done func(queues.Answer)) {
	w.redirects = 0
	w.send(&queueRequest{req: req, done: func(a queues.Answer) {
		noLeader := errors.Is(a.Err, partitions.ErrNotReady) || errors.Is(a.Err, partitions.ErrNotLeader)
		if !noLeader || a.Acked || errors.Is(a.Err, partitions.ErrOutcomeUnknown) || w.router.Now().Elapsed >= deadline {
			done(a)
			return
		}
		w.router.After(tickTime, func() {
			w.dropAcquire(&req)
			w.sendAcks(req, deadline, done)
		})
	}})
}

// queueMember identifies a member of a share group in one partition.
type queueMember struct {
	partition id.Partition
	queue     queues.ID
	member    uint64
}

// pendingAcks keeps a member's OpReleaseAll behind its earlier acknowledgements. Without it, the
// release could reach a new leader while an acknowledgement is still at the former one, and
// accepted records would be delivered again.
//
// produceOrder does not fit here: it rejects requests while the leader changes, and a request that
// waits for records would hold up the partition's producers.
type pendingAcks struct {
	mu sync.Mutex
	// members has an entry only while one of its requests is pending.
	members map[queueMember]memberAcks
}

type memberAcks struct {
	pending  []*routedRequest
	releases []heldRelease // in order of arrival
}

// heldRelease is an OpReleaseAll that is sent when all requests in after have completed.
type heldRelease struct {
	after []*routedRequest
	send  func()
}

// add registers a request with acknowledgements.
func (p *pendingAcks) add(key queueMember, w *routedRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.members == nil {
		p.members = map[queueMember]memberAcks{}
	}
	m := p.members[key]
	m.pending = append(m.pending, w)
	p.members[key] = m
}

// remove unregisters a completed request, and sends the releases that waited only for it.
func (p *pendingAcks) remove(key queueMember, w *routedRequest) {
	completed := func(other *routedRequest) bool { return other == w }
	var ready []heldRelease
	p.mu.Lock()
	m := p.members[key]
	m.pending = slices.DeleteFunc(m.pending, completed)
	for i := range m.releases {
		m.releases[i].after = slices.DeleteFunc(m.releases[i].after, completed)
	}
	for len(m.releases) > 0 && len(m.releases[0].after) == 0 {
		ready, m.releases = append(ready, m.releases[0]), m.releases[1:]
	}
	if len(m.pending) == 0 {
		delete(p.members, key)
	} else {
		p.members[key] = m
	}
	p.mu.Unlock()
	for _, release := range ready {
		release.send()
	}
}

// after ends the waits of the member's pending requests, and calls send when they have completed.
func (p *pendingAcks) after(key queueMember, send func()) {
	p.mu.Lock()
	m, found := p.members[key]
	earlier := slices.Clone(m.pending)
	if found {
		m.releases = append(m.releases, heldRelease{after: slices.Clone(earlier), send: send})
		p.members[key] = m
	}
	p.mu.Unlock()
	if !found {
		send()
	}
	for _, w := range earlier {
		w.endWait()
	}
}
