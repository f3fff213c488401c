package partitioner

import (
	"errors"
	"hash/crc32"
	"hash/fnv"

	"troupe/partitions/batch"
)

// Default names the partitioner of Kafka's Java client, which is also Troupe's.
const Default = "java"

// Names returns the names of all partitioners, beginning with Default.
func Names() []string { return []string{Default, "librdkafka", "sarama"} }

// A Func returns the partition of a key that is not null. partitions must be positive.
type Func func(key []byte, partitions int32) int32

// Parse returns the partitioner with the given name.
func Parse(name string) (Func, error) {
	switch name {
	case Default:
		return batch.PartitionFor, nil
	case "librdkafka":
		return librdkafka, nil
	case "sarama":
		return sarama, nil
	}
	return nil, errors.New("must be java, librdkafka or sarama")
}

// librdkafka is that library's consistent_random, except that an empty key always gets partition 0
// instead of a random one.
func librdkafka(key []byte, partitions int32) int32 {
	return int32(crc32.ChecksumIEEE(key) % uint32(partitions))
}

// sarama is that library's NewHashPartitioner, which treats the hash as a signed number.
func sarama(key []byte, partitions int32) int32 {
	hash := fnv.New32a()
	hash.Write(key)
	remainder := int32(hash.Sum32()) % partitions
	return max(remainder, -remainder)
}
