package exchange

import (
	"cmp"
	"errors"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file handles the partitions' responses to an Acquisition. Except in onResponse, the caller holds
// its mu.

// onResponse handles the response to a call.
func (a *Acquisition) onResponse(c *queueCall, resp *queues.Answer) {
	r, partition := &c.request, c.partition
	if r.Op == queues.OpAcquire || r.Op == queues.OpAwait && (resp.Ready > 0 || resp.Err != nil) {
		a.Rotation.note(partition, resp.Ready, a.now())
	}
	a.mu.Lock()
	c.completed = true
	if a.stage == fetchEnded {
		a.mu.Unlock()
		a.giveBack(partition, r.Queue, resp.Lock, resp.Acquired)
		return
	}
	p := &a.Parts[c.part]
	a.inFlight--
	p.giveUp, p.budget, p.Term = nil, 0, max(p.Term, resp.Term)
	p.LockDuration = cmp.Or(resp.LockDuration, p.LockDuration)
	if r.Op == queues.OpAcquire {
		a.locking = slices.DeleteFunc(a.locking, func(i int) bool { return i == c.part })
	}
	if len(r.Acks) > 0 {
		a.acking--
		a.acknowledged(p, resp)
	}
	switch {
	case errors.Is(resp.Err, queues.ErrNotStarted) && !p.started && !p.AckOnly:
		p.needsStart = true
		a.idle = append(a.idle, c.part)
	case resp.Err != nil:
		a.fail(c, resp.Err)
	case len(resp.Acquired) > 0:
		p.Err, p.Suspect = nil, resp.Suspect
		a.take(p, resp)
	case r.Op == queues.OpAcquire || r.Op == queues.OpAwait:
		p.Err, p.responded, p.ready = nil, true, 0
		if r.Op == queues.OpAwait {
			p.ready = int(resp.Ready)
		}
		// A wait that ends early without records would otherwise be repeated at once.
		a.reconsider(c.part, r.Until != 0 && p.ready == 0)
	case r.Op == queues.OpStart:
		p.started = true
		a.reconsider(c.part, false)
	case !p.AckOnly:
		a.reconsider(c.part, false)
	}
	a.advance()
}

// acknowledged stores the results of a part's Acks. A failure ends the wait, so that the client
// learns of it in time to react.
func (a *Acquisition) acknowledged(p *QueuePart, resp *queues.Answer) {
	if resp.Acked {
		p.AckErrs, p.unacked = resp.AckErrs, false
	} else {
		p.failAcks(cmp.Or(resp.Err, errAcksStalled))
	}
	if p.AckErr != nil || slices.ContainsFunc(p.AckErrs, func(err error) bool { return err != nil }) {
		a.stopWaiting()
	}
}

// fail records a partition's error. One that a retry cannot cure ends the wait.
func (a *Acquisition) fail(c *queueCall, err error) {
	p := &a.Parts[c.part]
	if p.AckOnly {
		return
	}
	p.Err, p.responded, p.ready = err, true, 0
	if !isAny(err, queues.ErrUnknown, queues.ErrInvalid, partitions.ErrUnknownTopic, partitions.ErrTopicRecreated) {
		a.reconsider(c.part, true)
		return
	}
	a.stopWaiting()
}

// stopWaiting ends the wait for records. A request that has not begun to wait still takes what there is.
func (a *Acquisition) stopWaiting() {
	a.Until = 0
	if a.stage == fetchWaiting {
		a.stopTaking()
	}
}

// reconsider makes a part eligible for another call, at once or after retryInterval.
func (a *Acquisition) reconsider(part int, later bool) {
	if !later {
		a.idle = append(a.idle, part)
		return
	}
	if len(a.failed) == 0 {
		a.retryAt = a.now() + retryInterval
	}
	a.failed = append(a.failed, part)
}

// take keeps as many of a response's records as the budgets allow, and returns the rest.
func (a *Acquisition) take(p *QueuePart, resp *queues.Answer) {
	free, bytes := a.MaxRecords-a.records, bytesOf(resp.Batches)
	if a.records > 0 && a.bytes+bytes > a.MaxBytes || free > 0 && !a.reserveFor(bytes) {
		free = 0
	}
	if a.WholeBatches && free > 0 {
		free = countAcquired(resp.Acquired)
	}
	kept, excess := splitAcquired(resp.Acquired, free)
	if len(excess) > 0 {
		partition, queue, lock := p.Partition, p.Queue, resp.Lock
		a.deferred = append(a.deferred, func() { a.giveBack(partition, queue, lock, excess) })
	}
	if len(kept) > 0 {
		p.Acquired, p.Batches, p.Lock = kept, resp.Batches, resp.Lock
		a.records += countAcquired(kept)
		a.bytes += bytes
	}
	a.stopTaking()
}

// splitAcquired splits off the first n records. It does not modify all.
func splitAcquired(all []queues.Acquired, n int) (head, tail []queues.Acquired) {
	for i, r := range all {
		switch {
		case n <= 0:
			return all[:i], all[i:]
		case n < r.Len():
			head, tail = slices.Clone(all[:i+1]), slices.Clone(all[i:])
			head[i].Next = r.First + id.Offset(n)
			tail[0].First = head[i].Next
			return head, tail
		}
		n -= r.Len()
	}
	return all, nil
}

// reserveFor reserves the bytes that a response brings beyond the reservation.
func (a *Acquisition) reserveFor(bytes int) bool {
	more := a.bytes + bytes - a.Reserved
	if a.Hold == nil || more <= 0 || a.Hold.Try(more) {
		a.Reserved += max(more, 0)
		return true
	}
	a.Refusal = ErrBytesInAll
	return false
}
