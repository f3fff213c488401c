package client

import "container/list"

// sendQueue holds the requests that a connection has not begun to write. They leave in the order in which they came, except that a batch joins an earlier
// one of its partition that still waits. Batches that reach a broker together share a write to the log and an fsync. In the order of their coming, those
// for a thousand partitions would each need their own.
//
// Invariant: a run of batches is at most mostInflight long, so a busy partition cannot keep the others waiting.
type sendQueue struct{ calls list.List }

// queuePlace is where a call waits.
type queuePlace struct {
	element *list.Element // nil: it does not wait
	ahead   int           // calls before it in its run
}

// push adds a call: right behind an earlier one that it is to join, or else at the end. earlier may be nil.
func (q *sendQueue) push(c, earlier *call) {
	if earlier != nil && earlier.place.element != nil && earlier.place.ahead+1 < mostInflight {
		c.place = queuePlace{element: q.calls.InsertAfter(c, earlier.place.element), ahead: earlier.place.ahead + 1}
		return
	}
	c.place = queuePlace{element: q.calls.PushBack(c)}
}

// pop takes the first call; nil: there is none.
func (q *sendQueue) pop() *call {
	first := q.calls.Front()
	if first == nil {
		return nil
	}
	c := first.Value.(*call)
	q.remove(c)
	return c
}

// remove takes a call out, if it waits.
func (q *sendQueue) remove(c *call) {
	if c.place.element != nil {
		q.calls.Remove(c.place.element)
		c.place = queuePlace{}
	}
}

// clear takes all calls out.
func (q *sendQueue) clear() {
	for q.pop() != nil {
	}
}
