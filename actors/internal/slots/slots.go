package slots

import (
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

// Urgency decides which partition gets a free slot first.
type Urgency uint8

// The urgencies, highest first.
const (
	UrgentClients Urgency = iota // a client's request waits for it
	UrgentPeers                  // a replica on another broker has sent it a message
	UrgentNone
	urgencies = iota
)

// Slots limits how many partitions do something at once that is expensive for the disk and CPU,
// such as opening or deleting a log. If thousands did so together, each would take as long as all
// of them, and they would delay the partitions that serve.
//
// A partition must not wait for another while it holds a slot, and especially not for a replica on
// another broker, where other partitions may hold all slots.
//
// Invariants: free plus the granted requests equals limit. A request is in known from request until
// release.
type Slots struct {
	clock env.Clock
	send  func(to *actor.PID, message any)
	// capacity, if set, bounds the total weight of granted requests. One request always fits, and none
	// overtakes a heavier one. It is called with mu held.
	capacity func() int64

	mu     sync.Mutex
	weight int64 // of the granted requests
	limit  int
	free   int // negative after a resize below the number of granted slots
	known  map[id.Replica]*request
	// interval is the min time between grants, except to partitions that clients wait for. 0
	// disables pacing.
	interval time.Duration
	due      time.Duration // monotonic time of the next grant
	timed    bool          // a timer will call grant
	waves    bool          // slots are granted only while all are free
	// waiting may hold requests that were since released, granted or moved to a more urgent queue.
	// grant skips them.
	waiting [urgencies][]*request
}

// request is a partition that waits for a slot, or has one.
type request struct {
	pid     *actor.PID
	replica id.Replica
	urgency Urgency
	weight  int64
	granted bool
}

// Granted notifies a partition that it holds one of by's slots.
type Granted struct {
	env.Unlogged
	By *Slots
}

// New creates limit slots. send delivers their grants.
func New(limit int, clock env.Clock, send func(to *actor.PID, message any)) *Slots {
	return &Slots{clock: clock, send: send, limit: limit, free: limit, known: map[id.Replica]*request{}}
}

// NewWaves creates slots that are granted all at once, for work that costs the disk less in
// batches.
func NewWaves(limit int, clock env.Clock, send func(to *actor.PID, message any)) *Slots {
	p := New(limit, clock, send)
	p.waves = true
	return p
}

// SetCapacity bounds the total weight of granted requests. Call it before the first request.
func (p *Slots) SetCapacity(capacity func() int64) { p.capacity = capacity }

// Size returns the number of slots.
func (p *Slots) Size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.limit
}

// Pace spreads perSecond grants evenly over each second. With 0, a slot is granted as soon as it is
// free. The same number in bursts would occupy all CPUs for milliseconds, and delay concurrent
// writes by as much.
func (p *Slots) Pace(perSecond int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.interval = 0
	if perSecond > 0 {
		p.interval = time.Second / time.Duration(perSecond)
	}
	p.grant()
}

// Resize changes the number of slots. It does not revoke granted ones.
func (p *Slots) Resize(limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if limit != p.limit {
		p.free += limit - p.limit
		p.limit = limit
		p.grant()
	}
}

// Request asks for a slot. The partition's actor receives slotGranted when it has one.
func (p *Slots) Request(replica id.Replica, pid *actor.PID, u Urgency) {
	p.RequestWeighted(replica, pid, u, 0)
}

// RequestWeighted is like request, for work that takes a part of the capacity.
func (p *Slots) RequestWeighted(replica id.Replica, pid *actor.PID, u Urgency, weight int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[replica] != nil {
		panic(&partitions.InvariantError{Invariant: "a partition must have at most one pending request for a slot to " +
			"open or delete its log", Got: replica, Want: nil})
	}
	c := &request{pid: pid, replica: replica, urgency: u, weight: weight}
	p.known[replica] = c
	p.waiting[u] = append(p.waiting[u], c)
	p.grant()
}

// Prioritize moves a waiting partition ahead of all less urgent ones.
func (p *Slots) Prioritize(replica id.Replica, u Urgency) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.known[replica]; c != nil && !c.granted && u < c.urgency {
		c.urgency = u
		p.waiting[u] = append(p.waiting[u], c)
		p.grant() // one that clients wait for is not paced
	}
}

// Release returns a partition's slot, or cancels its request. It does nothing if there is neither.
func (p *Slots) Release(replica id.Replica) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.known[replica]
	if c == nil {
		return
	}
	delete(p.known, replica)
	if c.granted {
		p.free++
		p.weight -= c.weight
		p.grant()
	}
}

// Withdraw cancels a request that is not granted yet, and reports whether there was one.
func (p *Slots) Withdraw(replica id.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.known[replica]
	if c == nil || c.granted {
		return false
	}
	delete(p.known, replica)
	return true
}

// Holds reports whether a partition has a slot.
func (p *Slots) Holds(replica id.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.known[replica]
	return c != nil && c.granted
}

// Exhausted reports whether any partition is waiting for a slot.
func (p *Slots) Exhausted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.known) > p.limit-p.free
}

// Used reports whether any partition holds or awaits a slot.
func (p *Slots) Used() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.known) > 0
}

// grant assigns the free slots.
func (p *Slots) grant() {
	if p.waves && p.free < p.limit {
		return
	}
	for u := range p.waiting {
		for p.free > 0 && len(p.waiting[u]) > 0 {
			if c := p.waiting[u][0]; p.known[c.replica] == c && !c.granted && c.urgency == Urgency(u) {
				if !p.fits(c) || c.urgency != UrgentClients && !p.takeDue() {
					return
				}
				c.granted = true
				p.free--
				p.weight += c.weight
				p.send(c.pid, Granted{By: p})
			}
			p.waiting[u][0] = nil
			p.waiting[u] = p.waiting[u][1:]
		}
	}
}

func (p *Slots) fits(c *request) bool {
	return p.capacity == nil || p.free == p.limit || p.weight+c.weight <= p.capacity()
}

// takeDue counts a grant if one is due, and otherwise schedules grant for when it is. It makes up
// for grants that were missed within the last tick, so a slow disk gets larger waves, which share
// their fsyncs, and keeps the rate.
func (p *Slots) takeDue() bool {
	if p.interval == 0 {
		return true
	}
	now := p.clock.Now().Elapsed
	if p.due <= now {
		p.due = max(p.due, now-env.TickTime) + p.interval
		return true
	}
	if !p.timed {
		p.timed = true
		p.clock.After(p.due-now, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.timed = false
			p.grant()
		})
	}
	return false
}
