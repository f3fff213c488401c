package client

import (
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// partitionReader is the fetch state of one partition. reader.mu guards it.
type partitionReader struct {
	topic    *topic
	number   int32
	next     id.Offset // to fetch; earlier records are in ready or were returned
	polledTo id.Offset // Next of the last Fetched that was returned
	term     id.Term   // the highest seen; responses with a lower term come from a deposed leader
	ready    Fetched   // what Poll has not returned yet
	bytes    int       // of ready
	busy     bool      // a fetch is in flight
	stopped  bool      // a fatal error has stopped the fetches
	pause    time.Time // when the next fetch may begin
	failed   int       // consecutive failed fetches
	served   uint64    // number of the last fetch that returned records, see reader.rounds
	fallback penalty   // while it lasts, the partition is not fetched from a follower
	store    storeWait
}

// due reports whether the partition should be fetched now. If only a pause prevents that, it
// returns the end of the pause.
func (r *partitionReader) due(now time.Time, limit int) (bool, time.Time) {
	switch {
	case r.busy || r.stopped || r.bytes >= limit:
		return false, time.Time{}
	case now.Before(r.pause):
		return false, r.pause
	}
	return true, time.Time{}
}

// polled takes what is ready, and reports whether there is anything. With holes, that includes
// progress past offsets that have no record.
func (r *partitionReader) polled(holes bool) (Fetched, bool) {
	r.ready.Next = r.next
	if !r.ready.hasUpdate(r.polledTo) && (!holes || r.next == r.polledTo) {
		return Fetched{}, false
	}
	f := r.ready
	f.Topic, f.Partition = r.topic.name, r.number
	r.ready.Records, r.ready.Gaps, r.ready.Err = nil, nil, nil
	r.bytes, r.polledTo = 0, r.next
	return f, true
}

// decoded is the result of a fetch for one partition. It is decoded before the lock is taken.
type decoded struct {
	records []Record
	gaps    []Gap
	bytes   int
	from    id.Offset // the requested offset
	next    id.Offset
	err     error
}

// hasUpdate reports whether the fetch made progress or returned an error.
func (got decoded) hasUpdate() bool { return got.next > got.from || got.err != nil }

// emptyPause is the minimum time from the start of an empty fetch to the next one. A broker
// normally holds such a fetch much longer. Brokers of the first release respond at once after their
// clock was set back, and the client would spin without this pause.
const emptyPause = 50 * time.Millisecond

// decoder holds buffers that are reused for each response.
type decoder struct {
	batch.Decompressor
	scratch []batch.Record
}

// decode returns the records in a response's batches, starting at offset next.
func (d *decoder) decode(p *protocol.FetchedPartition, next id.Offset) decoded {
	got := decoded{from: next, next: next}
	if p.Err != nil && len(p.Batches) == 0 {
		got.err = p.Err
		return got
	}
	scratch := d.scratch[:0]
	for _, b := range p.Batches {
		header, err := batch.ParseHeader(b)
		if err == nil && header.NextOffset() <= got.next {
			continue // compaction may leave a batch that ends below the requested offset
		}
		if err == nil {
			scratch, err = d.Decode(scratch, b, maxDecompressed)
		}
		if err != nil {
			got.err = fmt.Errorf("cannot decode the batch at offset %d: %w", got.next, err)
			break
		}
		got.skip(header.BaseOffset)
		got.next = header.NextOffset()
		if header.Records > 0 { // Poll never collects an empty batch, so it must not fill the buffer
			got.bytes += len(b)
		}
	}
	if got.err == nil {
		got.skip(p.NextOffset)
	}
	if got.err == nil && p.Err != nil {
		got.err = p.Err // DAMAGED: the batches that came with it are intact
	}
	got.records = make([]Record, 0, len(scratch))
	for i := range scratch {
		r := &scratch[i]
		if r.Offset < next {
			continue // the first batch may begin below the requested offset
		}
		got.records = append(got.records, Record{
			Topic: p.Topic, Partition: p.Partition, Offset: r.Offset, Timestamp: time.UnixMilli(int64(r.Timestamp)),
			Key: r.Key, Value: r.Value, Headers: r.Headers,
		})
	}
	clear(scratch) // or the pool would keep the frame's memory alive
	d.scratch = scratch
	return got
}

// skip continues at an offset. Batches are contiguous, even compacted ones, so if it lies above the
// expected one, the log has a gap there.
func (got *decoded) skip(to id.Offset) {
	if to > got.next {
		got.gaps = append(got.gaps, Gap{First: got.next, Next: to})
		got.next = to
	}
}

// maxDecompressed bounds the decompressed size of a batch. Brokers reject larger ones.
const maxDecompressed = batch.MaxBytes

// take stores the result of a fetch. updated reports whether Poll has something new to return, and
// reroute whether the partition's leader should be looked up.
func (r *partitionReader) take(p *protocol.FetchedPartition, got decoded, now time.Time) (updated, reroute bool) {
	if p.Term < r.term && (p.Err == nil || p.Term != 0) {
		r.postpone(now, nil)
		return false, true
	}
	r.term = max(r.term, p.Term)
	if p.HighWatermark != protocol.NoOffset {
		r.ready.LogStart, r.ready.HighWatermark = p.LogStart, p.HighWatermark
		r.ready.StableOffset, r.ready.LogEnd = p.StableOffset, p.LogEnd
	}
	if len(r.ready.Records) == 0 {
		r.ready.Records = got.records
	} else {
		r.ready.Records = append(r.ready.Records, got.records...)
	}
	r.ready.Gaps = append(r.ready.Gaps, got.gaps...)
	r.bytes += got.bytes
	r.next = got.next
	updated = got.next > got.from
	if updated {
		r.failed = 0
	}
	if got.err == nil {
		r.failed = 0
		return updated, false
	}
	r.postpone(now, got.err)
	var brokerErr *protocol.Error
	if errors.As(got.err, &brokerErr) {
		// A broker with a stale catalog also reports a topic as deleted, so confirm that with a
		// metadata lookup first.
		unconfirmed := topicIsGone(brokerErr) && r.topic.cause.Load() == nil
		r.stopped = !brokerErr.Retriable && !unconfirmed
		if transient(brokerErr) || unconfirmed {
			return updated, true
		}
	}
	r.ready.Err = wrapError(fmt.Sprintf("fetch %s/%d from offset %d", r.topic.name, r.number, r.next), got.err)
	return true, !r.stopped
}

// transient reports whether an error is not worth returning because the next fetch will probably
// succeed. DAMAGED and UNAVAILABLE are both returned and retried, since an operator must know about
// them.
func transient(e *protocol.Error) bool {
	return e.Retriable && e.Code != protocol.CodeDamaged && e.Code != protocol.CodeUnavailable
}

func (r *partitionReader) postpone(now time.Time, err error) {
	r.pause = now.Add(backoff(r.failed, err))
	r.failed++
}
