package groups

import (
	"hash/crc32"

	"troupe/partitions/id"
)

// The internal topic that stores the groups.
const (
	TopicName  id.Topic   = "__groups"
	TopicID    id.TopicID = 2
	Partitions int32      = 16 // can never change: brokers find a group's partition by its name and this number
)

// PartitionOf returns the partition that stores a group.
func PartitionOf(group string) id.Partition {
	return id.Partition{Topic: TopicID, Number: int32(crc32.ChecksumIEEE([]byte(group)) % uint32(Partitions))}
}

// Kind is the protocol by which a group assigns partitions to its members.
type Kind uint8

const (
	// Offsets: the group has never had a member, only committed offsets. Its first member decides its kind.
	Offsets Kind = 0
	// Classic: one member assigns the partitions, using metadata that is opaque to brokers.
	Classic Kind = 1
	// Heartbeat: the coordinator assigns the partitions.
	Heartbeat Kind = 2
	// Share: the members are workers of a queue, and share partitions. Such a group has no offsets, and
	// never changes its kind.
	Share Kind = 3
	// Streams: the members are threads of a Kafka Streams application, and the coordinator assigns
	// tasks.
	Streams Kind = 4
)

// String returns the kind's display name.
func (k Kind) String() string {
	return [...]string{"offsets only", "classic", "heartbeat", "share", "streams"}[min(k, Streams)]
}

// Group is the replicated state of a group.
//
// Invariants: Epoch never decreases while the group exists. A group with members changes its Kind
// only by a convert command. A partition is in Owned of at most one member.
type Group struct {
	Name string
	Kind Kind
	// Epoch counts the changes to the members or their assignments. Kafka's classic protocol calls
	// it the generation.
	Epoch   int32
	Members []Member // ordered by ID
	Commits []Commit // ordered by partition
	// Emptied is when the last member left, or when offsets were last committed without any member. An empty group expires some time later. 0 while
	// it has members.
	Emptied id.Timestamp

	// Left is set if members have left since the epoch began. Their partitions are unassigned until
	// the next epoch.
	Left bool

	// Only for a classic group: the members' type ("consumer", "connect"), the protocol by which the leader assigns, the leader's id, and whether it
	// has assigned in this epoch.
	Type     string
	Protocol string
	Leader   string
	Assigned bool

	Application *Application // nil unless it is a streams group
}

// Member is one member of a group.
type Member struct {
	ID       string
	Instance string // static instance id, which survives restarts; "" for none
	Client   string // the client id
	Host     string // the client's address
	// Session is the session timeout. Rebalance is how long the member may take to revoke
	// partitions or to rejoin. Both are in milliseconds.
	Session   int32
	Rebalance int32

	// Only for a member that uses the classic protocol. In a heartbeat group it has no Assignment.
	Protocols  []Protocol // that the member supports, in order of preference
	Assignment []byte     // by the group's leader, in this epoch

	// Only in a heartbeat group, and after a downgrade until the next epoch: see migration.go.
	Topics   []id.Topic // that it subscribes to, ordered
	Pattern  string     // it also reads topics whose whole name matches this expression (Go's regexp); "" for none
	Assignor string     // that it prefers: AssignSticky, AssignRange, AssignRoundRobin; "" for any
	// Epoch is the group epoch in which the member's partitions last changed. Its commits carry it:
	// see mayCommitTo.
	Epoch int32
	// Owned are the partitions that no other member may read until this one has released them.
	// Target are those that it should eventually own. Both are sorted.
	Owned  []id.Partition
	Target []id.Partition
	// Since has, for each of Owned, the epoch in which the member got it.
	Since []int32

	// Rack is not stored for the classic protocol. Of the fields above, the members of a share group
	// use Topics, Epoch and Target, and those of a streams group only Epoch.
	Rack string
	// Away is set while a static member of a heartbeat or streams group has stopped: see away.go.
	Away bool

	Thread *Thread // nil unless it is in a streams group; replaced, never modified
}

// Protocol is an assignment strategy that a member of a classic group supports, with its metadata
// for the leader.
type Protocol struct {
	Name     string
	Metadata []byte
}

// The assignors of heartbeat groups.
const (
	AssignSticky     = "sticky"      // evenly, moving as few partitions as possible; the default
	AssignRange      = "range"       // a contiguous range of each topic to each member, so that co-partitioned topics stay together
	AssignRoundRobin = "round-robin" // one partition to each member in turn
)

// Commit is a group's committed offset in a partition.
type Commit struct {
	Partition   id.Partition
	Offset      id.Offset // of the next record to read
	LeaderEpoch int32     // of the last record read, as the client knew it; -1: unknown
	Metadata    string    // opaque; set by the client
	At          id.Timestamp
}
