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
	RoleQuarantined // its log is damaged: it answers reads that verify, and does nothing else
	RoleStopped     // an invariant was broken, or it was closed
)

var roleNames = [...]string{"opening", "follower", "candidate", "leader", "learner", "quarantined", "stopped"}

// String returns the word that status and metrics show.
func (r Role) String() string { return roleNames[r] }

// Status describes a replica at one moment.
type Status struct {
	Partition     id.Partition
	Replica       id.Replica
	Role          Role
	Term          id.Term
	Node          id.Node
	Leader        id.Replica // 0: none known
	LeaderNode    id.Node    // where Leader lives; 0: not known
	Ready         bool       // a leader that answers clients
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
	Groups      int // of consumers, coordinated here, and their members
	Members     int
	Log         LogSize
	Voters      []Placed
	Learners    []Placed
	Joint       bool     // the voters are changing: a decision needs a majority of the old and of the new ones
	Incoming    []Placed // the new voters while Joint, and the old ones; Voters has both
	Outgoing    []Placed
	Assignment  id.Offset    // version of the assignment that the configuration follows
	Settled     bool         // the configuration is the wanted one, as far as this replica knows
	Peers       []PeerStatus // a leader's view of the other members, ordered by replica
	// Forgotten says that the replica has lost its log. It never takes part in anything again.
	Forgotten bool
	// Problem is a sentence for the operator when the replica does not serve; empty otherwise.
	Problem string
	// Counts are running totals since the replica was opened.
	Counts Counts

	Compaction CompactionStatus
}

// PeerStatus is how a leader sees another member.
type PeerStatus struct {
	Placed
	Learner bool
	Match   id.Index // the last entry that it is known to hold
	Active  bool     // heard from within the last election timeout
	State   string   // how its entries are sent: replicate, probe, snapshot, or StateBehind
	// Next is the first offset that it is not known to hold; -1: unknown. Only Describe sets it.
	Next id.Offset
}

// StateBehind is the state of a follower whose next entries have left the leader's memory. They are read from the log, as fast as the broker's quota
// allows.
const StateBehind = "behind"

// Counts count what a replica has done since it was opened.
type Counts struct {
	Batches, Records, Bytes int64 // appended as leader
	Duplicates              int64 // batches answered from the producer table
	Fetches, TailFetches    int64 // answered in all; from the tail cache
	Checkpoints             int64
	Elections               int64 // won
	SnapshotsSent           int64 // whole states sent to followers whose entries are gone; the next counts those received
	SnapshotsInstalled      int64
	Reconfigurations        int64 // applied
	Strays                  int64 // ignored messages: for another replica, or from another node than the sender's

	CompactionPasses                            int64 // completed
	CompactionBytesRead, CompactionBytesWritten int64 // by passes, including their temporary files
}

// Counts returns the running totals. It is cheaper than Status.
func (r *Replica) Counts() Counts { return r.counts }

// Since returns what was added to the totals since they were earlier.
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
		LeaderNode: r.home(r.leader), Joint: len(r.applied.configuration.Outgoing) > 0, Assignment: r.applied.assignment, Settled: r.settled(),
		Ready: r.ready, LogStart: r.applied.logStart, HighWatermark: r.applied.next, Applied: r.applied.index,
		First: r.log.first, Last: r.log.last, Parked: len(r.parked), Uncommitted: r.leading.bytes, Producers: r.applied.producers.order.Len(),
		Log: r.options.Log.Size(), Counts: r.counts,
		Compaction: r.compactor.status(),
	}
	for _, p := range r.applied.nodes {
		if r.applied.configuration.votes(p.Replica) {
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
	// Silent is how many ticks ago a leader of the present term was last heard. A leader hears itself. Leader alone does not tell: a replica that was
	// removed while it was away would keep its last leader's name for ever.
	Silent  int
	First   id.Index // of the log, or of an installed snapshot that is not on disk yet
	Applied id.Index
}

// RaftStatus returns where the replica stands among the others. It allocates nothing.
func (r *Replica) RaftStatus() RaftStatus {
	return RaftStatus{
		Replica: r.options.Replica, Role: r.role, Term: r.term, Ready: r.ready, Leader: r.leader, LeaderNode: r.home(r.leader),
		Voters: len(r.applied.configuration.Voters), Joint: len(r.applied.configuration.Outgoing) > 0, Sealed: r.reconfiguration.sealed,
		First: r.log.first, Applied: r.applied.index, Silent: r.peers.silent,
	}
}

// Describe is Status with the number of records that each follower lacks. That takes a read of the log for each follower that lacks more than memory
// holds.
func (r *Replica) Describe() Status {
	s := r.Status()
	s.Queues = r.queues.describe()
	for i := range s.Peers {
		s.Peers[i].Next = r.lacking(s.Peers[i])
	}
	return s
}

// lacking returns the first offset that a follower is not known to hold: the first batch after its last entry.
func (r *Replica) lacking(p PeerStatus) id.Offset {
	next := p.Match + 1
	switch known := p.Match > 0 || p.State == peerStates[tracker.StateSnapshot]; {
	case !known:
		return noOffset
	case next > r.log.last:
		return r.applied.next
	case next < r.log.first:
		return r.applied.logStart // a snapshot comes first, then every record there is
	}
	at, found, err := firstOffset(r.log.disk, next, r.log.tail.first)
	if err != nil {
		return noOffset // a reader of these entries will report the damage
	}
	if !found {
		at = r.log.tail.from(max(next, r.log.tail.first))
	}
	if at == noOffset {
		return r.applied.next // it lacks only entries without records
	}
	return at
}

// Followers returns the other members as the leader sees them, ordered by replica. It is nil for a replica that does not lead.
func (r *Replica) Followers() []PeerStatus {
	if r.failure != nil || r.role != RoleLeader {
		return nil
	}
	var all []PeerStatus
	r.node.WithProgress(func(peer uint64, kind raft.ProgressType, p tracker.Progress) {
		if replica := id.Replica(peer); replica != r.options.Replica {
			all = append(all, PeerStatus{
				Placed: Placed{Replica: replica, Node: r.home(replica)}, Learner: kind == raft.ProgressTypeLearner,
				Match: id.Index(p.Match), Active: r.peers.active(replica), State: r.sending(p), Next: noOffset,
			})
		}
	})
	return all
}

// sending returns how a follower's entries are sent. A new leader does not know its followers yet, and does not call them behind.
func (r *Replica) sending(p tracker.Progress) string {
	if next := id.Index(p.Match) + 1; p.State != tracker.StateSnapshot && next > 1 && next <= r.log.last && next < r.log.tail.recent {
		return StateBehind
	}
	return peerStates[p.State]
}

var peerStates = map[tracker.StateType]string{
	tracker.StateProbe: "probe", tracker.StateReplicate: "replicate", tracker.StateSnapshot: "snapshot",
}
