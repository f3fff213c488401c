package partitions

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Role is what a replica does in its partition.
type Role uint8

// The roles. Opening, quarantined and stopped replicas do not run raft.
const (
	RoleOpening Role = iota
	RoleFollower
	RoleCandidate
	RoleLeader
	RoleLearner
	RoleQuarantined // its log is damaged; it only serves reads that verify
	RoleStopped     // an invariant was broken, or it was closed
)

var roleNames = [...]string{"opening", "follower", "candidate", "leader", "learner", "quarantined", "stopped"}

// String returns the role's name, as shown in status output and metrics.
func (r Role) String() string { return roleNames[r] }

// Status describes a replica at one moment.
type Status struct {
	Partition     id.Partition
	Replica       id.Replica
	Role          Role
	Term          id.Term
	Node          id.Node
	Leader        id.Replica // 0: none known
	LeaderNode    id.Node    // the node of Leader; 0 if unknown
	Ready         bool       // a leader that serves clients
	LogStart      id.Offset
	HighWatermark id.Offset
	Withheld      Withheld
	// Gaps lists the largest gaps above LogStart. Other brokers report them from feature level 10 on.
	Gaps id.Gaps
	// OpenTransactions counts the open transactions. The oldest one determines the stable offset.
	OpenTransactions  int
	OldestTransaction OpenTransaction
	// Queues is set only by Replica.Describe, and is not sent to other brokers. Except on a leader, each
	// has only its ID and its Totals.
	Queues []queues.Status

	Applied     id.Index
	First, Last id.Index // of the log; First = Last + 1: it is empty
	LastTerm    id.Term  // of the entry at Last
	Parked      int      // fetches
	Uncommitted int      // bytes proposed and not yet committed
	Producers   int
	Groups      int // consumer groups coordinated here; Members counts their members
	Members     int
	Log         LogSize
	Voters      []Placed
	Learners    []Placed
	Joint       bool     // the voters are changing: a decision needs a majority of the old and of the new ones
	Incoming    []Placed // while Joint, Incoming has the new voters and Outgoing the old ones; Voters has both
	Outgoing    []Placed
	Assignment  id.Offset    // version of the assignment that the configuration follows
	Settled     bool         // the configuration is the wanted one, as far as this replica knows
	Peers       []PeerStatus // a leader's view of the other members, ordered by replica
	// Forgotten is set if the replica has lost its log. It never rejoins.
	Forgotten bool
	// Problem is a sentence for the operator when the replica does not serve; empty otherwise.
	Problem string
	// Counts are running totals since the replica was opened.
	Counts Counts

	Compaction CompactionStatus
	Tier       TierStatus
	// Asleep is set if the replica leads, and sends no heartbeats. It is not sent to other brokers.
	Asleep bool
}

// PeerStatus is how a leader sees another member.
type PeerStatus struct {
	Placed
	Learner bool
	Match   id.Index // the last entry that it is known to hold
	Active  bool     // it has sent a message within the last election timeout
	State   string   // how its entries are sent: replicate, probe, snapshot, or StateBehind
	// Next is the first offset that it is not known to hold; -1: unknown. Only Describe sets it.
	Next id.Offset
}

// StateBehind is the state of a follower whose next entries are overdue, and no longer in the
// leader's memory. They are read from disk, within the broker's catch-up quota.
const StateBehind = "behind"

// Counts count what a replica has done since it was opened.
type Counts struct {
	Batches, Records, Bytes int64 // appended as leader
	Duplicates              int64 // retries recognized by the producer table
	Fetches, TailFetches    int64 // all fetches, and those served from the tail cache
	Checkpoints             int64
	Elections               int64 // won
	SnapshotsSent           int64 // to followers whose entries were trimmed
	SnapshotsInstalled      int64
	Reconfigurations        int64 // applied
	Strays                  int64 // ignored messages: for another replica, or from another node than the sender's

	CompactionPasses                            int64 // completed
	CompactionBytesRead, CompactionBytesWritten int64 // by passes, including their temporary files

	// FollowerBytes counts the batches served as a follower. The replica's owner counts them, because
	// it runs the reads, and they are not part of a Status.
	FollowerBytes int64
}

// Counts returns the running totals. It is cheaper than Status.
func (r *Replica) Counts() Counts { return r.counts }

// Since returns the increase of the totals since earlier.
func (c Counts) Since(earlier Counts) Counts {
	return Counts{
		Batches: c.Batches - earlier.Batches, Records: c.Records - earlier.Records, Bytes: c.Bytes - earlier.Bytes,
		Duplicates: c.Duplicates - earlier.Duplicates,
		Fetches:    c.Fetches - earlier.Fetches, TailFetches: c.TailFetches - earlier.TailFetches,
		Checkpoints: c.Checkpoints - earlier.Checkpoints, Elections: c.Elections - earlier.Elections,
		SnapshotsSent:      c.SnapshotsSent - earlier.SnapshotsSent,
		SnapshotsInstalled: c.SnapshotsInstalled - earlier.SnapshotsInstalled,
		Reconfigurations:   c.Reconfigurations - earlier.Reconfigurations, Strays: c.Strays - earlier.Strays,
		CompactionPasses:       c.CompactionPasses - earlier.CompactionPasses,
		CompactionBytesRead:    c.CompactionBytesRead - earlier.CompactionBytesRead,
		CompactionBytesWritten: c.CompactionBytesWritten - earlier.CompactionBytesWritten,
	}
}

// Status describes the replica.
func (r *Replica) Status() Status {
	s := Status{
		Partition: r.options.Partition, Replica: r.options.Replica, Node: r.options.Node, Role: r.role, Term: r.term, Leader: r.leader,
		LeaderNode: r.nodeOf(r.leader), Joint: len(r.applied.configuration.Outgoing) > 0, Assignment: r.applied.assignment, Settled: r.reconfiguration.settled(),
		Ready: r.ready, LogStart: r.applied.logStart, HighWatermark: r.applied.next, Applied: r.applied.index,
		First: r.log.first, Last: r.log.last, Parked: len(r.parked), Uncommitted: r.leading.bytes, Producers: r.applied.producers.order.Len(),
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
	Role       Role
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
func (r *Replica) Describe() Status {
	s, complete := r.BeginDescribe()
	if complete != nil {
		complete(r.log.disk)
	}
	return s
}

// BeginDescribe is Describe without its reads. Unless complete is nil, it must be called before
// s.Peers is used. It may run on any goroutine.
func (r *Replica) BeginDescribe() (s Status, complete func(Log)) {
	s = r.Status()
	s.Queues = r.queues.describe()
	var lagging []*PeerStatus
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
	return s, func(log Log) {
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
func (r *Replica) firstMissing(p PeerStatus) id.Offset {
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
func (r *Replica) Followers() []PeerStatus {
	if r.failure != nil || r.role != RoleLeader {
		return nil
	}
	var all []PeerStatus
	r.node.WithProgress(func(peer uint64, kind raft.ProgressType, p tracker.Progress) {
		if replica := id.Replica(peer); replica != r.options.Replica {
			all = append(all, PeerStatus{
				Placed: Placed{Replica: replica, Node: r.nodeOf(replica)}, Learner: kind == raft.ProgressTypeLearner,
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
		return StateBehind
	}
	return peerStates[p.State]
}

var peerStates = map[tracker.StateType]string{
	tracker.StateProbe: "probe", tracker.StateReplicate: "replicate", tracker.StateSnapshot: "snapshot",
}
