package replica

import (
	"time"

	"go.etcd.io/raft/v3"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Heartbeats share a link with the appends of all partitions, so a burst of writes can delay them
// beyond the election timeout although no broker has failed. An election would then make producers
// retry, and those without idempotence would duplicate or reorder records.
//
// Raft's clock therefore runs slower while the replicas that this one depends on are overdue behind
// congested links. That only delays elections: no safety property depends on the clock.
//
// A lightly loaded connection also stalls for a few round trips whenever TCP shrinks its window. On a slow
// link that exceeds the election timeout, so leaders and candidates allow for it in the same way. Followers
// do not: that would delay every failover, and a needless pre-vote is rejected.
const (
	// overdueTicks of silence make a replica overdue.
	overdueTicks = 2 * partitions.HeartbeatTicks
	// CongestedSlowdown is the factor by which the clock slows down.
	CongestedSlowdown = 8
	// A stall may keep a replica overdue for stallRoundTrips of its link, but not silent for more than
	// maxStallTicks.
	stallRoundTrips = 2
	maxStallTicks   = overdueTicks + 2*partitions.ElectionTicks
)

// skipsTick reports whether this tick is withheld from Raft.
func (r *Replica) skipsTick() bool {
	switch {
	case r.peers.ticks < r.peers.handoverUntil && r.node.BasicStatus().LeadTransferee != raft.None:
		return true
	case r.peers.ticks%CongestedSlowdown == 0:
		return false
	case r.role == partitions.RoleLeader:
		return r.quorumDelayed(func(v id.Replica) bool { return r.congested(v) || r.mayBeStalled(v) })
	case r.role == partitions.RoleCandidate: // a repeated pre-vote still counts the responses to the last one
		return r.node.BasicStatus().RaftState == raft.StateCandidate && r.quorumDelayed(r.mayBeStalled)
	}
	return r.leader != 0 && r.peers.silentTicks > overdueTicks && r.congested(r.leader)
}

func (r *Replica) congested(peer id.Replica) bool {
	return r.options.Congested != nil && r.options.Congested(r.nodeOf(peer))
}

// mayBeStalled reports whether the round-trip time of an overdue replica's link can explain its silence.
func (r *Replica) mayBeStalled(peer id.Replica) bool {
	return r.peers.seenWithin(peer, maxStallTicks) &&
		r.peers.seenWithin(peer, overdueTicks+stallRoundTrips*r.roundTripTicks(peer))
}

// awaitSuccessor stops a leader's clock until the replica that it has told to campaign can have requested
// its vote. Raft would abort the transfer after one election timeout and accept writes again. The leader
// would then have the longer log and reject its successor, in every attempt.
func (r *Replica) awaitSuccessor(peer id.Replica) {
	r.peers.handoverUntil = r.peers.ticks + min((1+stallRoundTrips)*r.roundTripTicks(peer), maxStallTicks)
}

// roundTripTicks returns the round-trip time to a replica in whole ticks, which is 0 on a local network.
func (r *Replica) roundTripTicks(peer id.Replica) int {
	if r.options.RoundTrip == nil {
		return 0
	}
	return int(r.options.RoundTrip(r.nodeOf(peer)) / (partitions.TickMillis * time.Millisecond))
}

// quorumDelayed reports whether a majority needs overdue voters, and enough of those are only delayed.
func (r *Replica) quorumDelayed(isDelayed func(id.Replica) bool) bool {
	voters := r.applied.configuration.Voters
	responsive, delayed := 0, 0
	for _, v := range voters {
		if v == r.options.Replica || r.peers.seenWithin(v, overdueTicks) {
			responsive++
		} else if isDelayed(v) {
			delayed++
		}
	}
	majority := len(voters)/2 + 1
	return responsive < majority && responsive+delayed >= majority
}

// seenWithin reports whether a replica has sent a message within the given number of ticks.
func (p *peers) seenWithin(r id.Replica, ticks int) bool {
	at, found := p.lastSeen[r]
	return found && p.ticks-at <= ticks
}
