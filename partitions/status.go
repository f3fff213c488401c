package partitions

import (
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
	// Gaps lists the largest gaps above LogStart.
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
