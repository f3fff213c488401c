package client

import "container/list"

// sendQueue holds the requests that a connection has not begun to write. It is FIFO, except that a
// batch is placed right behind a queued batch of the same partition. Batches that reach a broker
// together share a log write and an fsync. In strict FIFO order, with a thousand partitions, each
// would need its own.
//
// Invariant: a run of such batches is at most maxInflight long, so a busy partition cannot starve
// the others.
type sendQueue struct{ calls list.List }

// queuePlace is a call's position in a sendQueue.
type queuePlace struct {
	element *list.Element // nil if the call is not queued
	ahead   int           // calls before it in its run
}

// push adds a call right behind earlier, if that is queued and its run is not full, and otherwise
// at the end. earlier may be nil.
func (q *sendQueue) push(c, earlier *call) {
	if earlier != nil && earlier.place.element != nil && earlier.place.ahead+1 < maxInflight {
		c.place = queuePlace{element: q.calls.InsertAfter(c, earlier.place.element), ahead: earlier.place.ahead + 1}
		return
	}
	c.place = queuePlace{element: q.calls.PushBack(c)}
}

// pop removes and returns the first call, or nil if the queue is empty.
func (q *sendQueue) pop() *call {
	first := q.calls.Front()
	if first == nil {
		return nil
	}
	c := first.Value.(*call)
	q.remove(c)
	return c
}

// remove removes a call, if it is queued.
func (q *sendQueue) remove(c *call) {
	if c.place.element != nil {
		q.calls.Remove(c.place.element)
		c.place = queuePlace{}
	}
}

// clear removes all calls.
func (q *sendQueue) clear() {
	for q.pop() != nil {
	}
}
