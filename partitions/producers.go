package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// ActiveProducer describes the last batch of an idempotent producer that a partition remembers.
type ActiveProducer struct {
	Producer     id.Producer
	Epoch        int16
	LastSequence int32 // -1 if the epoch has no batch
	// LastTime is the batch's largest timestamp, or -1 if the batch was not read.
	LastTime id.Timestamp
	// Open is the producer's open transaction. Its Number is 0 if there is none.
	Open OpenTransaction
}

// ProducerExpiry removes the producers that were last touched at or before an entry, except those
// with an open transaction. The leader chooses that entry by its clock and settings. Followers need
// neither, so all replicas remove the same producers, also when they replay the log.
//
// It is the payload of an EntryExpiry, little endian:
//
//	+-------------+
//	| through u64 |
//	+-------------+
type ProducerExpiry struct {
	Through id.Index
}

// AppendTo appends the encoded expiry to dst.
func (x ProducerExpiry) AppendTo(dst []byte) []byte {
	return binary.LittleEndian.AppendUint64(dst, uint64(x.Through))
}

// ParseProducerExpiry decodes the payload of an EntryExpiry. Errors unwrap to ErrMalformed.
func ParseProducerExpiry(b []byte) (ProducerExpiry, error) {
	if len(b) != 8 {
		return ProducerExpiry{}, fmt.Errorf("a producer expiry has an invalid size (%d bytes): %w", len(b), ErrMalformed)
	}
	return ProducerExpiry{Through: id.Index(binary.LittleEndian.Uint64(b))}, nil
}

// The checkpoint section of producer times has one for each producer, in order. Little endian:
//
//	+----------------------+
//	| producers × time i64 |
//	+----------------------+
func encodeProducerTimes(c *Checkpoint, dst []byte) []byte {
	for _, at := range c.ProducerTimes {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(at))
	}
	return dst
}

func decodeProducerTimes(c *Checkpoint, d *fixed.Decoder) {
	for range c.Producers {
		c.ProducerTimes = append(c.ProducerTimes, id.Timestamp(d.U64()))
	}
	d.Short = d.Short || len(c.Producers) == 0
}

// replica/producer_rename.go describes this section.
func encodeRenamed(c *Checkpoint, dst []byte) []byte {
	if c.Renamed == 0 {
		return dst
	}
	return binary.LittleEndian.AppendUint64(dst, uint64(c.Renamed))
}

func decodeRenamed(c *Checkpoint, d *fixed.Decoder) {
	c.Renamed = id.Timestamp(d.U64())
	d.Short = d.Short || c.Renamed == 0
}

// NameReuse describes a partition's last EntryReuse. It is zero if there is none.
type NameReuse struct {
	Reused id.Timestamp // as in Produce
	Offset id.Offset    // of the first record after the entry
}

// Or returns the newer of two.
func (n NameReuse) Or(other NameReuse) NameReuse {
	if other.Reused > n.Reused {
		return other
	}
	return n
}

// replica/producer_reuse.go describes this section.
func encodeReuse(c *Checkpoint, dst []byte) []byte {
	if c.Reuse.Reused == 0 {
		return dst
	}
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Reuse.Reused))
	return binary.LittleEndian.AppendUint64(dst, uint64(c.Reuse.Offset))
}

func decodeReuse(c *Checkpoint, d *fixed.Decoder) {
	c.Reuse = NameReuse{id.Timestamp(d.U64()), id.Offset(d.U64())}
	d.Short = d.Short || c.Reuse.Reused == 0
}
