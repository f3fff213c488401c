package queues

import (
	"errors"
	"math"
	"time"
)

// readTimeout is how long a request stays past its Until while its records are read from disk.
const readTimeout = time.Second

// errReading means that delivery continues when the queue's Read is done. It is never returned to a client.
var errReading = errors.New("queues: waiting for a read")

// wait makes an OpAcquire or OpAwait wait for serveWaiting.
func (q *queue) wait(c *call) error {
	if c.Holder.Member != 0 {
		if err := q.releaseAll(c, func(h Holder) bool { return h.Session != c.Holder.Session }); err != nil {
			return err
		}
	}
	if c.MaxRecords <= 0 {
		c.resp.Ready = q.ready()
		q.leader.respond(c)
		return nil
	}
	q.waiting = append(q.waiting, c)
	return nil
}

// serveWaiting gives records to the waiting calls in order of arrival, and ends the waits whose time
// is over. It returns when to call it again at the latest.
func (q *queue) serveWaiting() time.Duration {
	if len(q.waiting) == 0 {
		return Never
	}
	now := q.leader.view.Now
	q.used = now
	if now >= q.promiseEnd {
		q.promised = 0
	}
	if q.config.KeyOrder && q.keys == nil {
		q.keys = newKeyIndex()
	}
	err := q.serveEach(OpAcquire, q.acquire)
	if err == nil {
		err = q.serveEach(OpAwait, q.promise)
	}
	if err != nil && err != errReading {
		q.endWaits(err, func(*call) bool { return true })
	}
	q.readAhead()

	wakeAt := Never
	q.endWaits(nil, func(c *call) bool {
		until := c.Until
		if err == errReading {
			until = max(until, c.arrived+readTimeout)
		}
		if until > now {
			wakeAt = min(wakeAt, until)
		}
		return until <= now
	})
	if q.promised > 0 && len(q.waiting) > 0 {
		wakeAt = min(wakeAt, q.promiseEnd)
	}
	return wakeAt
}

// serveEach responds to the waiting calls with an operation, until serve has nothing for one.
func (q *queue) serveEach(op Op, serve func(*call) (bool, error)) (err error) {
	more := true
	var short *call // there are too few records for it, and so for every call that wants as much
	q.endWaits(nil, func(c *call) bool {
		if c.Op != op || !more {
			return false
		}
		if short != nil && c.MinBytes >= short.MinBytes && c.MaxRecords >= short.MaxRecords && c.Until >= short.Until {
			return false
		}
		if q.withholds(c) {
			short = c
			return false
		}
		more, err = serve(c)
		return more
	})
	return err
}

// promise reports whether there are records for an OpAwait, and sets them aside.
func (q *queue) promise(c *call) (bool, error) {
	if q.freeLocks() <= q.promised {
		return false, nil
	}
	err := q.admit(q.promised+1, readSize(c))
	if q.deliverable() <= q.promised {
		return false, err
	}
	c.resp.Ready = max(1, q.ready()-int32(q.promised))
	q.promised += int(min(c.MaxRecords, c.resp.Ready))
	q.promiseEnd = q.leader.view.Now + PromiseTime
	return true, nil
}

// freeLocks returns how many more records may be locked.
func (q *queue) freeLocks() int { return min(q.config.MaxLocks, MaxLocks) - int(q.records[Locked]) }

// deliverable returns how many admitted records could be locked, ignoring freeLocks.
func (q *queue) deliverable() int {
	if q.keys != nil {
		return len(q.keys.free)
	}
	n := q.records[Available]
	if end := q.end(); end < q.Next { // the isolation level was changed
		for r := range q.cover(Span{end, q.Next}) {
			if r.Phase == Available {
				n -= int64(r.Len())
			}
		}
	}
	return int(min(n, math.MaxInt32))
}

// ready returns Answer.Ready.
func (q *queue) ready() int32 {
	backlog := max(0, min(q.leader.view.count(q.Next, q.end()), MaxUnfinished-q.unfinished()))
	if q.schedule != nil {
		backlog += int64(q.schedule.ready())
	}
	return int32(max(0, min(int64(q.freeLocks()), int64(q.deliverable())+backlog)))
}
