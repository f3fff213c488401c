package replica

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The time for which a restored replica waits for the others, while their brokers are ready.
const (
	// restoredMoveTicks lets the replicas with a newer configuration campaign first.
	restoredMoveTicks = 30_000 / partitions.TickMillis
	// restoredVoteTicks ends the wait for a replica that is damaged or gone, or that cannot campaign.
	restoredVoteTicks = 120_000 / partitions.TickMillis
)

// restoredElection makes the first election unanimous after all brokers were restored from snapshots of
// different moments. A majority of older logs could elect one of them. Only the most recent log gets the
// pre-vote of every voter, and it has all that any of them had committed.
type restoredElection struct {
	*replicaState
	want *Assignment // read only

	pending bool         // until the replica has applied an entry of a current leader, or gives up
	ticks   int          // in which all brokers were ready
	granted []id.Replica // have agreed to this replica's campaign
}

// tick counts a tick. leader is the known one, or 0.
func (e *restoredElection) tick(leader id.Replica) {
	if !e.awaited(leader) {
		return
	}
	absent := func(p partitions.Placed) bool { return !e.options.Restored(p.Node) }
	if !slices.ContainsFunc(e.applied.nodes, absent) && !slices.ContainsFunc(e.want.Replicas, absent) {
		e.ticks++
	}
}

// awaited updates pending, and returns it.
func (e *restoredElection) awaited(leader id.Replica) bool {
	e.pending = e.pending && (leader == 0 || e.applied.term != e.term) && e.ticks < restoredVoteTicks
	return e.pending
}

// admits reports whether Raft gets a message.
func (e *restoredElection) admits(m Message) bool {
	if !e.pending || m.Kind() != KindPreVoteReply || m.raft.GetReject() {
		return true
	}
	c := &e.applied.configuration
	if c.Votes(m.From) && !slices.Contains(e.granted, m.From) {
		e.granted = append(e.granted, m.From)
	}
	return e.mayLead()
}

// holdsSoleVoter reports whether the replica must not campaign yet, because it would need no vote.
func (e *restoredElection) holdsSoleVoter() bool {
	c := &e.applied.configuration
	return e.pending && len(c.Voters) == 1 && len(c.Outgoing) == 0 && !e.mayLead()
}

func (e *restoredElection) mayLead() bool {
	c := &e.applied.configuration
	missing := func(r id.Replica) bool { return r != e.options.Replica && !slices.Contains(e.granted, r) }
	moved := slices.ContainsFunc(e.want.Replicas, func(p partitions.Placed) bool { return !c.Votes(p.Replica) })
	return e.options.Restored(e.options.Node) && (!moved || e.ticks >= restoredMoveTicks) &&
		!slices.ContainsFunc(c.Voters, missing) && !slices.ContainsFunc(c.Outgoing, missing)
}

// AwaitsRestore reports whether the replica was opened with Options.Restored, and still waits for its
// first leader.
func (r *Replica) AwaitsRestore() bool { return r.restored.awaited(r.leader) }
