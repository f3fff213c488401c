package partitions

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"math"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// RecordDigest is a checksum over the decoded records in a range of a replica's compacted data. It
// does not depend on how the records are batched or compressed, which may differ between replicas.
type RecordDigest struct {
	// Start, Through and Purged are those of the manifest that was read. Two digests are comparable
	// only if Through and Purged are equal.
	Start, Through, Purged id.Offset
	Next                   id.Offset // the end of the range, exclusive
	Sum                    uint64
	Records                int64
	Bytes                  int64 // the size of the batches that were read
}

// Add adds those records of a batch that lie in the range from Next to until, and advances Next.
func (d *RecordDigest) Add(b []byte, until id.Offset, decompressor *batch.Decompressor) error {
	h, err := batch.ParseHeader(b)
	if err != nil {
		return fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	var scratch []byte
	err = decompressor.Walk(b, MaxDecompressedBytes, math.MaxInt, func(r *batch.Record) bool {
		if r.Offset >= d.Next && r.Offset < until {
			scratch = appendRecordFields(scratch[:0], r)
			d.Sum = crc64.Update(d.Sum, crc64ECMA, scratch)
			d.Records++
		}
		return r.Offset < until
	})
	if err != nil {
		return fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	d.Next, d.Bytes = min(max(d.Next, h.NextOffset()), until), d.Bytes+int64(len(b))
	return nil
}

// appendRecordFields appends an encoding that differs for any two different records. Brokers compare
// checksums of it, so it can change only with a feature level.
func appendRecordFields(b []byte, r *batch.Record) []byte {
	b = binary.AppendVarint(binary.AppendVarint(b, int64(r.Offset)), int64(r.Timestamp))
	b = binary.AppendVarint(appendNullable(appendNullable(b, r.Key), r.Value), int64(len(r.Headers)))
	for _, h := range r.Headers {
		b = appendNullable(append(binary.AppendVarint(b, int64(len(h.Key))), h.Key...), h.Value)
	}
	return b
}

func appendNullable(b, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(b, -1)
	}
	return append(binary.AppendVarint(b, int64(len(field))), field...)
}

// MaxDecompressedBytes bounds the decompressed size of a batch that is searched or digested. The real
// size was already limited when the batch was produced.
const MaxDecompressedBytes = 1 << 30
