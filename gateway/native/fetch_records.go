package native

import (
	"errors"
	"fmt"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// recordElements is how many msgpack values a record takes without its headers: the array and its
// five elements, one of which is the array of headers.
const recordElements = 6

// gapElements is how many a gap takes: the map, and its two keys and values.
const gapElements = 5

// recordDecoder converts the batches of a response to protocol.FormRecords.
type recordDecoder struct {
	fetchResult
	bytes, elements int // of the response so far
	// shares is set if the response refers to a batch. It then has only one record, which exceeds max_bytes.
	shares  bool
	refused bool // there was no memory for the first record
}

// toRecords replaces batches by their records, and reports whether there was memory for that.
func (f fetchResult) toRecords(results []protocol.FetchedPartition) bool {
	d := recordDecoder{fetchResult: f}
	if !d.reserve(f.MaxBytes) {
		return false
	}
	d.decodeAll(results)
	if d.shares {
		return true
	}
	// The hold covers one copy of the data, and a slow client can keep the response for long.
	for i := range f.Parts {
		f.Parts[i].Batches = nil
	}
	f.hold.RecycleBatches()
	if unused := f.Reserved - 2*d.bytes; unused > 0 { // a buffer grows by doubling
		f.hold.GiveBack(unused)
	}
	return !d.refused
}

// reserve raises the fetch's reservation to n bytes, and reports whether it succeeded.
func (d *recordDecoder) reserve(n int) bool {
	if n > d.Reserved && !d.hold.Try(n-d.Reserved) {
		return false
	}
	d.Reserved = max(d.Reserved, n)
	return true
}

// decodeAll decodes from the requested offsets on, until max_bytes or a frame's limit on elements is
// reached. A response holds at least one record if there is any.
func (d *recordDecoder) decodeAll(results []protocol.FetchedPartition) {
	for n := 0; n < len(d.Parts) && !d.refused; n++ {
		i := d.Turn(n)
		p := &decodedPartition{FetchedPartition: &results[i], id: d.Parts[i].Partition, from: d.Parts[i].Offset}
		batches := p.Batches
		if len(batches) == 0 {
			continue // and next_offset may have skipped a gap
		}
		p.Batches, p.NextOffset, p.copies = nil, p.from, protocol.NewRecordsWriter()
		for _, b := range batches {
			if base := baseOffset(b); base > p.NextOffset {
				if d.elements += gapElements; d.elements > protocol.MaxElements/2 {
					break
				}
				p.Gaps, p.NextOffset = append(p.Gaps, id.Gap{First: p.NextOffset, Next: base}), base
			}
			full, err := d.decodeBatch(b, p)
			if err != nil && p.copies.Len()+p.Records.Len() == 0 {
				p.Err = d.session.readError(subjectPartition(p.Topic, p.Partition), err)
			}
			if full || err != nil {
				break
			}
			p.NextOffset = max(p.NextOffset, exchange.NextOffset(b))
		}
		if p.Records.Len() == 0 {
			p.Records = p.copies.Records()
		}
	}
}

// decodedPartition is a partition whose batches are being decoded into records.
type decodedPartition struct {
	*protocol.FetchedPartition
	id     id.Partition
	from   id.Offset
	copies *protocol.RecordsWriter
}

// decodeBatch appends one batch's records. full reports that some did not fit.
func (d *recordDecoder) decodeBatch(b []byte, p *decodedPartition) (full bool, err error) {
	// Decompressing a large record in vain, for many clients, would outrun the garbage collector.
	if known := d.session.shared.LargeRecordBytes(p.id, p.NextOffset); known > d.MaxBytes && (d.bytes > 0 || !d.reserve(known)) {
		d.refused = d.bytes == 0
		return true, nil
	}
	var tooLarge error
	err = d.session.shared.Inflate.Walk(b, d.session.limits.DecompressedBytes, protocol.MaxHeaders, func(r *batch.Record) bool {
		if r.Offset < p.from {
			return true
		}
		rec := protocol.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp, Offset: r.Offset}
		size := len(r.Key) + len(r.Value) + 32
		for _, h := range r.Headers {
			rec.Headers = append(rec.Headers, protocol.Header{Name: h.Key, Value: h.Value})
			size += len(h.Key) + len(h.Value) + 11
		}
		if size > d.session.limits.FrameBytes-exchange.Headroom {
			tooLarge = fmt.Errorf("the record at offset %d is %d bytes, too large for a response of decoded records; "+
				"fetch raw batches instead: %w", r.Offset, size, batch.ErrTooLarge)
			return false
		}
		more := recordElements + 3*len(r.Headers)
		full = d.bytes > 0 && d.bytes+size > d.MaxBytes || d.elements+more > protocol.MaxElements/2
		compressed := size > d.MaxBytes && isCompressed(b)
		if compressed {
			d.session.shared.NoteLargeRecord(p.id, r.Offset, size)
		}
		switch {
		case full:
			return false
		case size > d.MaxBytes && !compressed:
			p.Records, d.shares = protocol.OneRecord(rec), true
		case d.reserve(size):
			p.copies.Append(rec)
		default:
			full, d.refused = true, true
			return false
		}
		d.bytes, d.elements, p.NextOffset = d.bytes+size, d.elements+more, r.Offset+1
		return true
	})
	switch {
	case tooLarge != nil:
		err = tooLarge
	case err != nil && !errors.Is(err, batch.ErrTooLarge):
		err = fmt.Errorf("%w: %w", partitions.ErrDamaged, err) // it passed every check when it was produced
	}
	return full, err
}

func isCompressed(b []byte) bool {
	h, err := batch.ParseHeader(b)
	return err != nil || h.Codec() != batch.None
}

// baseOffset returns the first offset of a batch whose header is valid.
func baseOffset(b []byte) id.Offset {
	h, _ := batch.ParseHeader(b)
	return h.BaseOffset
}
