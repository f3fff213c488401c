package actors

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The body of a request to the broker that leads a partition:
//
//	+-------------+--------+-----------+------+----------------------------------------------+
//	| incarnation | number | partition | kind | body                                         |   u64, u64, -, u8
//	+-------------+--------+-----------+------+----------------------------------------------+
//	1 produce   acks u8 | expected end u64 | batch: length u32, bytes
//	2 fetch     offset u64 | max bytes u32 | wait u32: milliseconds | isolation (frame_isolation.go);
//	            a last byte 2 for a fetch of cached records only
//	3 offsets   offsets_request.go
//	4 delete    delete_request.go
//	5 describe
//	6 state     (the catalog's partition) a snapshot of the catalog
//	7 entries   frame_entries.go
//	8 digest    partition_digest.go
//	12 linked produce, with the response of 1:
//	            the body of 1 | stream u64 | number u64 | after u64 | any sequence u8
//	13 restoring produce, with the response of 1:
//	            the body of 1, with an empty batch for a gap | next offset u64
//	24 to 26    frame_compacted.go
//
// request_table.go lists all kinds.
//
// incarnation counts the sender's starts, and number increases with each request of one
// incarnation. Together they match a response with its request, and keep a request from being
// executed twice.
const (
	reqProduce  = 1
	reqFetch    = 2
	reqDescribe = 5
	reqState    = 6

	reqLinkedProduce = 12
	reqRestore       = 13

	requestHeader = 8 + 8 + partitionBytes + 1
	numberAt      = frameHeader + 8 // in a request or response frame
)

// forwarded is a request that can travel to another broker.
type forwarded interface {
	request
	attach(w *routedRequest)
	renumber(n partitions.Request)
	// kindNumber returns the number of its row in requestKinds.
	kindNumber() byte
	// size bounds what appendTo appends.
	size() int
	appendTo(b []byte, now time.Duration) []byte
	// until returns when the receiver ends the request's wait. If that is not after now, the
	// request does not wait.
	until() time.Duration
	// readResponse decodes the response and completes the request.
	readResponse(r *frameReader, h responseContext) error
}

// requestFrame encodes a request. setNumber fills in its number later.
func requestFrame(incarnation uint64, p id.Partition, q forwarded, now time.Duration) []byte {
	b := startFrame(frameRequest, requestHeader+q.size()+numberBytes) // a large request grows by its number
	b = binary.LittleEndian.AppendUint64(b, incarnation)
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0)
	return q.appendTo(append(appendPartition(b, p), q.kindNumber()), now)
}

func setNumber(frame []byte, number uint64) { binary.LittleEndian.PutUint64(frame[numberAt:], number) }

// peerRequest is the head of a request that came from another broker.
type peerRequest struct {
	incarnation, number uint64
	partition           id.Partition
	kindNumber          byte
	level               id.Level // the cluster's feature level on arrival, which limits what the response may contain
}

func (r *frameReader) requestHead() (peerRequest, error) {
	q := peerRequest{incarnation: r.u64(), number: r.u64(), partition: r.partition(), kindNumber: r.u8()}
	if r.short || q.number == 0 {
		return q, r.malformed("request")
	}
	return q, nil
}

var (
	produceKind       = newProduceKind(reqProduce)
	linkedProduceKind = newProduceKind(reqLinkedProduce)
	restoreKind       = newProduceKind(reqRestore)
)

func newProduceKind(number byte) requestKind {
	return requestKind{
		number: number, ordered: always, writes: always, decode: decodeProduceRequest,
		encodeError: func(head peerRequest, err error) []byte {
			return head.produced(partitions.ProduceAnswer{Err: err, Base: -1, AppendTime: -1})
		},
	}
}

func decodeProduceRequest(in inbound, r frameReader) (forwarded, error) {
	return decodeProduceBody(in, r, in.kindNumber)
}

func decodeProduceBody(in inbound, r frameReader, kindNumber byte) (forwarded, error) {
	req, err := r.produce(kindNumber)
	req.Link.Stream.Node, req.Link.Stream.Incarnation = in.sender, in.incarnation
	done := func(resp partitions.ProduceAnswer) { in.respond(in.produced(resp)) }
	return &produceRequest{Produce: req, done: done}, err
}

func (q *produceRequest) kindNumber() byte {
	switch {
	case q.Restore.Next != 0:
		return reqRestore
	case q.Link.Stream.Number != 0:
		return reqLinkedProduce
	}
	return reqProduce
}

func (q *produceRequest) size() int            { return 1 + 8 + 4 + len(q.Batch) + 3*8 + 1 }
func (q *produceRequest) until() time.Duration { return 0 }

