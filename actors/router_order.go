package actors

import (
	"sync"
	"sync/atomic"

	"troupe/partitions/id"
)

// produceOrder keeps the produces to one partition in order while its leader changes.
//
// One connection delivers requests in order. So all requests in flight go to one broker, and
// another broker is used only when none is in flight:
//
//	                 ┌── begin: to the same broker; rejected for any other
//	                 ▼   │
//	idle ──begin──► in flight ──the last ends──► idle
//	  │                 ▲
//	  └────hold──► held ┘ release: the leader is known now
//
// A produce is held while this broker does not know its partition yet. No other begins meanwhile,
// because it would overtake the held one.
//
// While the order is idle, produces to a local leader go directly to its request queue, and are not
// counted.
//
// Invariant: 0 ≤ held ≤ inFlight, and those that are not held went to target.
type produceOrder struct {
	inFlight atomic.Int32 // begun or held, and not completed; incremented under mu

	mu     sync.Mutex
	held   int32
	target id.Node
}

// idle reports whether nothing is in flight or held.
func (o *produceOrder) idle() bool { return o.inFlight.Load() == 0 }

// beginProduce counts a produce as in flight to target. It returns false if others are held, or in
// flight to another broker. The caller must then reject it.
func (o *produceOrder) beginProduce(target id.Node) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.held > 0 || o.inFlight.Load() > 0 && o.target != target {
		return false
	}
	o.target = target
	o.inFlight.Add(1)
	return true
}

// holdProduce counts a produce that waits until this broker knows its partition.
func (o *produceOrder) holdProduce() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.held++
	o.inFlight.Add(1)
}

// releaseProduce ends the hold on a produce, in the order of holdProduce, and counts it as in
// flight to target. It returns false if target is 0 or others are in flight to another broker. The
// caller must then reject it.
func (o *produceOrder) releaseProduce(target id.Node) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.held--
	others := o.inFlight.Load() - 1 - o.held
	if target == 0 || others > 0 && o.target != target {
		o.inFlight.Add(-1)
		return false
	}
	o.target = target
	return true
}

// endProduce records that a produce in flight has completed.
func (o *produceOrder) endProduce() { o.inFlight.Add(-1) }

// orderPlace is one request's state in a produceOrder: not counted, held, or in flight.
type orderPlace struct {
	order *produceOrder // nil if it is not counted
	held  bool
}

// begin counts the request as in flight to target. It returns false if the request must be
// rejected.
func (p *orderPlace) begin(o *produceOrder, target id.Node) bool {
	begun := false
	if p.held {
		o = p.order
		begun = o.releaseProduce(target)
	} else {
		begun = o.beginProduce(target)
	}
	*p = (orderPlace{})
	if begun {
		p.order = o
	}
	return begun
}

// hold counts the request as held.
func (p *orderPlace) hold(o *produceOrder) {
	o.holdProduce()
	*p = orderPlace{order: o, held: true}
}

// end records that the request has completed, or will not be sent.
func (p *orderPlace) end() {
	switch {
	case p.held:
		p.order.releaseProduce(0)
	case p.order != nil:
		p.order.endProduce()
	}
	*p = orderPlace{}
}
