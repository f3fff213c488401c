package actors

import (
	"crypto/sha256"
	"encoding/binary"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A Kafka client keeps its producer ID when its addresses lead to another cluster, or to one that was
// restored from snapshots. If another producer has that ID there, new batches are acknowledged as
// duplicates of the other's. So clients do not get the catalog's serial numbers as they are:
//
//		 63     52  51  50      32 31                   0
//		+---------+---+----------+-----------------------+
//		|  zero   | 1 |   salt   | serial number + shift |
//		+---------+---+----------+-----------------------+
//
//	  - An ID is below transactions.FirstProducer, and exact as a JavaScript number.
//	  - Bit 51 sets it apart from the plain serial numbers that earlier releases issue, so this needs no
//	    feature level.
//	  - The shift is a hash of the cluster and of the serial number's high half. While those are the same,
//	    different serial numbers give different IDs. Otherwise two IDs are equal with a chance of 2⁻⁵¹.
//	  - The salt is a hash of the time, which no snapshot restores. A serial number that is issued again
//	    after a rollback gives the same ID with a chance of 2⁻¹⁹.
const (
	scrambledProducer = 1 << 51
	producerSaltMask  = 1<<51 - 1<<32
)

// producerID returns the ID to issue for a serial number of the catalog.
func producerID(cluster id.Cluster, serial id.Producer, now partitions.Moment) id.Producer {
	shift := uint32(hashPair(uint64(cluster), uint64(serial>>32)))
	salt := hashPair(uint64(now.Time), uint64(now.Elapsed)) & producerSaltMask
	return id.Producer(scrambledProducer | salt | uint64(uint32(serial)+shift))
}

func hashPair(a, b uint64) uint64 {
	var pair [16]byte
	binary.LittleEndian.PutUint64(pair[:], a)
	binary.LittleEndian.PutUint64(pair[8:], b)
	sum := sha256.Sum256(pair[:])
	return binary.LittleEndian.Uint64(sum[:])
}
