package actors

import (
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/id"
)

// urgency says which partition gets a free slot first.
type urgency uint8

const (
	urgentClients urgency = iota // a client's request waits for it
	urgentPeers                  // a replica on another broker has written to it
	urgentNone
	urgencies = iota
)

// slots bounds how many partitions do something at one time that costs the disk and the processors much: open, or have their
// bytes deleted. Thousands that did so together would each take as long as all of them, and hold up those that serve.
//
// A partition waits for no other while it has a slot, a replica on another broker least of all: there others may have the slots.
//
// Invariants: free and the requests that have a slot are always as many as most; a request is in known from request to release.
type slots struct {
	clock Clock
	send  func(to *actor.PID, message any)

	mu    sync.Mutex
	most  int
	free  int // below zero while more have slots than there are now
	known map[id.Replica]*slotRequest
	// interval is the time from one grant to the next, but for partitions that clients wait for; 0: none.
	interval time.Duration
	due      time.Duration // of the next grant, by the monotonic clock
	timed    bool          // a timer will call grant
	waves    bool          // slots are given away only while all are free
	// waiting may hold a candidate that has left, has a slot, or waits in a more urgent queue since: next passes over it.
	waiting [urgencies][]*slotRequest
}

// slotRequest is a partition that waits for a slot, or has one.
type slotRequest struct {
	pid     *actor.PID
	replica id.Replica
	urgency urgency
	granted bool
}

// slotGranted tells a partition that it may open now, or have its bytes deleted: it has one of by's slots.
type slotGranted struct {
	unlogged
	by *slots
}

func newSlots(most int, clock Clock, send func(to *actor.PID, message any)) *slots {
	return &slots{clock: clock, send: send, most: most, free: most, known: map[id.Replica]*slotRequest{}}
}

// newWaves makes slots that are given away all at once, for what costs the disk less when it is done together.
func newWaves(most int, clock Clock, send func(to *actor.PID, message any)) *slots {
	p := newSlots(most, clock, send)
	p.waves = true
	return p
}

// pace spreads so many grants evenly over each second; 0: each is made as soon as a slot is free. The same number in bursts would take all
// processors for milliseconds, and the writes that come meanwhile would wait for that long.
func (p *slots) pace(aSecond int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.interval = 0
	if aSecond > 0 {
		p.interval = time.Second / time.Duration(aSecond)
	}
	p.grant()
}

// resize changes how many slots there are. Those that are given away stay with their partitions.
func (p *slots) resize(most int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if most != p.most {
		p.free += most - p.most
		p.most = most
		p.grant()
	}
}

// request has a partition's actor told, by slotGranted, when it has a slot.
func (p *slots) request(replica id.Replica, pid *actor.PID, u urgency) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[replica] != nil {
		panic(&partitions.InvariantError{Invariant: "a partition must have at most one pending request for a slot to " +
			"open or delete its log", Got: replica, Want: nil})
	}
	c := &slotRequest{pid: pid, replica: replica, urgency: u}
	p.known[replica] = c
	p.waiting[u] = append(p.waiting[u], c)
	p.grant()
}

// prioritize moves a partition that waits in front of all that are less urgent.
func (p *slots) prioritize(replica id.Replica, u urgency) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.known[replica]; c != nil && !c.granted && u < c.urgency {
		c.urgency = u
		p.waiting[u] = append(p.waiting[u], c)
		p.grant() // one that clients wait for is not paced
	}
}

// release gives a partition's slot back, or ends its waiting. One that has none changes nothing.
func (p *slots) release(replica id.Replica) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.known[replica]
	if c == nil {
		return
	}
	delete(p.known, replica)
	if c.granted {
		p.free++
		p.grant()
	}
}

// withdraw ends the waiting of a partition, and tells whether it waited.
func (p *slots) withdraw(replica id.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.known[replica]
	if c == nil || c.granted {
		return false
	}
	delete(p.known, replica)
	return true
}

// holds reports whether a partition has a slot.
func (p *slots) holds(replica id.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.known[replica]
	return c != nil && c.granted
}

// exhausted tells whether a partition waits for a slot.
func (p *slots) exhausted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.known) > p.most-p.free
}

// used tells whether a partition has a slot, or waits for one.
func (p *slots) used() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.known) > 0
}

// grant gives away the free slots.
func (p *slots) grant() {
	if p.waves && p.free < p.most {
		return
	}
	for u := range p.waiting {
		for p.free > 0 && len(p.waiting[u]) > 0 {
			if c := p.waiting[u][0]; p.known[c.replica] == c && !c.granted && c.urgency == urgency(u) {
				if c.urgency != urgentClients && !p.takeDue() {
					return
				}
				c.granted = true
				p.free--
				p.send(c.pid, slotGranted{by: p})
			}
			p.waiting[u][0] = nil
			p.waiting[u] = p.waiting[u][1:]
		}
	}
}

// takeDue counts a grant if one is due, and otherwise has grant called when it is. Grants that were missed within the last tick are made up for: so a
// slow disk gets larger waves, which share their fsyncs, and keeps the rate.
func (p *slots) takeDue() bool {
	if p.interval == 0 {
		return true
	}
	now := p.clock.Now().Elapsed
	if p.due <= now {
		p.due = max(p.due, now-tickTime) + p.interval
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
