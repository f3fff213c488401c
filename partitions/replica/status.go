package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
)

// Counts returns the running totals. It is cheaper than Status.
func (r *Replica) Counts() partitions.Counts { return r.counts }

// Status describes the replica.
func (r *Replica) Status() partitions.Status {
	s := partitions.Status{
		Partition: r.options.Partition, Replica: r.options.Replica, Node: r.options.Node, Role: r.role, Term: r.term, Leader: r.leader,
		LeaderNode: r.nodeOf(r.leader), Joint: len(r.applied.configuration.Outgoing) > 0, Assignment: r.applied.assignment, Settled: r.reconfiguration.settled(),
		Ready: r.ready, LogStart: r.applied.logStart, HighWatermark: r.applied.next, Applied: r.applied.index,
		First: r.log.first, Last: r.log.last, Parked: len(r.reads.parked), Uncommitted: r.leading.bytes, Producers: r.applied.producers.order.Len(),
		Log: r.options.Log.Size(), Counts: r.counts,
		Compaction: r.compactor.status(), Tier: r.tiering.Status(), Asleep: r.sleep.offer.asleep,
	}
	for _, p := range r.applied.nodes {
		if r.applied.configuration.Votes(p.Replica) {
			s.Voters = append(s.Voters, p)
		} else {
			s.Learners = append(s.Learners, p)
		}
		if s.Joint && slices.Contains(r.applied.configuration.Voters, p.Replica) {
			s.Incoming = append(s.Incoming, p)
		}
		if slices.Contains(r.applied.configuration.Outgoing, p.Replica) {
			s.Outgoing = append(s.Outgoing, p)
		}
	}
	s.Withheld, s.Gaps = r.applied.withheld(), r.applied.gaps.From(s.LogStart)
	s.OpenTransactions, s.OldestTransaction = len(r.applied.transactions.open), r.applied.transactions.oldest()
	s.LastTerm, _ = r.log.term(s.Last) // 0: it is empty
	if r.failure != nil {
		s.Problem = r.failure.Error()
	}
	s.Peers = r.Followers()
	return s
}

// RaftStatus is the part of a replica's Status that its owner needs after every turn.
type RaftStatus struct {
	Replica    id.Replica
	Role       partitions.Role
	Term       id.Term
	Ready      bool
	Leader     id.Replica
	LeaderNode id.Node
	Voters     int
	Joint      bool
	Sealed     bool // the voters from before the last change are no longer needed: see Reached
	// Silent is the number of ticks since the last message from a leader of the current term. It is
	// 0 on a leader. Leader alone does not show that there is one: a replica that was removed while
	// it was down keeps its last leader forever.
	Silent  int
	First   id.Index // of the log, or of an installed snapshot that is not on disk yet
	Applied id.Index
}

// RaftStatus returns the replica's Raft state. It does not allocate.
func (r *Replica) RaftStatus() RaftStatus {
	return RaftStatus{
		Replica: r.options.Replica, Role: r.role, Term: r.term, Ready: r.ready, Leader: r.leader, LeaderNode: r.nodeOf(r.leader),
		Voters: len(r.applied.configuration.Voters), Joint: len(r.applied.configuration.Outgoing) > 0, Sealed: r.reconfiguration.sealed,
		First: r.log.first, Applied: r.applied.index, Silent: r.peers.silentTicks,
	}
}

// Describe is Status plus the queues and each follower's PeerStatus.Next. It reads the log for each
// follower that lags behind the tail.
func (r *Replica) Describe() partitions.Status {
	s, complete := r.BeginDescribe()
	if complete != nil {
		complete(r.log.disk)
	}
	return s
}

