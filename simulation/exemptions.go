package simulation

import (
	"maps"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A fault exempts only the replicas, offsets and requests that it can affect, and only while it
// lasts. This file has the conditions that several checks share. oracle.Harm has those of the
// clients' history.

// unrepaired reports whether a replica may still have the damage that was injected into it.
func (a *DamageMap) unrepaired(r id.Replica) bool {
	h := a.byReplica[r]
	return h != nil && (h.unhealthy || h.removed)
}

// shortened reports whether a single broker may have lost the tail of a partition without noticing.
// Any other damage may make the partition unavailable, but what it serves must be correct.
func (a *DamageMap) shortened(p id.Partition) bool {
	return a.sole(p) != nil && a.byPartition[p][0].undetectable
}

// awaitsTakeover reports whether a fetch has failed because a single broker has lost the entry with its
// newest manifest. The one before is deleted by then, and status asks the operator for a takeover.
func (w *World) awaitsTakeover(p id.Partition, err *protocol.Error) bool {
	return err != nil && w.damageMap.shortened(p) && err.Details.ObjectStore &&
		w.tiering.catalog.Ownership.Outdated
}

// mayBeOffline reports whether so many replicas of a partition are damaged or lost that the others
// are no quorum.
func (w *World) mayBeOffline(p id.Partition) bool {
	n := w.damageMap.unhealthy(p)
	return n > 0 && 2*n >= len(w.operator.assignment(p).Replicas)
}

// staleLeaders tracks when a partition had a leader that did not know of its successor.
type staleLeaders struct {
	terms  map[id.Replica]id.Term // of the replicas that were leaders after their last turn
	newest id.Term                // the highest that had a leader
	acted  time.Duration          // when a stale leader last had a turn
}

// turned records a replica's status after its turn.
func (l *staleLeaders) turned(s replica.RaftStatus, now time.Duration) {
	if term, led := l.terms[s.Replica]; led && term < l.newest {
		l.acted = now
	}
	if s.Role != partitions.RoleLeader {
		delete(l.terms, s.Replica)
		return
	}
	if l.terms == nil {
		l.terms = map[id.Replica]id.Term{}
	}
	l.terms[s.Replica], l.newest = s.Term, max(l.newest, s.Term)
}

// mayBeStale reports whether a deposed leader may have answered a request that was sent at a time.
func (w *World) mayBeStale(p id.Partition, sent time.Duration) bool {
	l := &w.replicas.group(p).stale
	deposed := func(term id.Term) bool { return term < l.newest }
	return w.unsettled() && (l.acted >= sent || slices.ContainsFunc(slices.Collect(maps.Values(l.terms)), deposed))
}

// rewind drops the history of a partition from entry first on, because its only replica may have
// lost those entries. The earlier ones, and all that it commits from now on, are checked as usual.
func (l *ReplicaChecker) rewind(p id.Partition, r id.Replica, first id.Index) {
	g := l.group(p)
	kept := min(first-1, id.Index(len(g.committed)))
	g.committed, g.applied, g.agesChecked = g.committed[:kept], min(g.applied, first-1), min(g.agesChecked, kept)
	g.next, g.time = -1, 0
	g.written = slices.DeleteFunc(g.written, func(w written) bool { return w.index >= first })
	maps.DeleteFunc(g.sequences, func(_ sequence, i id.Index) bool { return i >= first })
	maps.DeleteFunc(g.entries, func(key entryKey, _ entrySum) bool { return key.index >= first })
	l.forgetTail(r, first)
}

// checkTail gives up a partition's keyed history if its only replica was opened without some of those
// entries. The commit journal often restores them.
func (w *World) checkTail(p id.Partition, found partitions.Recovered) {
	if h := w.compaction.histories[p]; h != nil && w.damageMap.shortened(p) && found.Last < h.index {
		w.compaction.forget(p)
	}
}

// forgetTail records that a replica may have lost its entries from first on.
func (l *ReplicaChecker) forgetTail(r id.Replica, first id.Index) {
	if c := l.replicas[r]; c != nil && c.last.index >= first {
		c.last = entryKey{index: first - 1}
	}
}
