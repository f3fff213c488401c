package gateway

import (
	"errors"
	"fmt"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// fetchAnswer is a fetch that has ended, on its way to its response.
type fetchAnswer struct {
	*exchange.Fetch
	session *Session
	request *protocol.FetchRequest
	hold    *exchange.Hold

	limitHoles bool // see holeLimiter
}

// response makes the answer: cut to max_bytes, and in the form asked for. Records take memory of their own, which a fetch that waited must
// find room for.
func (f fetchAnswer) response() (protocol.Message, *protocol.Error) {
	f.Cut()
	answer := &protocol.FetchResponse{Partitions: make([]protocol.FetchedPartition, len(f.Parts))}
	for i := range f.Parts {
		asked, p := &f.request.Partitions[i], &f.Parts[i]
		answer.Partitions[i] = protocol.FetchedPartition{
			Topic: asked.Topic, TopicID: asked.TopicID, Partition: asked.Partition, LogStart: p.LogStart, Term: p.Term,
			HighWatermark: visibleEnd(f.request.Isolation, p.HighWatermark, p.Withheld),
			StableOffset:  p.Withheld.StableOffset(p.HighWatermark), LogEnd: p.HighWatermark,
			NextOffset: p.Next, Batches: hideMarkers(p.Batches),
			Err: f.session.readRefusal(subjectPartition(asked.Topic, asked.Partition), p.Err),
		}
		if p.Partition.Topic != 0 {
			answer.Partitions[i].TopicID = p.Partition.Topic
		}
		if f.limitHoles {
			f.session.holes.limit(p, asked.Offset, &answer.Partitions[i])
		}
	}
	if f.request.Form == protocol.FormRecords && f.Total() > 0 {
		if more := f.MaxBytes - f.Reserved; more > 0 && !f.hold.Try(more) {
			return nil, f.session.throttled(exchange.ErrBytesInAll)
		}
		f.session.shared.Inflate.With(func(d *batch.Decompressor) { f.spellOut(d, answer.Partitions) })
		// The hold covers one copy of the data, and a slow client can keep the response for long.
		for i := range f.Parts {
			f.Parts[i].Batches = nil
		}
		f.hold.RecycleBatches()
	}
	return answer, nil
}

// recordElements is how many msgpack values a record takes, headers aside: the array, its five elements and the headers'
// array counts among them.
const recordElements = 6

// spellOut turns batches into records, from the offset asked for, until max_bytes or the bound of a frame's elements is
// reached. A response always holds at least one record if there is any.
func (f fetchAnswer) spellOut(d *batch.Decompressor, answers []protocol.FetchedPartition) {
	bytes, elements := 0, 0
	for n := range f.Parts {
		i := f.Turn(n)
		p := &spelling{FetchedPartition: &answers[i], asked: f.Parts[i].Offset}
		batches := p.Batches
		if len(batches) == 0 {
			continue // and next_offset may have skipped a gap
		}
		p.Batches, p.NextOffset = nil, p.asked
		w := protocol.NewRecordsWriter()
		for _, b := range batches {
			full, err := f.spellBatch(d, b, p, w, &bytes, &elements)
			if err != nil && w.Len() == 0 {
				p.Err = f.session.readRefusal(subjectPartition(p.Topic, p.Partition), err)
			}
			if full || err != nil {
				break
			}
			p.NextOffset = max(p.NextOffset, exchange.NextOffset(b))
		}
		p.Records = w.Records()
	}
}

// spelling is a partition whose batches become records.
type spelling struct {
	*protocol.FetchedPartition
	asked id.Offset
}

// spellBatch appends one batch's records; full tells that some did not fit.
func (f fetchAnswer) spellBatch(d *batch.Decompressor, b []byte, p *spelling, w *protocol.RecordsWriter, bytes, elements *int) (full bool, err error) {
	var tooLarge error
	err = d.Walk(b, f.session.limits.DecompressedBytes, protocol.MaxHeaders, func(r *batch.Record) bool {
		if r.Offset < p.asked {
			return true
		}
		rec := protocol.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp, Offset: r.Offset}
		size := len(r.Key) + len(r.Value) + 32
		for _, h := range r.Headers {
			rec.Headers = append(rec.Headers, protocol.Header{Name: h.Key, Value: h.Value})
			size += len(h.Key) + len(h.Value) + 11
		}
		if size > f.session.limits.FrameBytes-exchange.Headroom {
			tooLarge = fmt.Errorf("the record at offset %d is %d bytes, too large for a response of decoded records; "+
				"fetch raw batches instead: %w", r.Offset, size, batch.ErrTooLarge)
			return false
		}
		more := recordElements + 3*len(r.Headers)
		if *bytes > 0 && *bytes+size > f.MaxBytes || *elements+more > protocol.MaxElements/2 {
			full = true
			return false
		}
		*bytes += size
		*elements += more
		w.Append(rec)
		p.NextOffset = r.Offset + 1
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
