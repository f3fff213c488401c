package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

const (
	// demotedAfterTicks is how long a leader that was elected while demoted waits before it transfers
	// leadership. By then brokers have exchanged their states, so it does not pick another demoted one.
	demotedAfterTicks = 20
	// deferElectionTicks is how long a demoted replica without a leader lets the others campaign. It is
	// just above the longest election timeout.
	deferElectionTicks = 2*partitions.ElectionTicks + 2
	// earlyCampaignTicks is the election timeout of a replica without rivals. By then the leader is
	// overdue for the other followers too.
	earlyCampaignTicks = overdueTicks + partitions.HeartbeatTicks
)

// leaderChoice decides which replica should lead, given the demotions of their brokers. No safety
// property depends on it.
//
// Invariant: unless the leader has to go, leadership moves only to a lower DemotionCause, or to the
// preferred leader if its cause is no higher. So brokers that agree on the causes cannot form a cycle.
type leaderChoice struct {
	*replicaState
	host  choiceHost
	node  *raftNode
	peers *peers      // read only
	want  *Assignment // read only

	noticed  partitions.DemotionCause // this replica's, at the last call of worsened
	deferred bool                     // its campaign was held back, and has not been repeated
	// In supportedTerm this replica agreed to another's campaign, which may take until the tick supports.
	supportedTerm id.Term
	supports      int
	earlyTerm     id.Term // in which it last campaigned early
	// refusedAt is the last tick in which it had no leader, and rejected the only voter that is not demoted.
	refusedAt int
}

// choiceHost is what leaderChoice needs of its replica.
type choiceHost interface {
	nodeOf(id.Replica) id.Node
	hasFreeSpace(id.Replica) bool
	following() id.Replica
	caughtUp() []id.Replica
}

// cause returns why a replica should not lead.
func (c *leaderChoice) cause(r id.Replica) partitions.DemotionCause {
	if !c.host.hasFreeSpace(r) {
		return partitions.DemotedDisk
	}
	return c.brokerCause(c.host.nodeOf(r))
}

func (c *leaderChoice) brokerCause(n id.Node) partitions.DemotionCause {
	if c.options.Demoted == nil {
		return partitions.NotDemoted
	}
	return c.options.Demoted(n)
}

func (c *leaderChoice) own() partitions.DemotionCause { return c.cause(c.options.Replica) }

// worsened reports whether this replica's cause has risen since the last call.
func (c *leaderChoice) worsened() bool {
	before := c.noticed
	c.noticed = c.own()
	return c.noticed > before
}

// outranked reports whether another voter should lead rather than this replica.
func (c *leaderChoice) outranked() bool {
	own := c.own()
	return own != partitions.NotDemoted &&
		slices.ContainsFunc(c.applied.configuration.Voters, func(v id.Replica) bool { return c.cause(v) < own })
}

// accepts reports whether a leader that does not have to go may transfer leadership to a replica.
func (c *leaderChoice) accepts(r id.Replica) bool {
	cause := c.cause(r)
	return cause == partitions.NotDemoted || cause != partitions.DemotedDisk && cause <= c.own()
}

// best returns the other voter that should lead next among the able ones, or 0. It favors the lowest
// cause, and then the order of the assignment.
func (c *leaderChoice) best(voters, able []id.Replica) (best id.Replica) {
	var all []id.Replica
	for _, w := range c.want.Replicas {
		all = append(all, w.Replica)
	}
	for _, v := range append(all, voters...) {
		eligible := v != c.options.Replica && slices.Contains(voters, v) && slices.Contains(able, v)
		if eligible && (best == 0 || c.cause(v) < c.cause(best)) {
			best = v
		}
	}
	return best
}

// replacement returns the voter to which a demoted leader should transfer leadership now, or 0.
//
// A pending snapshot is finished first, because no other replica may be able to send it.
func (c *leaderChoice) replacement() id.Replica {
	if !c.outranked() || len(c.peers.snapshots) > 0 && c.own() != partitions.DemotedDisk {
		return 0
	}
	able := slices.DeleteFunc(c.host.caughtUp(), func(r id.Replica) bool { return c.cause(r) >= c.own() })
	return c.best(c.applied.configuration.Voters, able)
}

// founder returns the replica that should be a new partition's first leader, or 0. It ignores the causes
// about which brokers disagree, which are disks and DemotedUnsteady.
func (c *leaderChoice) founder() id.Replica {
	if len(c.want.Replicas) == 0 {
		return 0
	}
	rank := func(p partitions.Placed) int { return int(max(c.brokerCause(p.Node), partitions.DemotedUnsteady)) }
	return slices.MinFunc(c.want.Replicas, func(a, b partitions.Placed) int { return rank(a) - rank(b) }).Replica
}

