package partitions

import "troupe/partitions/id"

// Heartbeats share a link with the appends of all partitions, so a burst of writes can delay them
// beyond the election timeout although no broker has failed. An election would then make producers
// retry, and those without idempotence would duplicate or reorder records.
//
// Raft's clock therefore runs slower while the replicas that this one depends on are overdue behind
// congested links. That only delays elections: no safety property depends on the clock.
const (
	// overdueTicks of silence make a replica overdue.
	overdueTicks = 2 * HeartbeatTicks
	// CongestedSlowdown is the factor by which the clock slows down.
	CongestedSlowdown = 8
)

// skipsTick reports whether this tick is withheld from Raft.
func (r *Replica) skipsTick() bool {
	congested := r.options.Congested
	if congested == nil || r.peers.ticks%CongestedSlowdown == 0 {
		return false
	}
	if r.role != RoleLeader {
		return r.leader != 0 && r.peers.silentTicks > overdueTicks && congested(r.nodeOf(r.leader))
	}
	voters := r.applied.configuration.Voters
	responsive, delayed := 0, 0
	for _, v := range voters {
		if v == r.options.Replica || r.peers.seenWithin(v, overdueTicks) {
			responsive++
		} else if congested(r.nodeOf(v)) {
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
