package actors

import (
	"fmt"
	"slices"

	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// partitionRequests holds the requests of a partition's actor.
//
// Invariant: a request that is not completed is in taken[handled:], in held or in waiting.
type partitionRequests struct {
	messages []peerMessage // from the inbox, on their way to the replica
	taken    []request     // from the queue, in order; taken[:handled] are done
	handled  int
	held     []request                      // arrived while the partition was opening, in order
	waiting  map[partitions.Request]request // in progress in the replica or on the pool
	ticks    int                            // ticks that this instance has spent settling
	saving   int                            // checkpoints that are being written
}

// takeRequests handles the messages in the inbox and the requests in the queue.
func (p *partition) takeRequests() {
	p.stepReplica()
	p.taken, p.handled = p.queue.pop(p.taken[:0], p.limits.RequestsATurn), 0
	now := p.clocks.forClients()
	for p.handled < len(p.taken) {
		p.handle(p.taken[p.handled], now)
		if p.taken == nil {
			return // the replica ended, and rejectAll has rejected them
		}
		p.handled++ // after handle, so that rejectAll also rejects a request that panicked
	}
	clear(p.taken)
	p.taken, p.handled = p.taken[:0], 0
}

// handle passes on, completes, holds or rejects one request, depending on the phase.
func (p *partition) handle(q request, now partitions.Moment) {
	if p.deleted.Load() && needsLiveTopic(q) {
		q.reject(errTopicDeleted)
		return
	}
	if p.rejectsAsDiverged(q) {
		return
	}
	switch q := q.(type) {
	case *describeRequest:
		p.serveDescribe(q)
		return
	case giveUp:
		p.giveUp(q.of)
		return
	case *entriesRequest:
		p.repair.supplyEntries(q)
		return
	case *digestRequest:
		p.serveDigest(q)
		return
	}
	if p.transfer.serve(q) {
		return
	}
	if p.phase == phaseQueued {
		p.slots.Prioritize(p.replica, slots.UrgentClients)
	}
	switch {
	case p.phase == phaseServing:
		p.waiting[q.number()] = q
		switch q := q.(type) {
		case coordinatorRequest:
			p.coordination.submit(q)
		case *queueRequest:
			p.submitQueueRequest(q, now)
		case *keyRequest:
			p.submitKeyRequest(q)
		case *producersRequest:
			p.scanProducers(q)
		case *compactRequest:
			q.passTo(p.current.replica, now)
			p.compaction.CheckDue()
		case *tierRepairRequest:
			resp := p.tier.runner.ServeRepair(q.req)
			p.finish(q.number())
			q.respond(resp)
		case *transferRequest:
			p.finish(q.number()).passTo(p.current.replica, now) // which completes or redirects it
		default:
			q.passTo(p.current.replica, now)
		}
	case p.phase == phaseQuarantined:
		p.handleQuarantined(q)
	case p.phase <= phaseSettling && p.tries == 0 && p.ticks < p.limits.OpeningTicks && len(p.held) < p.limits.Requests:
		p.held = append(p.held, q)
	default:
		q.reject(p.notServingError())
	}
}

// rejectsAsDiverged rejects a request for the contents of a diverged log, which are wrong for clients and
// peers alike. It reports whether it has.
func (p *partition) rejectsAsDiverged(q request) bool {
	if p.phase != phaseQuarantined || !p.current.quarantine.Diverged() {
		return false
	}
	switch q.(type) {
	case *describeRequest, giveUp:
		return false
	}
	q.reject(fmt.Errorf("%w: %v", partitions.ErrNotReady, p.current.quarantine))
	return true
}

// handleHeld handles the held requests in order of arrival.
func (p *partition) handleHeld() {
	now := p.clocks.forClients()
	for len(p.held) > 0 {
		p.handle(p.held[0], now)
		p.held = p.held[1:]
	}
	p.held = nil
}

// handleQuarantined handles a request for a damaged log.
func (p *partition) handleQuarantined(q request) {
	z := p.current.quarantine
	switch q.(type) {
	case *fetchRequest, *offsetsRequest:
		// The others may have trimmed, expired or compacted records that this replica still has. The
		// catalog's readers are brokers, which can use any committed prefix.
		if len(p.others()) > 0 && p.partition != catalog.Partition() {
			q.reject(fmt.Errorf("%w: this replica is damaged, and waits for a repair from the other replicas: %v",
				partitions.ErrNotReady, z))
			return
		}
	}
	switch q := q.(type) {
	case *fetchRequest:
		a, read := z.Fetch(q.Fetch)
		if read == nil {
			q.respond(a)
			return
		}
		p.waiting[q.number()] = q
		p.read(*read)
	case *offsetsRequest:
		a, search := z.ListOffsets(q.req)
		if search == nil {
			q.respond(a)
			return
		}
		p.waiting[q.number()] = q
		p.search(*search)
	default:
		q.reject(z.Err())
	}
}

// giveUp ends the wait of a request. A parked fetch completes without records. A held request is
// rejected.
func (p *partition) giveUp(n partitions.Request) {
	if p.phase == phaseServing {
		p.carryOutReplica() // its response may be ready already
	}
	switch q := p.waiting[n].(type) {
	case *fetchRequest:
		if !q.reading {
			p.completeEmpty(q)
		}
		return
	case coordinatorRequest:
		p.coordination.abandonWait(q)
		return
	case *queueRequest:
		p.endQueueWait(q)
		return
	}
	for i, h := range p.held {
		if h.number() == n {
			p.held = slices.Delete(p.held, i, i+1)
			h.reject(partitions.ErrNotReady)
			return
		}
	}
}

// completeEmpty completes a parked fetch without records.
func (p *partition) completeEmpty(q *fetchRequest) {
	n := q.number()
	p.current.replica.Reads().Cancel(n)
	delete(p.waiting, n)
	a := p.current.replica.Reads().Bounds().FetchAnswer(n, nil)
	a.Follower = q.Follower && !p.current.replica.RaftStatus().Ready
	q.respond(p.route.fetched(a))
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

// rejectAll completes all requests with an error. Those that reached the replica may have taken
// effect; the others have not.
func (p *partition) rejectAll(why error) {
	for _, n := range p.numbers() {
		q := p.finish(n)
		p.safely(func() { q.reject(lostError(q, why)) })
	}
	p.rejectEach(p.held, why)
	p.rejectEach(p.taken[p.handled:], why)
	p.held, p.taken, p.handled = nil, nil, 0
}

func (p *partition) rejectEach(all []request, why error) {
	for _, q := range all {
		p.safely(func() { q.reject(why) })
	}
}
