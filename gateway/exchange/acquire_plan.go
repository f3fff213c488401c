package exchange

import (
	"errors"
	"math"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file decides an Acquisition's next calls, and when it ends. The caller holds its mu.

// queueCall is one call of the broker. It is prepared under the lock and made without it.
type queueCall struct {
	part      int
	partition id.Partition
	request   queues.Request
	completed bool // guarded by Acquisition.mu
}

// due returns the next calls.
func (a *Acquisition) due(now time.Duration) []queueCall {
	switch {
	case a.stage == fetchEnded:
		return nil
	case !a.planned:
		a.planned = true
		return a.firstCalls(now)
	case a.stage == fetchEnding:
		return nil
	}
	a.expire(now)
	calls := a.allot(nil, now, false)
	if len(a.idle) == 0 || a.promised() > 0 {
		return calls // the others are asked if these bring nothing
	}
	return a.watch(calls, now)
}

// firstCalls is step 1: it sends all acknowledgements, and takes from partitions that had records.
func (a *Acquisition) firstCalls(now time.Duration) (calls []queueCall) {
	if a.stage != fetchEnding && !a.awaitMinBytes(now) {
		calls = a.allot(calls, now, true)
	}
	busy := len(calls) > 0
	idle := a.idle[:0]
	for _, i := range a.idle {
		switch p := &a.Parts[i]; {
		case p.unacked && (p.AckOnly || a.sources > 1 || a.stage == fetchEnding):
			calls = append(calls, a.call(i, queues.OpAcknowledge, now))
		case p.AckOnly:
		case busy && p.stale: // else a partition could starve behind those that are never empty
			calls = append(calls, a.call(i, queues.OpAwait, now))
		default:
			idle = append(idle, i)
		}
	}
	a.idle = idle
	if busy || a.stage == fetchEnding {
		return calls
	}
	return a.watch(calls, now)
}

// awaitMinBytes reports whether step 1 must take no records, because the few that were left last time
// may have fewer than MinBytes. It then drops the estimates, so that the partitions decide.
func (a *Acquisition) awaitMinBytes(now time.Duration) bool {
	if a.MinBytes <= 1 || a.Until <= now {
		return false
	}
	ready := 0
	for _, i := range a.idle {
		if p := &a.Parts[i]; !p.AckOnly {
			ready += p.ready
		}
	}
	if ready >= a.MaxRecords {
		return false
	}
	for _, i := range a.idle {
		a.Parts[i].ready = 0
	}
	return true
}

// call prepares a call that does not wait. The part's first call carries its acknowledgements.
func (a *Acquisition) call(part int, op queues.Op, now time.Duration) queueCall {
	p := &a.Parts[part]
	c := queueCall{part: part, partition: p.Partition, request: queues.Request{Op: op, Queue: p.Queue, Holder: a.Holder}}
	if op == queues.OpAwait {
		c.request.MaxRecords, c.request.MaxBytes = 1, 1 // so that few records are set aside for it
	}
	if p.unacked {
		c.request.Acks = p.Acks
		a.acking++
	}
	if op == queues.OpAcquire {
		a.locking = append(a.locking, part)
	}
	p.called, p.sent = true, now
	a.inFlight++
	return c
}

// acquireCall prepares an OpAcquire for the part's budget, with a proportional share of the bytes.
func (a *Acquisition) acquireCall(part int, now time.Duration) queueCall {
	c, budget := a.call(part, queues.OpAcquire, now), a.Parts[part].budget
	bytes := int64(a.MaxBytes) * int64(budget) / int64(a.MaxRecords)
	c.request.MaxRecords, c.request.MaxBytes = toInt32(budget), toInt32(int(max(bytes, 1)))
	c.request.WholeBatches = a.WholeBatches
	return c
}

func toInt32(n int) int32 { return int32(min(n, math.MaxInt32)) }

// promised returns how many records the calls in flight may lock, not counting stalled ones.
func (a *Acquisition) promised() (records int) {
	for _, i := range a.locking {
		records += a.Parts[i].budget
	}
	return records
}

// allot divides the free budget among the idle parts that have records, in order. In step 1, the
// estimates are old: so the parts also share what is left over, together with those that get a write
// for their acknowledgements anyway.
func (a *Acquisition) allot(calls []queueCall, now time.Duration, first bool) []queueCall {
	free := a.MaxRecords - a.promised()
	var buffer [acquireWindow]int
	chosen := buffer[:0]
	choose := func(want func(*QueuePart) int) {
		idle := a.idle[:0]
		for _, i := range a.idle {
			p := &a.Parts[i]
			n := min(want(p), free)
			if n <= 0 || p.AckOnly || p.needsStart || len(chosen) == acquireWindow {
				idle = append(idle, i)
				continue
			}
			p.budget, free, chosen = n, free-n, append(chosen, i)
		}
		a.idle = idle
	}
	choose(func(p *QueuePart) int { return p.ready })
	if first && a.sources > 1 {
		choose(func(p *QueuePart) int { return min(len(p.Acks), 1) })
	}
	for n, i := range chosen {
		if first || a.sources == 1 {
			extra := free / (len(chosen) - n)
			a.Parts[i].budget += extra
			free -= extra
		}
		calls = append(calls, a.acquireCall(i, now))
	}
	return calls
}

// watch is step 2: it asks the idle parts for records, and has them wait if the request may.
func (a *Acquisition) watch(calls []queueCall, now time.Duration) []queueCall {
	waits := a.mayWait(now)
	for _, i := range a.idle {
		p := &a.Parts[i]
		var c queueCall
		switch {
		case p.needsStart:
			p.needsStart = false
			calls = append(calls, a.call(i, queues.OpStart, now))
			continue
		case p.responded && !waits:
			continue
		case a.sources == 1:
			p.budget = a.MaxRecords
			c = a.acquireCall(i, now)
		default:
			c = a.call(i, queues.OpAwait, now)
			c.request.MaxRecords, c.request.MaxBytes = toInt32(a.MaxRecords), toInt32(a.MaxBytes)
		}
		if waits {
			c.request.Until, c.request.MinBytes = a.Until, toInt32(a.MinBytes/max(a.sources, 1))
		}
		calls = append(calls, c)
	}
	a.idle = a.idle[:0]
	return calls
}

// mayWait reports whether the request may wait for records, and parks it if needed. A parked request
// holds no memory for batches, because such requests are many.
func (a *Acquisition) mayWait(now time.Duration) bool {
	if a.Until <= now || a.stage == fetchWaiting {
		return a.Until > now
	}
	if a.Parking != nil {
		if err := a.Parking.parkAcquisition(a); err != nil {
			if limit := (*LimitError)(nil); errors.As(err, &limit) {
				a.Refusal = err
			}
			a.Until = 0
			return false
		}
	}
	if a.Hold != nil {
		a.Hold.GiveBack(a.Reserved)
	}
	a.stage, a.Reserved = fetchWaiting, 0
	return true
}

// expire frees the budgets of stalled calls, and makes failed parts eligible again.
func (a *Acquisition) expire(now time.Duration) {
	for _, i := range a.locking {
		if p := &a.Parts[i]; a.sources > 1 && now >= p.sent+StallTime {
			p.budget = 0
		}
	}
	if len(a.failed) > 0 && now >= a.retryAt {
		a.idle, a.failed = append(a.idle, a.failed...), a.failed[:0]
	}
}

// settled reports whether the request is complete. If not, it sets the timer for the next moment at
// which time alone changes something.
func (a *Acquisition) settled(now time.Duration) bool {
	writes := len(a.locking) > 0 || a.acking > 0
	if a.inFlight == 0 || a.stage == fetchEnding && !writes {
		return true
	}
	if a.sources == 0 || len(a.Parts) == 1 {
		return false // no partition can delay another one
	}
	at := a.deadline(now, writes)
	if now >= at {
		return true
	}
	if a.stage != fetchEnding {
		for _, i := range a.locking {
			if p := &a.Parts[i]; p.budget > 0 && a.sources > 1 {
				at = min(at, p.sent+StallTime)
			}
		}
		if len(a.failed) > 0 {
			at = min(at, a.retryAt)
		}
	}
	a.setTimer(at, now)
	return false
}

// deadline returns when the request completes without the responses that are still missing.
func (a *Acquisition) deadline(now time.Duration, writes bool) time.Duration {
	since := a.endingAt
	if a.stage != fetchEnding {
		if a.overdueAt == 0 && now >= a.Until {
			a.overdueAt = now
		}
		since = max(a.Until, a.overdueAt)
	}
	if a.acking > 0 || writes && a.records == 0 {
		return since + writeTimeout
	}
	return since + StallTime
}

// setTimer makes sure that the request advances at the given time, or earlier.
func (a *Acquisition) setTimer(at, now time.Duration) {
	if a.timerAt != 0 {
		if a.timerAt <= at {
			return
		}
		a.stopTimer()
	}
	a.timerAt = at
	a.stopTimer = a.queues.broker.Timer(max(at-now, time.Millisecond), func() {
		a.mu.Lock()
		if a.timerAt == at {
			a.timerAt = 0
		}
		a.advance()
	})
}
