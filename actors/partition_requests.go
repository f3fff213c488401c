package actors

import (
	"fmt"
	"slices"

	"troupe/partitions"
)

// partitionRequests holds the requests of a partition's actor.
//
// Invariant: a request that is not completed is in taken[handled:], in held or in waiting.
type partitionRequests struct {
	messages []peerMessage // from the inbox, on their way to the replica
	taken    []request     // from the queue, in order; the first handled ones are dealt with
	handled  int
	held     []request                      // that came while the partition opened, in order
	waiting  map[partitions.Request]request // that the replica or the pool has
	ticks    int                            // while settling, since this life began
	saving   int                            // checkpoints that are being written
}

// takeRequests handles what waits in the queue.
func (p *partition) takeRequests() {
	p.stepReplica()
	p.taken, p.handled = p.queue.pop(p.taken[:0], p.limits.RequestsATurn), 0
	now := p.seams.Clock.Now()
	for p.handled < len(p.taken) {
		p.handle(p.taken[p.handled], now)
		if p.taken == nil {
			return // the replica ended, and refuseAll has refused them
		}
		p.handled++ // after handle, so that refuseAll also refuses a request that panicked
	}
	clear(p.taken)
	p.taken, p.handled = p.taken[:0], 0
}

// handle passes on, answers, holds or refuses one request, as the phase demands.
func (p *partition) handle(q request, now partitions.Moment) {
	switch q := q.(type) {
	case *describeRequest:
		s := p.status()
		s.Forgotten = s.Forgotten || q.inspect && p.phase == phaseQuarantined && p.repair.stalled()
		q.answer(s)
		return
	case giveUp:
		p.giveUp(q.of)
		return
	case *entriesRequest:
		p.repair.supplyEntries(q)
		return
	case *digestRequest:
		p.sumEntries(q)
		return
	}
	if p.transfer.serve(q) {
		return
	}
	if p.phase == phaseQueued {
		p.slots.prioritize(p.replica, urgentClients)
	}
	switch {
	case p.phase == phaseServing:
		p.waiting[q.number()] = q
		switch q := q.(type) {
		case coordinatorRequest:
			p.coordination.submit(q)
		case *queueRequest:
			p.queues.submit(q, now)
		case *producersRequest:
			p.scanProducers(q)
		case *compactRequest:
			q.hand(p.life.replica, now)
			p.compaction.checkDue()
		case *transferRequest:
			p.finish(q.number()).hand(p.life.replica, now) // which answers it, or sends it elsewhere
		default:
			q.hand(p.life.replica, now)
		}
	case p.phase == phaseQuarantined:
		p.askQuarantined(q)
	case p.phase <= phaseSettling && p.tries == 0 && p.ticks < p.limits.OpeningTicks && len(p.held) < p.limits.Requests:
		p.held = append(p.held, q)
	default:
		q.refuse(p.refusal())
	}
}

// handleHeld handles the held requests in the order in which they came.
func (p *partition) handleHeld() {
	now := p.seams.Clock.Now()
	for len(p.held) > 0 {
		p.handle(p.held[0], now)
		p.held = p.held[1:]
	}
	p.held = nil
}

// askQuarantined answers a request for a damaged log.
func (p *partition) askQuarantined(q request) {
	z := p.life.quarantine
	switch q := q.(type) {
	case *fetchRequest:
		if len(p.others()) > 0 && (p.settings.Compaction.Enabled || z.Compacted()) {
			// The others may have removed values that this replica still has, and then their tombstones.
			q.refuse(fmt.Errorf("%w: this replica of a compacted partition is being repaired from other replicas: %v",
				partitions.ErrNotReady, z.Reason))
			return
		}
		a, read := z.Fetch(q.Fetch)
		if read == nil {
			q.answer(a)
			return
		}
		p.waiting[q.number()] = q
		p.read(*read)
	case *offsetsRequest:
		a, search := z.ListOffsets(q.req)
		if search == nil {
			q.answer(a)
			return
		}
		p.waiting[q.number()] = q
		p.search(*search)
	default:
		q.refuse(z.Err())
	}
}

// giveUp ends the wait of a request. A fetch is answered with what there is. A held request is refused.
func (p *partition) giveUp(n partitions.Request) {
	if p.phase == phaseServing {
		p.carryOutReplica() // its answer may be there already
	}
	switch q := p.waiting[n].(type) {
	case *fetchRequest:
		if !q.reading {
			p.answerEmpty(q)
		}
		return
	case coordinatorRequest:
		p.coordination.abandonWait(q)
		return
	case *queueRequest:
		p.queues.endWait(q)
		return
	}
	for i, h := range p.held {
		if h.number() == n {
			p.held = slices.Delete(p.held, i, i+1)
			h.refuse(partitions.ErrNotReady)
			return
		}
	}
}

// answerEmpty answers a parked fetch without records.
func (p *partition) answerEmpty(q *fetchRequest) {
	n := q.number()
	p.life.replica.Cancel(n)
	delete(p.waiting, n)
	q.answer(p.route.fetched(p.life.replica.Bounds().FetchAnswer(n, nil)))
}

// numbers returns the numbers of the waiting requests, in order.
func (p *partition) numbers() []partitions.Request {
	all := make([]partitions.Request, 0, len(p.waiting))
	for n := range p.waiting {
		all = append(all, n)
	}
	slices.Sort(all)
	return all
}

// refuseAll completes all requests. Those that a replica had may have taken effect, and the others have not.
func (p *partition) refuseAll(why error) {
	for _, n := range p.numbers() {
		q := p.finish(n)
		p.safely(func() { q.refuse(lostError(q, why)) })
	}
	p.refuseEach(p.held, why)
	p.refuseEach(p.taken[p.handled:], why)
	p.held, p.taken, p.handled = nil, nil, 0
}

func (p *partition) refuseEach(all []request, why error) {
	for _, q := range all {
		p.safely(func() { q.refuse(why) })
	}
}
