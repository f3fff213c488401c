package replica

import "troupe/partitions"

// Check panics with an InvariantError if the state is inconsistent. Tests and the simulator call it
// after every event. The code that changes the state makes the cheap checks itself.
func (r *Replica) Check() {
	if r.failure != nil {
		return
	}
	holds := func(ok bool, rule string, got, want any) {
		if !ok {
			panic(&partitions.InvariantError{Invariant: rule, Got: got, Want: want})
		}
	}
	a := &r.applied
	holds(a.index <= r.log.last, "applied entries must be in the log", a.index, r.log.last)
	holds(a.logStart <= a.next, "the log start offset must not exceed the next offset", a.logStart, a.next)
	holds(r.checkpoint.saved <= a.index && r.checkpoint.pending <= a.index,
		"a checkpoint must cover only applied entries", r.checkpoint, a.index)
	holds(!r.ready || r.role == partitions.RoleLeader, "only the leader may be ready to serve requests", r.role, partitions.RoleLeader)
	holds(len(r.reads.parked) == 0 || r.ready || r.followerReads.lease.held,
		"fetches may wait only at the leader, or at a follower with a read lease", len(r.reads.parked), 0)
	for _, f := range r.reads.parked {
		end := r.reads.readEnd(f.Isolation)
		holds(f.Offset >= end, "a fetch must wait only if no records are available for it", f.Offset, end)
	}
	holds(r.trimmer.base == nil || r.log.first == r.trimmer.base.Index+1, "the log must start directly after its base checkpoint", r.log.first, r.trimmer.base)
	sequence := r.writes.persisted
	for _, p := range r.writes.pending {
		holds(p.sequence == sequence+1, "writes must become durable in order", p.sequence, sequence+1)
		sequence = p.sequence
	}
	holds(sequence == r.writes.submitted, "every write must be durable or pending", sequence, r.writes.submitted)
	r.log.tail.check()
	r.buffers.check()
	a.producers.check(&a.transactions, a.renamed != 0)
	a.transactions.check(a.next)
	err := a.queues.Check()
	holds(err == nil, "the state of queues must be consistent", err, nil)
	r.checkLeading(holds)
}

func (r *Replica) checkLeading(holds func(ok bool, rule string, got, want any)) {
	l := &r.leading
	if !r.ready {
		holds(len(l.proposals) == 0, "a replica must not have pending proposals unless it is the leader and is ready "+
			"to serve requests", len(l.proposals), 0)
		return
	}
	next, bytes, index := r.applied.next, 0, r.applied.index
	for _, q := range l.proposals {
		holds(q.base == next, "proposals must have consecutive offsets, starting at the high watermark", q.base, next)
		holds(q.index > index, "proposals must have increasing indexes", q.index, index)
		next, index, bytes = q.next, q.index, bytes+q.bytes
	}
	holds(l.next == next, "the next offset must equal the end offset of the last proposal", l.next, next)
	holds(r.applied.tier.End <= r.applied.next, "a leader must have applied all tiered records", r.applied.tier.End, r.applied.next)
	holds(l.clock >= r.applied.clock || l.redater.proposed > r.applied.index,
		"entry timestamps must not decrease", l.clock, r.applied.clock)
	holds(l.bytes == bytes, "the in-flight byte count must equal the total size of the pending proposals", l.bytes,
		bytes)
	holds(r.applied.configuration.Votes(r.options.Replica), "a leader must be a voter", r.options.Replica, r.applied.configuration)
}
