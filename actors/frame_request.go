package actors

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The body of a request to the broker that leads a partition:
//
//	+------+--------+-----------+------+-----------------------------------------------------+
//	| life | number | partition | what | body                                                |   u64, u64, -, u8
//	+------+--------+-----------+------+-----------------------------------------------------+
//	1 produce   acks u8 | expected end u64 | batch: length u32, bytes
//	2 fetch     offset u64 | most bytes u32 | wait u32: milliseconds | isolation (frame_isolation.go)
//	3 offsets   offsets_request.go
//	4 delete    delete_request.go
//	5 describe
//	6 fold      (the catalog's partition) the whole state
//	7 entries   frame_entries.go
//	8 digest    partition_digest.go
//	12 linked produce, from feature level 4, answered like 1:
//	            the body of 1 | stream u64 | number u64 | after u64 | any sequence u8
//	13 restoring produce, from feature level 5, answered like 1:
//	            the body of 1, with an empty batch for a gap | next offset u64
//	24 to 26    frame_compacted.go, from feature level 6
//
// request_table.go lists all kinds.
//
// life counts the sender's starts, number the requests of one life, upwards: so that an answer meets its own question, and
// a question is not answered twice.
const (
	askProduce  = 1
	askFetch    = 2
	askDescribe = 5
	askFold     = 6

	askLinkedProduce = 12
	askRestore       = 13

	requestHeader = 8 + 8 + partitionBytes + 1
	numberAt      = frameHeader + 8 // in a frame of a request or of an answer
)

// forwarded is a request that can travel to another broker.
type forwarded interface {
	request
	attach(w *routedRequest)
	renumber(n partitions.Request)
	// what returns the number of its row in requestKinds.
	what() byte
	// size bounds what appendTo appends.
	size() int
	appendTo(b []byte, now time.Duration) []byte
	// until is when the asked one gives up waiting by itself; at or before now: it does not wait.
	until() time.Duration
	// readAnswer completes it with the answer.
	readAnswer(r *frameReader, h answerContext) error
}

// requestFrame makes the frame of a request; setNumber fills in its number.
func requestFrame(life uint64, p id.Partition, q forwarded, now time.Duration) []byte {
	b := startFrame(frameRequest, requestHeader+q.size()+numberBytes) // a large request grows by its number
	b = binary.LittleEndian.AppendUint64(b, life)
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0)
	return q.appendTo(append(appendPartition(b, p), q.what()), now)
}

func setNumber(frame []byte, number uint64) { binary.LittleEndian.PutUint64(frame[numberAt:], number) }

// peerRequest is the head of a request that came from another broker.
type peerRequest struct {
	incarnation, number uint64
	partition           id.Partition
	what                byte
	level               id.Level // the cluster's feature level when it came: the answer may hold what everyone knows there
}

func (r *frameReader) question() (peerRequest, error) {
	q := peerRequest{incarnation: r.u64(), number: r.u64(), partition: r.partition(), what: r.u8()}
	if r.short || q.number == 0 {
		return q, r.malformed("request")
	}
	return q, nil
}

var (
	produceKind       = newProduceKind(askProduce, catalog.FirstLevel)
	linkedProduceKind = newProduceKind(askLinkedProduce, catalog.KafkaParity)
	restoreKind       = newProduceKind(askRestore, catalog.Operations)
)

func newProduceKind(number byte, level id.Level) requestKind {
	return requestKind{
		number: number, level: level, ordered: always, writes: always, decode: decodeProduceRequest,
		encodeRefusal: func(head peerRequest, err error) []byte {
			return head.produced(partitions.ProduceAnswer{Err: err, Base: -1, AppendTime: -1})
		},
	}
}

func decodeProduceRequest(in inbound, r frameReader) (forwarded, error) {
	req, err := r.produce(in.what)
	req.Link.Stream.Node, req.Link.Stream.Incarnation = in.sender, in.incarnation
	done := func(resp partitions.ProduceAnswer) { in.respond(in.produced(resp)) }
	return &produceRequest{Produce: req, done: done}, err
}

func (q *produceRequest) what() byte {
	switch {
	case q.Restore.Next != 0:
		return askRestore
	case q.Link.Stream.Number != 0:
		return askLinkedProduce
	}
	return askProduce
}

func (q *produceRequest) size() int            { return 1 + 8 + 4 + len(q.Batch) + 3*8 + 1 }
func (q *produceRequest) until() time.Duration { return 0 }

