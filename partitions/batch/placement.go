package batch

import (
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"slices"
)

// Partitioner is the rule by which a family of clients maps keys to partitions. The values are stored, and
// never change.
type Partitioner uint8

// The partitioners. The zero value is none of them.
const (
	// Java is the default of Kafka's Java client, and Troupe's.
	Java Partitioner = 1
	// Librdkafka is that library's consistent_random, except that an empty key gets partition 0 instead of a random one.
	Librdkafka Partitioner = 2
	// Sarama is that library's NewHashPartitioner.
	Sarama Partitioner = 3
)

var partitionerNames = []string{"none", "java", "librdkafka", "sarama"}

// PartitionerNames returns the names that ParsePartitioner accepts.
func PartitionerNames() []string { return slices.Clone(partitionerNames[Java:]) }

// ParsePartitioner returns the partitioner with the given name.
func ParsePartitioner(name string) (Partitioner, error) {
	if i := slices.Index(partitionerNames, name); i > 0 {
		return Partitioner(i), nil
	}
	return 0, errors.New("must be java, librdkafka or sarama")
}

// String returns the partitioner's name.
func (p Partitioner) String() string {
	if p > Sarama {
		return fmt.Sprintf("partitioner %d", uint8(p))
	}
	return partitionerNames[p]
}

// Partition returns the partition of a key that is not null. partitions must be positive. The zero Partitioner
// places keys as Java does.
func (p Partitioner) Partition(key []byte, partitions int32) int32 {
	switch p {
	case Librdkafka:
		return int32(crc32.ChecksumIEEE(key) % uint32(partitions))
	case Sarama:
		hash := fnv.New32a()
		hash.Write(key)
		remainder := int32(hash.Sum32()) % partitions // of a signed number
		return max(remainder, -remainder)
	}
	return PartitionFor(key, partitions)
}

// Placement says in which partition each key of a topic belongs. The zero value allows any.
type Placement struct {
	Partitioner Partitioner
	Partitions  int32
}

// Enforced reports whether keys have a fixed partition.
func (p Placement) Enforced() bool { return p.Partitioner != 0 }

// Partition returns the partition of a key. The placement must be enforced.
func (p Placement) Partition(key []byte) int32 { return p.Partitioner.Partition(key, p.Partitions) }

// Misplaced reports whether a key belongs in another partition. A null or empty key belongs anywhere.
func (p Placement) Misplaced(key []byte, partition int32) bool {
	return p.Partitions > 1 && len(key) > 0 && p.Partition(key) != partition
}

// ErrMisplacedKey means that a record's key belongs in another partition: see Limits.Placement.
var ErrMisplacedKey = errors.New("batch: misplaced key")

// MisplacedKeyError is ErrMisplacedKey for the first such record of a batch.
type MisplacedKeyError struct {
	Record      int32 // its index in the batch
	Sent, Want  int32 // partitions
	Partitioner Partitioner
}

// Check returns a *MisplacedKeyError if the key of a batch's record belongs in another partition.
func (p Placement) Check(key []byte, record, partition int32) error {
	if !p.Misplaced(key, partition) {
		return nil
	}
	return &MisplacedKeyError{Record: record, Sent: partition, Want: p.Partition(key), Partitioner: p.Partitioner}
}

// producerAdvice says how to make other clients use each partitioner.
var producerAdvice = [...]string{
	Java:       "in librdkafka-based clients, set partitioner=murmur2_random",
	Librdkafka: "it is librdkafka's default, consistent_random",
	Sarama:     "it is Sarama's default, NewHashPartitioner",
}

// Error names both partitions, and the remedy.
func (e *MisplacedKeyError) Error() string {
	return fmt.Sprintf("the key of record %d belongs in partition %d and not in %d, because the topic has key.index=%v; "+
		"let the producer choose partitions with that partitioner (%s)",
		e.Record, e.Want, e.Sent, e.Partitioner, producerAdvice[e.Partitioner])
}

// Unwrap returns ErrMisplacedKey.
func (e *MisplacedKeyError) Unwrap() error { return ErrMisplacedKey }
