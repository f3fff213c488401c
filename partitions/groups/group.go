package groups

import (
	"hash/crc32"

	"troupe/partitions/id"
)

// The topic that groups live in.
const (
	TopicName  id.Topic   = "__groups"
	TopicID    id.TopicID = 2
	Partitions int32      = 16 // can never change: brokers find a group's partition by its name and this number
)

// PartitionOf returns the partition that has a group.
func PartitionOf(group string) id.Partition {
	return id.Partition{Topic: TopicID, Number: int32(crc32.ChecksumIEEE([]byte(group)) % uint32(Partitions))}
}

// Kind says how a group divides partitions among its members.
type Kind uint8

const (
	// Offsets: the group has never had a member, only committed offsets. Its first member decides its kind.
	Offsets Kind = 0
	// Classic: one of the members divides the partitions, by metadata that brokers do not read.
	Classic Kind = 1
	// Heartbeat: the coordinator divides the partitions.
	Heartbeat Kind = 2
	// Share: the members are workers of a queue, and share partitions. Such a group has no offsets, and
	// never changes its kind. It needs feature level catalog.Queues.
	Share Kind = 3
)

// String returns the kind's name for people.
func (k Kind) String() string {
	return [...]string{"offsets only", "classic", "heartbeat", "share"}[min(k, Share)]
}

// Group is what every replica of the partition knows of a group.
//
// Invariants: Epoch never falls while the group exists. A group with members changes its Kind only by a convert command. A partition
// is in Owned of one member at most.
type Group struct {
	Name string
	Kind Kind
	// Epoch counts how often the members, or what they are to read, have changed. Kafka's classic protocol calls it the generation.
	Epoch   int32
	Members []Member // ordered by ID
	Commits []Commit // ordered by partition
	// Emptied is when the last member left, or when offsets were last committed without any member. An empty group expires some time later. 0 while
	// it has members.
	Emptied id.Timestamp

	// Left says that members have left since the epoch began. No member has their partitions until the next epoch.
	Left bool

	// Only for a classic group: the members' type ("consumer", "connect"), the protocol by which the leader assigns, the leader's id, and whether it
	// has assigned in this epoch.
	Type     string
	Protocol string
	Leader   string
	Assigned bool
}

// Member is one member of a group.
type Member struct {
	ID       string
	Instance string // a name that the member keeps across restarts; "" for none
	Client   string // the client's name for itself
	Host     string // the client's address
	// Session is how long the member may be silent, and Rebalance how long it may take to give partitions up or to join anew. Both are milliseconds.
	Session   int32
	Rebalance int32

	// Only for a member that uses the classic protocol. In a heartbeat group it has no Assignment.
	Protocols  []Protocol // that the member knows, the preferred one first
	Assignment []byte     // by the group's leader, in this epoch

	// Only in a heartbeat group, and after a downgrade until the next epoch: see migration.go.
	Topics   []id.Topic // that it subscribes to, ordered
	Pattern  string     // it also reads topics whose whole name matches this expression (Go's regexp); "" for none
	Assignor string     // that it prefers: AssignSticky, AssignRange, AssignRoundRobin; "" for any
	// Epoch is the group's epoch in which the member's partitions last changed. The member's commits name it: see mayCommitTo.
	Epoch int32
	// Owned are the partitions that no other member may read until this one has given them up. Target are those that it is to have in the end. Both
	// are ordered.
	Owned  []id.Partition
	Target []id.Partition
	// Since has for each of Owned the epoch in which the member got it.
	Since []int32

	// Rack is stored only in a share group. Of the fields above, its members use Topics, Epoch and Target.
	Rack string
}

// Protocol is a way to divide partitions that a member of a classic group knows, with its metadata for the leader.
type Protocol struct {
	Name     string
	Metadata []byte
}

// How the coordinator of a heartbeat group can divide partitions.
const (
	AssignSticky     = "sticky"      // evenly, moving as few partitions as possible; the default
	AssignRange      = "range"       // neighbouring partitions of each topic to each member, so that equal numbers of two topics go to the same one
	AssignRoundRobin = "round-robin" // one partition after the other
)

// Commit is how far a group has read a partition.
type Commit struct {
	Partition   id.Partition
	Offset      id.Offset // of the next record to read
	LeaderEpoch int32     // of the last record read, as the client knew it; -1: unknown
	Metadata    string    // the client's own
	At          id.Timestamp
}
