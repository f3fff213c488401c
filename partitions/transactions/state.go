package transactions

import (
	"hash/crc32"
	"math"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The internal topic that stores transactions.
const (
	TopicName  id.Topic   = "__transactions"
	TopicID    id.TopicID = 3
	Partitions int32      = 16 // can never change: it determines the partition of each id
)

// PartitionOf returns the partition whose leader coordinates a transactional id.
func PartitionOf(transactionalID string) id.Partition {
	sum := crc32.ChecksumIEEE([]byte(transactionalID))
	return id.Partition{Topic: TopicID, Number: int32(sum % uint32(Partitions))}
}

// FirstProducer is the lowest producer id of a transactional producer. The ids of idempotent
// producers are lower.
const FirstProducer id.Producer = 1 << 52

// MaxEpoch is the highest epoch that a producer gets. The one above is reserved for the markers
// that fence it.
const MaxEpoch int16 = math.MaxInt16 - 1

// Writer is a producer id with one of its epochs.
type Writer struct {
	Producer id.Producer
	Epoch    int16
}

// NoWriter is the Writer of a client that has none yet.
var NoWriter = Writer{Producer: -1, Epoch: -1}

// record is the replicated state of one transactional id.
type record struct {
	id      string
	current Writer
	// previous is the writer before the last change of epoch, if it may still call Init. It is
	// NoWriter after another producer has taken over the id.
	previous      Writer
	timeoutMillis int32
	updated       id.Timestamp
	open          open
	last          decision
}

// open is a transaction that is not decided. Its writer is record.current.
type open struct {
	number     partitions.TransactionNumber // 0 if no transaction is open
	started    id.Timestamp
	partitions []id.Partition // sorted
}

// decision is the outcome of an id's last transaction.
type decision struct {
	cause       Cause                        // 0 if nothing was ever decided
	number      partitions.TransactionNumber // 0 for an abort while no transaction was open
	commit      bool
	started     id.Timestamp
	writer      Writer // under which the transaction ran
	next        Writer // what the decision left as the current writer
	markerEpoch int16
	// unmarked has the transaction's partitions until a done command is applied. While it is not
	// empty, the decision is not replaced.
	unmarked []id.Partition
}

// Cause says why a transaction ended.
type Cause uint8

// The values are stored on disk.
const (
	ByProducer Cause = 1 // the producer committed or aborted it
	ByTimeout  Cause = 2
	ByInit     Cause = 3 // a producer initialized the transactional id again
	ByOperator Cause = 4
)

// String returns the cause as a lower-case word, or "" for none.
func (c Cause) String() string {
	return [...]string{"", "producer", "timeout", "fenced", "operator"}[min(c, ByOperator)]
}

// State is the state of a transactional id. The names are Kafka's.
type State uint8

// The values are sent between brokers.
const (
	Empty State = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
)

var stateNames = [...]string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}

// String returns Kafka's name of the state.
func (s State) String() string { return stateNames[min(s, CompleteAbort)] }

// ParseState returns the state with a name, and reports whether there is one.
func ParseState(name string) (State, bool) {
	i := slices.Index(stateNames[:], name)
	return State(max(i, 0)), i >= 0
}

// Transaction describes a transactional id and its current or last transaction.
type Transaction struct {
	ID string
	Writer
	State         State
	TimeoutMillis int32
	Number        partitions.TransactionNumber // 0 in state Empty
	Started       id.Timestamp                 // -1 in state Empty
	Updated       id.Timestamp
	Cause         Cause // 0 in the states Empty and Ongoing
	// Partitions are those of an ongoing transaction, or those that still wait for a marker.
	Partitions []id.Partition
}