func (q *produceRequest) appendTo(b []byte, _ time.Duration) []byte {
	b = binary.LittleEndian.AppendUint64(append(b, byte(q.Acks)), uint64(q.ExpectEnd))
	b = appendBytes(b, q.Batch)
	if l := q.Link; q.kindNumber() == reqLinkedProduce {
		b = appendBool(appendNumbers(b, int64(l.Stream.Number), int64(l.Number), int64(l.After)), q.AnySequence)
	}
	if q.kindNumber() == reqRestore {
		b = appendNumbers(b, int64(q.Restore.Next))
	}
	return b
}

func (r *frameReader) produce(kindNumber byte) (partitions.Produce, error) {
	q := partitions.Produce{Acks: partitions.Acks(r.u8()), ExpectEnd: id.Offset(r.u64()), Batch: r.bytes()}
	if q.Acks < partitions.AcksQuorum || q.Acks > partitions.AcksLeader {
		return q, fmt.Errorf("invalid acks %d: %w", q.Acks, partitions.ErrMalformed)
	}
	if kindNumber == reqLinkedProduce {
		q.Link = partitions.Link{Stream: partitions.StreamID{Number: r.u64()}, Number: r.u64(), After: r.u64()}
		q.AnySequence = r.bool()
		if q.Link.Stream.Number == 0 || q.Link.Number == 0 {
			return q, r.malformed("produce")
		}
	}
	if kindNumber == reqRestore {
		q.Restore.Next = id.Offset(r.u64())
		if q.Restore.Next <= 0 {
			return q, r.malformed("produce")
		}
	}
	return q, r.end("produce")
}

var fetchKind = requestKind{
	number: reqFetch, parks: true, shortTimeout: true, largeResponse: true,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		req, err := r.fetch(in.now)
		return &fetchRequest{Fetch: req, done: func(resp partitions.FetchAnswer) { in.respond(in.fetched(resp)) }}, err
	},
	encodeError: func(head peerRequest, err error) []byte { return head.fetched(partitions.FetchAnswer{Err: err}) },
}

func (q *fetchRequest) kindNumber() byte     { return reqFetch }
func (q *fetchRequest) size() int            { return 8 + 4 + 4 + 2 }
func (q *fetchRequest) until() time.Duration { return q.Until }

// maxFetchBytes limits the batches in a response to another broker. One batch always fits.
const maxFetchBytes = 4 << 20

// fetchCachedOnly is the last byte of a fetch with partitions.Fetch.CachedOnly.
const fetchCachedOnly = 2

func (q *fetchRequest) appendTo(b []byte, now time.Duration) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(q.Offset))
	b = binary.LittleEndian.AppendUint32(b, uint32(min(max(q.MaxBytes, 0), maxFetchBytes)))
	wait := (max(q.Until-now, 0) + time.Millisecond - 1) / time.Millisecond
	b = appendIsolation(binary.LittleEndian.AppendUint32(b, uint32(min(wait, math.MaxUint32))), q.Isolation)
	if q.CachedOnly {
		b = append(b, fetchCachedOnly)
	}
	return b
}

// fetch decodes a fetch. The frame has a duration instead of a deadline, because brokers' clocks
// differ.
func (r *frameReader) fetch(now time.Duration) (partitions.Fetch, error) {
	q := partitions.Fetch{Offset: id.Offset(r.u64()), MaxBytes: int(r.u32()), Until: now + time.Duration(r.u32())*time.Millisecond}
	r.rest, q.CachedOnly = bytes.CutSuffix(r.rest, []byte{fetchCachedOnly})
	q.Isolation = r.optionalIsolation()
	if q.MaxBytes > maxFetchBytes {
		return q, fmt.Errorf("fetch size of %d bytes is too large: %w", q.MaxBytes, partitions.ErrMalformed)
	}
	return q, r.end("fetch")
}

var describeKind = requestKind{
	number: reqDescribe, shortTimeout: true, encodeError: peerRequest.describeError,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(s partitions.Status) { in.respond(in.described(s)) }
		return &describeRequest{partition: in.partition, replica: in.replica, done: done}, r.end("describe")
	},
}

func (q *describeRequest) size() int            { return 8 }
func (q *describeRequest) until() time.Duration { return 0 }

func (q *describeRequest) kindNumber() byte {
	if q.inspect {
		return reqInspect
	}
	return reqDescribe
}

func (q *describeRequest) appendTo(b []byte, _ time.Duration) []byte {
	if q.inspect {
		return appendNumbers(b, int64(q.replica))
	}
	return b
}

var stateKind = requestKind{
	number: reqState,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(snapshot []byte, err error) { in.respond(in.stateResponse(snapshot, err)) }
		return &stateRequest{done: done}, r.end("fold")
	},
	encodeError: func(head peerRequest, err error) []byte { return head.stateResponse(nil, err) },
}

func (q *stateRequest) kindNumber() byte                          { return reqState }
func (q *stateRequest) size() int                                 { return 0 }
func (q *stateRequest) until() time.Duration                      { return 0 }
func (q *stateRequest) appendTo(b []byte, _ time.Duration) []byte { return b }
