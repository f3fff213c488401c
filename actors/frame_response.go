package actors

import (
	"encoding/binary"
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The body of a response repeats its request's identity, so that it cannot be matched with another:
//
//	+-------------+--------+------+-------+-----------------------------------------------+
//	| incarnation | number | kind | error | body                                          |   u64, u64, u8, frame_error.go
//	+-------------+--------+------+-------+-----------------------------------------------+
//	1 produce   base | append time | bounds | duplicate u8 | result
//	2 fetch     bounds | skip | verified u8 | count u32, count × { length u32, batch } | withheld (frame_isolation.go)
//	3 offsets   offsets_request.go
//	4 delete    delete_request.go
//	5 describe  frame_status.go
//	6 state     length u32, a snapshot of the catalog's state
//
//	bounds      log start | high watermark | term           all u64, like all fields without a size
//	result      0 u8, or 1 u8 | error | topic u64 | name: length u32, bytes | first | count | version: the catalog's
const (
	responseHeader = 8 + 8 + 1
	boundsBytes    = 3 * 8
)

// responseFrame starts the response to a request, with capacity for a body of the given size. It
// makes errStopped retriable: the request had no effect, and another broker will soon lead.
func (q peerRequest) responseFrame(err error, body int) []byte {
	if errors.Is(err, errStopped) && !errors.Is(err, partitions.ErrOutcomeUnknown) {
		err = fmt.Errorf("%w: the broker that received the request is shutting down", partitions.ErrNotReady)
	}
	b := startFrame(frameResponse, responseHeader+1+body)
	b = binary.LittleEndian.AppendUint64(b, q.incarnation)
	b = append(binary.LittleEndian.AppendUint64(b, q.number), q.kindNumber)
	return appendError(b, err)
}

// responseHead reads the head of a response, up to its error.
func (r *frameReader) responseHead() (peerRequest, error) {
	q := peerRequest{incarnation: r.u64(), number: r.u64(), kindNumber: r.u8()}
	if r.short {
		return q, r.malformed("answer")
	}
	return q, nil
}

func appendNumbers(b []byte, all ...int64) []byte {
	for _, v := range all {
		b = binary.LittleEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func appendBounds(b []byte, start, watermark id.Offset, term id.Term) []byte {
	return appendNumbers(b, int64(start), int64(watermark), int64(term))
}

func (r *frameReader) bounds(start, watermark *id.Offset, term *id.Term) {
	*start, *watermark, *term = id.Offset(r.u64()), id.Offset(r.u64()), id.Term(r.u64())
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func (q peerRequest) produced(a partitions.ProduceAnswer) []byte {
	b := q.responseFrame(a.Err, 2*8+boundsBytes+2)
	b = appendNumbers(b, int64(a.Base), int64(a.AppendTime))
	b = appendBool(appendBounds(b, a.LogStart, a.HighWatermark, a.Term), a.Duplicate)
	result, ok := a.Result.(catalog.Result)
	if !ok {
		return append(b, 0)
	}
	b = appendError(append(b, 1), result.Err)
	topic := &catalog.Topic{}
	if result.Topic != nil {
		topic = result.Topic
	}
	b = appendBytes(appendNumbers(b, int64(topic.ID)), topic.Name)
	return appendNumbers(b, int64(result.First), result.Count, int64(result.Version))
}

func (r *frameReader) produced() (partitions.ProduceAnswer, error) {
	a := partitions.ProduceAnswer{Err: r.error(), Base: id.Offset(r.u64()), AppendTime: id.Timestamp(r.u64())}
	r.bounds(&a.LogStart, &a.HighWatermark, &a.Term)
	a.Duplicate = r.bool()
	if r.bool() {
		result := catalog.Result{Err: r.error()}
		t := &catalog.Topic{ID: id.TopicID(r.u64()), Name: id.Topic(r.bytes())}
		if t.ID != 0 {
			result.Topic = t
		}
		r.short = r.short || t.ID == 0 && t.Name != ""
		result.First, result.Count, result.Version = id.Producer(r.u64()), int64(r.u64()), id.Offset(r.u64())
		a.Result = result
	}
	return a, r.end("produced")
}

func (q peerRequest) fetched(a partitions.FetchAnswer) []byte {
	size := boundsBytes + 8 + 1 + 4 + withheldBytes
	for _, batch := range a.Batches {
		size += 4 + len(batch)
	}
	b := q.responseFrame(a.Err, size)
	b = appendNumbers(appendBounds(b, a.LogStart, a.HighWatermark, a.Term), int64(a.Skip))
	b = appendBool(b, a.Verified)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(a.Batches)))
	for _, batch := range a.Batches {
		b = appendBytes(b, batch)
	}
	return appendWithheld(b, a.Withheld)
}

// fetched decodes a fetch response. Its batches share the frame's memory, because they go to a
// client and are not retained.
func (r *frameReader) fetched() (partitions.FetchAnswer, error) {
	a := partitions.FetchAnswer{Err: r.error()}
	r.bounds(&a.LogStart, &a.HighWatermark, &a.Term)
	a.Skip, a.Verified = id.Offset(r.u64()), r.bool()
	if n := r.count(4); n > 0 {
		a.Batches = make([][]byte, n)
		for i := range a.Batches {
			a.Batches[i] = r.bytes()
		}
	}
	a.Withheld = r.optionalWithheld()
	return a, r.end("fetched")
}

func (q peerRequest) stateResponse(snapshot []byte, err error) []byte {
	return appendBytes(q.responseFrame(err, 4+len(snapshot)), snapshot)
}

func (r *frameReader) stateResponse() (snapshot []byte, respErr, err error) {
	respErr = r.error()
	snapshot = r.bytes()
	return snapshot, respErr, r.end("folded")
}
