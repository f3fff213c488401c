package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
	"troupe/partitions/queues"
)

// A checkpoint of version 3 ends with one or more sections, in ascending order of their tags. A
// feature adds a section rather than a version, and omits it while it has nothing to store.
//
//	+--------+------------+------+
//	| tag u8 | length u32 | body |
//	+--------+------------+------+
//
//	1 compaction     CompactionPoint | count u32 | count × { offset i64, time i64 }
//	2 required end   offset i64
//	3 transactions   see TransactionState
//	4 aborted        see aborted_codec.go
//	5 queues         see queues.Table
//	6 gaps           see gap.go
//	7 producer times see producers.go
//	8 tiered storage see tier.State
//	9 redating       see redate.go
//	10 history       see History
//	11 renamed       see replica/producer_rename.go
//	12 reuse         see replica/producer_reuse.go
//	13 dates         see append_dates.go
type section struct {
	// encode appends the body, or nothing if the checkpoint has no such section.
	encode func(c *Checkpoint, dst []byte) []byte
	decode func(c *Checkpoint, d *fixed.Decoder)
}

// sections is indexed by tag.
var sections = [...]section{
	1:  {encodeCompaction, decodeCompaction},
	2:  {encodeRequiredEnd, decodeRequiredEnd},
	3:  {encodeTransactions, decodeTransactions},
	4:  {encodeAborted, decodeAborted},
	5:  {encodeQueues, decodeQueues},
	6:  {encodeGaps, decodeGaps},
	7:  {encodeProducerTimes, decodeProducerTimes},
	8:  {encodeTier, decodeTier},
	9:  {encodeRedating, decodeRedating},
	10: {encodeHistory, decodeHistory},
	11: {encodeRenamed, decodeRenamed},
	12: {encodeReuse, decodeReuse},
	13: {encodeDates, decodeDates},
}

// encodeSections returns the checkpoint's sections, or nil if it has none.
func (c *Checkpoint) encodeSections() (b []byte) {
	for tag := 1; tag < len(sections); tag++ {
		if body := sections[tag].encode(c, nil); len(body) > 0 {
			b = append(binary.LittleEndian.AppendUint32(append(b, byte(tag)), uint32(len(body))), body...)
		}
	}
	return b
}

// decodeSections reads the rest of d. It returns ErrNewer for an unknown tag.
func (c *Checkpoint) decodeSections(d *fixed.Decoder) error {
	for previous := 0; !d.Short && (previous == 0 || len(d.Rest) > 0); {
		tag := int(d.U8())
		body := fixed.Decoder{Rest: d.Take(d.Count(1))}
		switch {
		case d.Short || tag <= previous:
			d.Short = true
		case tag >= len(sections):
			return fmt.Errorf("unsupported checkpoint section %d: %w", tag, ErrNewer)
		default:
			sections[tag].decode(c, &body)
			d.Short, previous = body.Short || len(body.Rest) > 0, tag
		}
	}
	return nil
}

func encodeCompaction(c *Checkpoint, dst []byte) []byte {
	if c.Compaction.Through == 0 {
		return dst
	}
	le := binary.LittleEndian
	dst = le.AppendUint32(c.Compaction.AppendTo(dst), uint32(len(c.Compaction.Marks)))
	for _, m := range c.Compaction.Marks {
		dst = le.AppendUint64(le.AppendUint64(dst, uint64(m.Offset)), uint64(m.Time))
	}
	return dst
}

func decodeCompaction(c *Checkpoint, d *fixed.Decoder) {
	c.Compaction.CompactionPoint = decodeCompactionPoint(d)
	for range d.Count(16) {
		c.Compaction.Marks = append(c.Compaction.Marks, SettledMark{id.Offset(d.U64()), id.Timestamp(d.U64())})
	}
	d.Short = d.Short || c.Compaction.Through == 0
}

func encodeRequiredEnd(c *Checkpoint, dst []byte) []byte {
	if c.RequiredEnd == 0 {
		return dst
	}
	return binary.LittleEndian.AppendUint64(dst, uint64(c.RequiredEnd))
}

func decodeRequiredEnd(c *Checkpoint, d *fixed.Decoder) {
	c.RequiredEnd = id.Offset(d.U64())
	d.Short = d.Short || c.RequiredEnd <= 0
}

// The checkpoint section of queues is an encoded queues.Table.
func encodeQueues(c *Checkpoint, dst []byte) []byte { return append(dst, c.Queues...) }

func decodeQueues(c *Checkpoint, d *fixed.Decoder) {
	c.Queues = append([]byte(nil), d.Take(len(d.Rest))...)
	_, err := queues.ParseTable(c.Queues)
	d.Short = d.Short || err != nil || len(c.Queues) == 0
}