func (q *produceRequest) appendTo(b []byte, _ time.Duration) []byte {
	b = binary.LittleEndian.AppendUint64(append(b, byte(q.Acks)), uint64(q.ExpectEnd))
	b = appendBytes(b, q.Batch)
	if l := q.Link; q.what() == askLinkedProduce {
		b = appendBool(appendNumbers(b, int64(l.Stream.Number), int64(l.Number), int64(l.After)), q.AnySequence)
	}
	if q.what() == askRestore {
		b = appendNumbers(b, int64(q.Restore.Next))
	}
	return b
}

func (r *frameReader) produce(what byte) (partitions.Produce, error) {
	q := partitions.Produce{Acks: partitions.Acks(r.u8()), ExpectEnd: id.Offset(r.u64()), Batch: r.bytes()}
	if q.Acks < partitions.AcksQuorum || q.Acks > partitions.AcksLeader {
		return q, fmt.Errorf("invalid acks %d: %w", q.Acks, partitions.ErrMalformed)
	}
	if what == askLinkedProduce {
		q.Link = partitions.Link{Stream: partitions.StreamID{Number: r.u64()}, Number: r.u64(), After: r.u64()}
		q.AnySequence = r.bool()
		if q.Link.Stream.Number == 0 || q.Link.Number == 0 {
			return q, r.malformed("produce")
		}
	}
	if what == askRestore {
		if q.Restore.Next = id.Offset(r.u64()); q.Restore.Next <= 0 {
			return q, r.malformed("produce")
		}
	}
	return q, r.end("produce")
}

var fetchKind = requestKind{
	number: askFetch, level: catalog.FirstLevel, parks: true, shortTimeout: true, largeResponse: true,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		req, err := r.fetch(in.now)
		return &fetchRequest{Fetch: req, done: func(resp partitions.FetchAnswer) { in.respond(in.fetched(resp)) }}, err
	},
	encodeRefusal: func(head peerRequest, err error) []byte { return head.fetched(partitions.FetchAnswer{Err: err}) },
}

func (q *fetchRequest) what() byte           { return askFetch }
func (q *fetchRequest) size() int            { return 8 + 4 + 4 + 1 }
func (q *fetchRequest) until() time.Duration { return q.Until }

// fetchAnswerBytes is how many bytes of batches an answer to another broker may hold; one batch always fits.
const fetchAnswerBytes = 4 << 20

func (q *fetchRequest) appendTo(b []byte, now time.Duration) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(q.Offset))
	b = binary.LittleEndian.AppendUint32(b, uint32(min(max(q.MaxBytes, 0), fetchAnswerBytes)))
	wait := (max(q.Until-now, 0) + time.Millisecond - 1) / time.Millisecond
	return appendIsolation(binary.LittleEndian.AppendUint32(b, uint32(min(wait, math.MaxUint32))), q.Isolation)
}

// fetch reads a fetch. Clocks of brokers differ: what travels is how long to wait.
func (r *frameReader) fetch(now time.Duration) (partitions.Fetch, error) {
	q := partitions.Fetch{Offset: id.Offset(r.u64()), MaxBytes: int(r.u32()), Until: now + time.Duration(r.u32())*time.Millisecond}
	q.Isolation = r.optionalIsolation()
	if q.MaxBytes > fetchAnswerBytes {
		return q, fmt.Errorf("fetch size of %d bytes is too large: %w", q.MaxBytes, partitions.ErrMalformed)
	}
	return q, r.end("fetch")
}

var describeKind = requestKind{
	number: askDescribe, level: catalog.FirstLevel, shortTimeout: true, encodeRefusal: peerRequest.undescribed,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(s partitions.Status) { in.respond(in.described(s)) }
		return &describeRequest{partition: in.partition, replica: in.replica, done: done}, r.end("describe")
	},
}

func (q *describeRequest) size() int            { return 8 }
func (q *describeRequest) until() time.Duration { return 0 }

func (q *describeRequest) what() byte {
	if q.inspect {
		return askInspect
	}
	return askDescribe
}

func (q *describeRequest) appendTo(b []byte, _ time.Duration) []byte {
	if q.inspect {
		return appendNumbers(b, int64(q.replica))
	}
	return b
}

var foldKind = requestKind{
	number: askFold, level: catalog.FirstLevel,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(snapshot []byte, err error) { in.respond(in.folded(snapshot, err)) }
		return &foldRequest{done: done}, r.end("fold")
	},
	encodeRefusal: func(head peerRequest, err error) []byte { return head.folded(nil, err) },
}

func (q *foldRequest) what() byte                                { return askFold }
func (q *foldRequest) size() int                                 { return 0 }
func (q *foldRequest) until() time.Duration                      { return 0 }
func (q *foldRequest) appendTo(b []byte, _ time.Duration) []byte { return b }
