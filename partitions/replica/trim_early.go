package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A follower learns a new log start from its entry, but on a full disk it cannot store the batches before
// that entry. So from feature level 27 on, appends to such a follower carry the leader's log start, and the
// follower drops the segments below it first. Its applied state does not change. As after a snapshot, its log
// then begins above its log start until the entry arrives, and it serves no reads.

// earlyTrimTicks bounds how long a follower ignores appends while it waits for such a trim.
const earlyTrimTicks = 10_000 / partitions.TickMillis

// earlyTrim tracks the trim to a log start whose entry this replica lacks. It is not persisted.
//
// Invariant: start ≤ applied.next, so it covers only records that are known to equal the leader's.
type earlyTrim struct {
	start id.Offset
	until int // the value of peers.ticks at which the wait ends
}

// startFor returns the log start if m is an append to a lagging follower with a full disk, and otherwise 0.
func (r *Replica) startFor(m Message) id.Offset {
	o := &r.options
	if r.applied.logStart == 0 || m.raft.GetType() != pb.MsgApp || id.Index(m.raft.GetIndex()) >= r.applied.index ||
		r.stateMachine != nil || m.Node == 0 {
		return 0
	}
	if o.FullNow == nil || !o.FullNow(m.Node) || o.ExtendMessages == nil || !o.ExtendMessages() {
		return 0
	}
	return r.applied.logStart
}

// trimsBefore starts an early trim if a message that logCheck has admitted allows one. It reports whether
// the message must be dropped, because a failed write would close the log before the trim has run.
func (t *trimmer) trimsBefore(m Message) bool {
	a, previous := &t.applied, id.Index(m.raft.GetIndex())
	if m.start <= a.logStart || !t.host.diskFull() || t.base == nil || m.Term() < t.term || previous < a.index {
		return false
	}
	if term, err := t.log.term(previous); err != nil || term != id.Term(m.raft.GetLogTerm()) {
		return false
	}
	start := min(m.start, a.next)
	emptied := start == a.next && t.compactor.store != nil
	if start > max(t.early.start, t.base.NextOffset) && (emptied || t.mayDropFirst(start)) {
		t.early = earlyTrim{start: start, until: t.peers.ticks + earlyTrimTicks}
		t.erasure.index, t.erasure.roll = a.index-id.Index(len(t.writes.withheld)), emptied
		t.considerTrim() // as far as the last checkpoint allows
		t.host.checkpointNow()
	}
	return t.peers.ticks < t.early.until && (t.pending || t.erasure.index != 0)
}