// withholds reports whether a message is dropped so that another replica wins the election. Slowing
// Raft's clock instead would also delay this replica's vote for that one.
func (c *leaderChoice) withholds(m *pb.Message) bool {
	// A campaign gets time only once per term and outage, because its candidate may receive no responses.
	first := c.supportedTerm != c.term || c.supports < c.peers.ticks-c.peers.silentTicks
	if m.GetType() == pb.MsgPreVoteResp && !m.GetReject() && first {
		c.supportedTerm, c.supports = c.term, c.peers.ticks+deferElectionTicks
	}
	if m.GetType() == pb.MsgPreVoteResp && m.GetReject() {
		c.refused(id.Replica(m.GetTo()))
	}
	return m.GetType() == pb.MsgPreVote && c.defers()
}

// refused notes that a candidate is behind this replica. If every other voter is demoted, there is then
// no reason to wait, and this replica's campaign is due.
func (c *leaderChoice) refused(candidate id.Replica) {
	better := func(v id.Replica) bool { return v != candidate && c.cause(v) == partitions.NotDemoted }
	if c.peers.silentTicks > overdueTicks && c.own() >= partitions.DemotedSlow && c.cause(candidate) == partitions.NotDemoted &&
		c.host.following() == 0 && !c.needed() && !slices.ContainsFunc(c.applied.configuration.Voters, better) {
		c.refusedAt, c.deferred = c.peers.ticks, true
	}
}

// needed reports whether refusedAt is later than the last message from a leader.
func (c *leaderChoice) needed() bool { return c.refusedAt > c.peers.ticks-c.peers.silentTicks }

// admits reports whether Raft gets a message. A demoted replica gives up its campaign once it has agreed
// to another: over a slow link, two candidates split the vote again and again.
//
// Raft ignores a campaign until this replica too has missed the leader for an election timeout, which a
// slow broker does late. So a demoted follower agrees as soon as its leader is overdue. That is safe,
// because no read relies on a leader lease.
func (c *leaderChoice) admits(m Message) bool {
	kind := m.raft.GetType()
	if kind == pb.MsgPreVote && c.peers.silentTicks > overdueTicks && c.own() != partitions.NotDemoted {
		leader, congested := c.host.following(), c.options.Congested
		if leader != 0 && (congested == nil || !congested(c.host.nodeOf(leader))) {
			c.node.ForgetLeader()
		}
	}
	return kind != pb.MsgPreVoteResp || m.raft.GetReject() || !c.defers()
}

// defers reports whether this replica's campaign has to wait, and notes that for campaignDue.
func (c *leaderChoice) defers() bool {
	waits := c.patient() && c.outranked()
	c.deferred = c.deferred || waits
	return waits
}

// patient reports whether the other replicas still get time to win.
func (c *leaderChoice) patient() bool {
	return c.peers.silentTicks < deferElectionTicks && !c.needed() || c.peers.ticks < c.supports
}

// campaignDue reports, once, that no other replica has used the time that withholds gave it.
func (c *leaderChoice) campaignDue() bool {
	if !c.deferred || c.patient() {
		return false
	}
	c.deferred = false
	state := c.node.BasicStatus().RaftState
	return state == raft.StatePreCandidate || state == raft.StateFollower && c.needed()
}

// campaignsEarly reports whether this replica should campaign in this tick, before Raft's timeout.
//
// An election that needs a slow broker's vote takes long enough without that wait. If the leader's broker
// seems to be gone and all other voters are demoted, they agree early (see admits) and do not compete (see
// withholds). A slow broker may miss the leader later than this one, so the pre-vote is repeated.
func (c *leaderChoice) campaignsEarly() bool {
	if c.peers.silentTicks == 0 || c.peers.silentTicks%earlyCampaignTicks != 0 || c.own() != partitions.NotDemoted {
		return false
	}
	leader, congested := c.host.following(), c.options.Congested
	if leader == 0 {
		return c.earlyTerm == c.term && c.node.BasicStatus().RaftState == raft.StatePreCandidate
	}
	rival := func(v id.Replica) bool {
		return v != c.options.Replica && v != leader && c.cause(v) < partitions.DemotedSlow
	}
	if c.cause(leader) != partitions.DemotedUnsteady || slices.ContainsFunc(c.applied.configuration.Voters, rival) ||
		congested != nil && congested(c.host.nodeOf(leader)) {
		return false
	}
	c.earlyTerm = c.term
	return true
}
