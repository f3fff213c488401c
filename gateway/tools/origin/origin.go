package origin

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
)

// Of returns the origin of a topic, from what Kafka's metadata says about it. It is never 0.
func Of(cluster string, uuid [16]byte, name string) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%x\x00%s", cluster, uuid, name))
	return max(binary.BigEndian.Uint64(sum[:]), 1)
}

// OfTroupe returns the origin of a topic in a Troupe cluster, provided that it was never renamed.
func OfTroupe(cluster id.Cluster, topic id.TopicID, name string) uint64 {
	var uuid [16]byte
	binary.BigEndian.PutUint64(uuid[:], uint64(cluster))
	binary.BigEndian.PutUint64(uuid[8:], uint64(topic))
	return Of(cluster.String(), uuid, name)
}
