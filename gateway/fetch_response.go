package gateway

import (
	"errors"
	"fmt"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// fetchResult is a completed fetch whose response has not been built yet.
type fetchResult struct {
	*exchange.Fetch
	session *Session
	request *protocol.FetchRequest
	hold    *exchange.Hold
	quota   *quota.Request
	began   time.Duration // monotonic

	limitHoles bool // see holeLimiter
}

// response builds the response, cut to max_bytes and in the requested form. Decoded records need
// memory of their own, which a fetch that has waited must reserve again.
func (f fetchResult) response() (protocol.Message, *protocol.Error) {
	f.Cut()
	f.Track(f.session.activity, f.began)
	resp := &protocol.FetchResponse{Partitions: make([]protocol.FetchedPartition, len(f.Parts))}
	for i := range f.Parts {
		req, p := &f.request.Partitions[i], &f.Parts[i]
		f.quota.ChargeFetch(p.Batches)
		downloading := p.Downloading()
		if downloading && (f.request.WaitMillis <= 0 || f.request.MinBytes <= 0) {
			p.Err = exchange.ErrDownloading // a client that does not wait takes an empty result for the end
		}
		resp.Partitions[i] = protocol.FetchedPartition{
			Topic: req.Topic, TopicID: req.TopicID, Partition: req.Partition, LogStart: p.LogStart, Term: p.Term,
			HighWatermark: visibleEnd(f.request.Isolation, p.HighWatermark, p.Withheld),
			StableOffset:  p.Withheld.StableOffset(p.HighWatermark), LogEnd: p.HighWatermark,
			NextOffset: p.Next, Batches: hideMarkers(p.Batches), Downloading: downloading,
			Err: f.session.readError(subjectPartition(req.Topic, req.Partition), p.Err),
		}
		if p.Partition.Topic != 0 {
			resp.Partitions[i].TopicID = p.Partition.Topic
		}
		if f.limitHoles {
			f.session.holes.limit(p, req.Offset, &resp.Partitions[i])
		}
		if f.request.Form == protocol.FormRecords && len(p.Batches) == 0 && p.Next > p.Offset {
			resp.Partitions[i].Gaps = []id.Gap{{First: p.Offset, Next: p.Next}}
		}
	}
	if f.request.Form == protocol.FormRecords && f.Total() > 0 {
		if more := f.MaxBytes - f.Reserved; more > 0 && !f.hold.Try(more) {
			return nil, f.session.throttled(exchange.ErrBytesInAll)
		}
		f.session.shared.Inflate.With(func(d *batch.Decompressor) { f.decodeRecords(d, resp.Partitions) })
		// The hold covers one copy of the data, and a slow client can keep the response for long.
		for i := range f.Parts {
			f.Parts[i].Batches = nil
		}
		f.hold.RecycleBatches()
	}
	return resp, nil
}

// recordElements is how many msgpack values a record takes without its headers: the array and its
// five elements, one of which is the array of headers.
const recordElements = 6

// gapElements is how many a gap takes: the map, and its two keys and values.
const gapElements = 5

// decodeRecords replaces batches by their records, from the requested offset on, until max_bytes or
// a frame's limit on elements is reached. A response holds at least one record if there is any.
func (f fetchResult) decodeRecords(d *batch.Decompressor, results []protocol.FetchedPartition) {
	bytes, elements := 0, 0
	for n := range f.Parts {
		i := f.Turn(n)
		p := &decodedPartition{FetchedPartition: &results[i], from: f.Parts[i].Offset}
		batches := p.Batches
		if len(batches) == 0 {
			continue // and next_offset may have skipped a gap
		}
		p.Batches, p.NextOffset = nil, p.from
		w := protocol.NewRecordsWriter()
		for _, b := range batches {
			if base := baseOffset(b); base > p.NextOffset {
				if elements += gapElements; elements > protocol.MaxElements/2 {
					break
				}
				p.Gaps, p.NextOffset = append(p.Gaps, id.Gap{First: p.NextOffset, Next: base}), base
			}
			full, err := f.decodeBatch(d, b, p, w, &bytes, &elements)
			if err != nil && w.Len() == 0 {
				p.Err = f.session.readError(subjectPartition(p.Topic, p.Partition), err)
			}
			if full || err != nil {
				break
			}
			p.NextOffset = max(p.NextOffset, exchange.NextOffset(b))
		}
		p.Records = w.Records()
	}
}

// decodedPartition is a partition whose batches are being decoded into records.
type decodedPartition struct {
	*protocol.FetchedPartition
	from id.Offset
}

// decodeBatch appends one batch's records. full reports that some did not fit.
func (f fetchResult) decodeBatch(d *batch.Decompressor, b []byte, p *decodedPartition, w *protocol.RecordsWriter, bytes, elements *int) (full bool, err error) {
	var tooLarge error
	err = d.Walk(b, f.session.limits.DecompressedBytes, protocol.MaxHeaders, func(r *batch.Record) bool {
		if r.Offset < p.from {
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
