package groups

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// offsetReader is a FetchOffsets that waits for transactions to end.
//
// It waits only for those that had pending offsets when it arrived, so a stream of transactions
// cannot starve it. That is enough for a partition's new owner: the previous owner's offsets were
// accepted before the partition moved.
//
// Invariant: while it waits, it is in Coordinator.readers under the producer of awaited[0].
type offsetReader struct {
	req      *pendingRequest
	awaited  []*transaction
	deadline timer
}

// fetchOffsets responds with committed offsets.
func (c *Coordinator) fetchOffsets(req *pendingRequest, q *FetchOffsets) {
	if err := c.limits.checkGroupName(q.Group); err != nil {
		c.reject(req, err)
		return
	}
	if q.Pending == AwaitPending {
		if awaited := c.machine.pending.blocking(q); len(awaited) > 0 {
			c.awaitTransactions(&offsetReader{req: req, awaited: awaited})
			return
		}
	}
	c.respond(req, c.machine.fetch(q))
}

func (f *StateMachine) fetch(q *FetchOffsets) *Fetched {
	g, a := f.Group(q.Group), &Fetched{}
	var unstable map[id.Partition][]pendingOffset
	if q.Pending == ReportPending {
		unstable = f.pending.offsets[q.Group]
	}
	add := func(p id.Partition, o Commit, found bool) {
		if unstable[p] != nil {
			a.Unstable = append(a.Unstable, p)
		} else if found {
			a.Offsets = append(a.Offsets, o)
		}
	}
	if !q.All {
		for _, p := range q.Partitions {
			o, found := g.Commit(p)
			add(p, o, found)
		}
	} else if g != nil {
		a.Offsets = slices.Grow(a.Offsets, len(g.Commits))
		for _, o := range g.Commits {
			add(o.Partition, o, true)
		}
	}
	return a
}

// blocking returns the transactions with pending offsets that a request asks for, by producer.
func (p *pending) blocking(q *FetchOffsets) []*transaction {
	lists := p.offsets[q.Group]
	if len(lists) == 0 {
		return nil
	}
	producers := map[id.Producer]bool{}
	add := func(list []pendingOffset) {
		for i := range list {
			producers[list[i].producer] = true
		}
	}
	if q.All {
		for _, list := range lists { // any order: sorted below
			add(list)
		}
	} else {
		for _, partition := range q.Partitions {
			add(lists[partition])
		}
	}
	var all []*transaction
	for _, producer := range sorted(producers) {
		all = append(all, p.transactions[producer])
	}
	return all
}

func (c *Coordinator) awaitTransactions(r *offsetReader) {
	q := r.req.request.(*FetchOffsets)
	r.req.giveUp = func() Answer {
		t := r.awaited[0]
		c.timers.stop(&r.deadline)
		waiting := slices.DeleteFunc(c.readers[t.Producer], func(other *offsetReader) bool { return other == r })
		c.readers[t.Producer] = waiting
		if len(waiting) == 0 {
			delete(c.readers, t.Producer)
		}
		return q.Refuse(fmt.Errorf("group %q has offsets pending in an open transaction (transactional id %q): %w",
			q.Group, t.ID, ErrUnstableOffsets))
	}
	r.deadline.call = func() { c.GiveUp(r.req.number) }
	c.timers.start(&r.deadline, c.now.Elapsed+MaxPendingWait)
	c.resumeReader(r)
}

// resumeReader responds to a reader, or makes it wait for its next transaction that is still open.
func (c *Coordinator) resumeReader(r *offsetReader) {
	for ; len(r.awaited) > 0; r.awaited = r.awaited[1:] {
		t := r.awaited[0]
		if c.machine.pending.isOpen(t.Producer, t.Number) {
			c.readers[t.Producer] = append(c.readers[t.Producer], r)
			return
		}
	}
	c.timers.stop(&r.deadline)
	c.respond(r.req, c.machine.fetch(r.req.request.(*FetchOffsets)))
}

// wakeReaders is called when a producer's transaction may have ended.
func (c *Coordinator) wakeReaders(producer id.Producer) {
	waiting := c.readers[producer]
	delete(c.readers, producer)
	for _, r := range waiting {
		c.resumeReader(r)
	}
}

func (p *pending) isOpen(producer id.Producer, n partitions.TransactionNumber) bool {
	t := p.transactions[producer]
	return t != nil && t.Number == n
}