// BeginDescribe is Describe without its reads. Unless complete is nil, it must be called before
// s.Peers is used. It may run on any goroutine.
func (r *Replica) BeginDescribe() (s partitions.Status, complete func(partitions.Log)) {
	s = r.Status()
	s.Queues = r.queues.describe()
	var lagging []*partitions.PeerStatus
	tail := r.log.tail.first
	for i := range s.Peers {
		p := &s.Peers[i]
		if p.Next = r.firstMissing(*p); p.Next != noOffset && r.log.first <= p.Match+1 && p.Match+1 < tail {
			lagging = append(lagging, p)
		}
	}
	if lagging == nil {
		return s, nil
	}
	inTail := lagging[0].Next
	for _, p := range lagging {
		p.Next = noOffset // also after an error: a reader of these entries will report the damage
	}
	return s, func(log partitions.Log) {
		for _, p := range lagging {
			switch at, found, err := firstOffset(log, p.Match+1, tail); {
			case err != nil:
			case found:
				p.Next = at
			default:
				p.Next = inTail
			}
		}
	}
}

// firstMissing returns the first offset that a follower is not known to have: that of the first
// batch after its last entry. It ignores the entries between the log's start and the tail.
func (r *Replica) firstMissing(p partitions.PeerStatus) id.Offset {
	next := p.Match + 1
	switch known := p.Match > 0 || p.State == peerStates[tracker.StateSnapshot]; {
	case !known:
		return noOffset
	case next > r.log.last:
		return r.applied.next
	case next < r.log.first:
		return r.applied.logStart // it needs a snapshot, and then all records
	}
	at := r.log.tail.from(max(next, r.log.tail.first))
	if at == noOffset {
		return r.applied.next // it lacks only entries without records
	}
	return at
}

// Followers returns the other members as the leader sees them, ordered by replica. It returns nil
// unless the replica leads.
func (r *Replica) Followers() []partitions.PeerStatus {
	if r.failure != nil || r.role != partitions.RoleLeader {
		return nil
	}
	var all []partitions.PeerStatus
	r.node.WithProgress(func(peer uint64, kind raft.ProgressType, p tracker.Progress) {
		if replica := id.Replica(peer); replica != r.options.Replica {
			all = append(all, partitions.PeerStatus{
				Placed: partitions.Placed{Replica: replica, Node: r.nodeOf(replica)}, Learner: kind == raft.ProgressTypeLearner,
				Match: id.Index(p.Match), Active: r.peers.active(replica), State: r.peerState(replica, p), Next: noOffset,
			})
		}
	})
	return all
}

// peerState returns a follower's PeerStatus.State. A follower whose progress a new leader does not
// know yet is not StateBehind.
func (r *Replica) peerState(peer id.Replica, p tracker.Progress) string {
	if p.State != tracker.StateSnapshot && p.Match > 0 && r.beyondTail(p) && r.lags(peer, p) {
		return partitions.StateBehind
	}
	return peerStates[p.State]
}

var peerStates = map[tracker.StateType]string{
	tracker.StateProbe: "probe", tracker.StateReplicate: "replicate", tracker.StateSnapshot: "snapshot",
}

// AppendLimitUsage appends the usage of the replica's limits, without their Partition. It is cheap
// enough to call after every message.
func (r *Replica) AppendLimitUsage(all []partitions.LimitUsage) []partitions.LimitUsage {
	all = append(all,
		partitions.LimitUsage{Limit: partitions.LimitProducers, Used: int64(r.applied.producers.order.Len()), Max: int64(r.limits.Producers)},
		partitions.LimitUsage{
			Limit: partitions.LimitOpenTransactions, Used: int64(len(r.applied.transactions.open)),
			Max: int64(r.limits.OpenTransactions),
		})
	if n := r.applied.tier.Segments; n > 0 {
		all = append(all, partitions.LimitUsage{Limit: partitions.LimitTieredSegments, Used: n, Max: tier.MaxSegments})
	}
	if len(r.applied.queues.States) == 0 {
		return all
	}
	stateBytes, unfinished := r.applied.queues.UsageBy(r.queues.lookup)
	return append(all,
		partitions.LimitUsage{Limit: partitions.LimitQueueStateBytes, Used: stateBytes, Max: queues.MaxStateBytes},
		partitions.LimitUsage{Limit: partitions.LimitQueueUnfinishedRecords, Used: unfinished, Max: queues.MaxUnfinished})
}
