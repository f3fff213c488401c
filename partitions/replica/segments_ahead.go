package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// A replica that catches up may have tiered or compacted records beyond the end of its log. They are
// committed, so every later leader has their entries, unless disks have gone back in time. Their offsets
// must not be reused even then: reads below segmentsEnd never reach the log, and a trim would drop the
// new records.

// skipToSegmentsEnd makes a new leader whose log ends before its segments propose a gap up to their end.
// It becomes ready when that is applied. If Raft drops the proposal, the next tick repeats it.
func (r *Replica) skipToSegmentsEnd() {
	a := &r.applied
	gap := partitions.Gap{First: a.next, Next: r.segmentsEnd()}
	if r.role != partitions.RoleLeader || a.term != r.term || a.index != r.log.last || gap.Next <= gap.First {
		return
	}
	entries := [][]byte{encodeEntry(nil, partitions.EntryGap, a.clock, gap.AppendTo(nil))}
	if a.tier.End > a.next { // followers that need no snapshot do not know the state
		entries = append(entries, encodeEntry(nil, partitions.EntryTier, a.clock, a.tier.AppendTo(nil)))
	}
	r.step(func() error { return r.node.Propose(entries...) })
}

// aheadFor returns segmentsEnd if m grants a vote or a pre-vote and the replica has not applied that far,
// and otherwise 0. A candidate that ends before it ignores the vote. It would otherwise lead with a majority
// that cannot follow it, and depose a replica that has the records.
func (r *Replica) aheadFor(m *pb.Message) id.Offset {
	grants := (m.GetType() == pb.MsgPreVoteResp || m.GetType() == pb.MsgVoteResp) && !m.GetReject()
	if grants && r.applied.next < r.segmentsEnd() && r.options.ExtendMessages != nil && r.options.ExtendMessages() {
		return r.segmentsEnd()
	}
	return 0
}

// maxEndReads bounds the entries that endsBefore reads. All but one have no records.
const maxEndReads = 64

// endsBefore reports whether both the log and the segments are known to end before an offset.
func (r *Replica) endsBefore(end id.Offset) bool {
	if end <= r.applied.next || end <= r.segmentsEnd() {
		return false
	}
	for i := r.log.last; i > r.applied.index; i-- {
		e, err := r.log.entry(i)
		if err != nil || r.log.last-i == maxEndReads {
			return false
		}
		if span, ok, _ := e.Span(); ok {
			return span.Next < end
		}
	}
	return true
}

// checkTier returns ErrDiverged if a leader's message contradicts the replica's tier state. The logs may
// be equal nevertheless, because a snapshot brings that state without its entry.
func (c *logCheck) checkTier(m *pb.Message) error {
	own := &c.applied.tier
	if term := id.Term(m.GetTerm()); own.End == 0 || term <= own.Name.Term || term < c.term {
		return nil
	}
	if m.GetType() == pb.MsgSnap {
		base, err := partitions.ParseCheckpoint(m.GetSnapshot().GetData())
		if err == nil && base.Index > c.applied.index && base.Term > own.Name.Term && base.Tier.End < own.End {
			return c.diverged(base.Index)
		}
	}
	for _, raw := range m.GetEntries() {
		if e := fromRaft(raw); e.Index > c.applied.index && e.Term > own.Name.Term && c.applied.undoesTier(&e) {
			return c.diverged(e.Index)
		}
	}
	return nil
}

// undoesTier reports whether an entry from a later term than the tier state reuses its offsets, or
// lowers its end.
func (a *applied) undoesTier(e *partitions.Entry) bool {
	switch {
	case e.Type == partitions.EntryBatch && a.next < a.tier.End:
		span, ok, _ := e.Span()
		return ok && span.First < a.tier.End
	case e.Type == partitions.EntryTier:
		s, err := tier.ParseState(e.Payload)
		return err == nil && a.tier.Newer(s).End < a.tier.End
	}
	return false
}
