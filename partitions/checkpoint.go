package partitions

import (
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// Checkpoint is a replica's whole state exactly as of Index, so that a restart replays only what follows.
type Checkpoint struct {
	Index         id.Index
	Term          id.Term
	Configuration Configuration
	// Nodes has the node of each replica in Configuration, ordered by replica.
	Nodes []Placed
	// Assignment is the newest Assignment.Version that a change of the configuration followed.
	Assignment id.Offset
	// NextOffset is the offset that the first record after Index gets.
	NextOffset id.Offset
	LogStart   id.Offset
	// Clock is the append time of the last entry that has one.
	Clock     id.Timestamp
	Producers []ProducerState // ordered by producer id
	Fold      []byte          // StateMachine.Snapshot of an internal partition; nil for ordinary partitions

	Compaction CompactionState
	// RequiredEnd is the compacted end that a base checkpoint relies on: records below it are in
	// no entry after the base. A manifest that ends before it is damage. It is 0 in other checkpoints.
	RequiredEnd id.Offset

	// Transactions is nil if the partition never had a transaction.
	Transactions *TransactionState
	// Aborted is local to this replica. It is empty in a base or a snapshot.
	Aborted AbortedRanges

	// Queues is an encoded queues.Table. It is nil if the partition never had a queue.
	Queues []byte

	// TracksGaps is set from feature level 10 on. Only then is Gaps stored.
	TracksGaps bool
	Gaps       id.Gaps
	// ProducerTimes has the entry time at which each of Producers was last used, or a later time. It
	// is nil below feature level 10.
	ProducerTimes []id.Timestamp

	// Tier is the state of tiered storage. Unlike the other fields, it may be later than Index: a base
	// has the state that allowed the trim, because a snapshot must say where the trimmed records are.
	Tier tier.State

	// History is zero below feature level 20.
	History History

	// Redating is zero below feature level 20.
	Redating Redating
	// Renamed is the payload of the last EntryRename, or 0.
	Renamed id.Timestamp
	// Reuse describes the last EntryReuse.
	Reuse NameReuse
	// Dates ascend, and are empty below feature level 31.
	Dates []AppendDate

	// FreesDisk is set if a trim on a full disk waits for this checkpoint, which may then use the space that
	// is reserved for trims. It is not encoded.
	FreesDisk bool
}

// Configuration is Raft's ConfState: the voters and learners. Every list is sorted.
type Configuration struct {
	Voters       []id.Replica
	Outgoing     []id.Replica
	Learners     []id.Replica
	LearnersNext []id.Replica
	AutoLeave    bool
}

// Votes reports whether a replica is a voter, including an outgoing one.
func (c *Configuration) Votes(r id.Replica) bool {
	return slices.Contains(c.Voters, r) || slices.Contains(c.Outgoing, r)
}

// Holds reports whether a replica is a voter or a learner.
func (c *Configuration) Holds(r id.Replica) bool {
	return c.Votes(r) || slices.Contains(c.Learners, r) || slices.Contains(c.LearnersNext, r)
}

// Placed is a replica with the node that hosts it.
type Placed struct {
	Replica id.Replica
	Node    id.Node
}

// ProducerState is a partition's state for one idempotent producer.
type ProducerState struct {
	Producer id.Producer
	Epoch    int16
	// Last holds the newest batches, oldest first, at most 5 (Kafka's bound of batches in flight). It is empty
	// if there was no batch since a marker raised the epoch, or since an EntryRename.
	Last []Appended
	// Touched is the index of the entry that last changed this state. The least recently touched
	// producer is evicted first.
	Touched id.Index
	// Ended is the highest number among the producer's transactions that have ended here, or 0.
	Ended TransactionNumber
}

// Appended is one batch that a producer has in the log.
type Appended struct {
	First, Final int32     // sequence numbers of its first and last record
	Base         id.Offset // offset of its first record
}

// Equal reports whether two configurations are the same.
func (c *Configuration) Equal(d Configuration) bool {
	for i, list := range c.Lists() {
		if !slices.Equal(*list, *d.Lists()[i]) {
			return false
		}
	}
	return c.AutoLeave == d.AutoLeave
}
