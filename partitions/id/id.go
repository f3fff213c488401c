package id

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"strings"
)

// ErrMalformed is returned by the Parse functions for text that is not a valid identifier.
var ErrMalformed = errors.New("id: malformed identifier")

// Topic is a topic's name. A name can be reused; a TopicID cannot.
type Topic string

// TopicID identifies a topic. The catalog allocates IDs in ascending order, so a topic that is
// deleted and created again gets a new one. Zero means none.
type TopicID uint64

// String prints the id as "t17".
func (t TopicID) String() string { return "t" + strconv.FormatUint(uint64(t), 10) }

// Partition identifies a partition, the unit of ordering, leadership and placement.
type Partition struct {
	Topic  TopicID
	Number int32 // counted from 0 within the topic
}

// String prints the partition as "t17/3".
func (p Partition) String() string { return fmt.Sprintf("%v/%d", p.Topic, p.Number) }

// Less orders partitions by topic, then by number.
func (p Partition) Less(q Partition) bool {
	if p.Topic != q.Topic {
		return p.Topic < q.Topic
	}
	return p.Number < q.Number
}

// Compare orders partitions as Less does, for package slices.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Number, q.Number))
}

// Cluster identifies a cluster. It is chosen at random when the cluster is created, and shared by
// all its brokers. Zero means none yet.
type Cluster uint64

// String prints the id as 16 hexadecimal digits.
func (c Cluster) String() string { return fmt.Sprintf("%016x", uint64(c)) }

// Epoch identifies the catalog history that a cluster follows. Its high 32 bits count the
// recoveries of the catalog from a lost majority. Its low 32 bits are random, and distinguish
// independent recoveries. Zero means that there was no recovery.
type Epoch uint64

// Next returns a random epoch whose number follows that of e.
func (e Epoch) Next(r *rand.Rand) Epoch { return Epoch(uint64(e.Number()+1)<<32 | uint64(r.Uint32())) }

// Number returns the number of recoveries.
func (e Epoch) Number() uint32 { return uint32(e >> 32) }

// String prints the number, the random part in hexadecimal, and two check digits that catch typing
// errors: "2-9c0ffee1d3".
func (e Epoch) String() string {
	if e == 0 {
		return "0"
	}
	return fmt.Sprintf("%d-%08x%02x", e.Number(), uint32(e), byte(crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, uint64(e)))))
}

// ParseEpoch parses the String of a nonzero Epoch. It returns ErrMalformed for anything else.
func ParseEpoch(s string) (Epoch, error) {
	number, mark, _ := strings.Cut(s, "-")
	n, err := strconv.ParseUint(number, 10, 32)
	m, markErr := strconv.ParseUint(mark, 16, 40)
	if e := Epoch(n<<32 | m>>8); err == nil && markErr == nil && n > 0 && e.String() == s {
		return e, nil
	}
	return 0, fmt.Errorf("epoch %q: %w", s, ErrMalformed)
}

// Level is a feature level, which determines the formats that brokers write for each other and the
// rules that they apply. Levels count from 1, and package catalog describes them. Zero means
// unknown.
type Level uint16

// Node identifies a broker for the lifetime of its data directory. Zero means none.
type Node uint64

// String prints the id as 16 hexadecimal digits.
func (n Node) String() string { return fmt.Sprintf("%016x", uint64(n)) }

// ParseNode parses the output of Node.String. It returns ErrMalformed for anything else.
func ParseNode(s string) (Node, error) {
	v, err := strconv.ParseUint(s, 16, 64)
	if err != nil || v == 0 || len(s) != 16 {
		return 0, fmt.Errorf("node %q: %w", s, ErrMalformed)
	}
	return Node(v), nil
}

// NewNode returns a random node ID.
func NewNode(r *rand.Rand) Node { return Node(nonZero(r)) }

func nonZero(r *rand.Rand) uint64 {
	for {
		if v := r.Uint64(); v != 0 {
			return v
		}
	}
}

// Replica identifies one copy of a partition, and is also its Raft ID. It is unique in the cluster,
// never reused, and never moves to another node. Zero means none.
type Replica uint64

// Index is a position in a replica's log, counted in entries from 1. Not every entry holds records: see Offset.
type Index uint64

// Term is a Raft term. Kafka calls it the leader epoch.
type Term uint64

// Offset is the position of a record in its partition. Offsets are consecutive from 0, and never
// reused.
type Offset int64

// Producer identifies an idempotent producer. Zero and negative values mean none.
type Producer int64

// Timestamp is a time in milliseconds since 1970-01-01 UTC, as in Kafka's record batches.
type Timestamp int64
