package keyindex

import (
	"math"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Op is the kind of a Request. The values are sent between brokers.
type Op uint8

// The operations.
const (
	OpRead     Op = 1 // read records of a key
	OpAppend   Op = 2 // append a batch of one key
	OpDescribe Op = 3 // report the progress of the index
)

// Condition says when an append takes place.
type Condition uint8

// The conditions.
const (
	Always    Condition = 0
	IfVersion Condition = 1 // the key's last record is at Request.Version
	IfNew     Condition = 2 // the key has no record, or its last one is a tombstone
)

const (
	// NoVersion is the version of a key without records. Otherwise a key's version is the offset of its last record.
	NoVersion id.Offset = -1
	// NoEnd as Request.Until reads up to the newest record.
	NoEnd id.Offset = math.MaxInt64
)

// Request is for the leader of the partition in which a key belongs.
type Request struct {
	Op Op
	// Placement is the one by which the sender has chosen the partition.
	Placement batch.Placement
	Key       []byte

	// A read returns up to Limit records from offset From to below Until, in about MaxBytes of memory.
	From, Until     id.Offset
	NewestFirst     bool
	Limit, MaxBytes int32

	// Batch has passed a gateway's checks, has no producer, and all its records have Key.
	Batch   []byte
	If      Condition
	Version id.Offset
	ID      []byte       // the value of IDHeader in the batch's last record, or nil
	Renamed id.Timestamp // as in partitions.Produce

	// AwaitTransactions makes OpDescribe count the offsets from the first open transaction on as missing.
	AwaitTransactions bool
}

// Response is the result of a Request.
type Response struct {
	Err  error
	Term id.Term

	// Version is that of the key: after a successful append, after the earlier append if Duplicate is set, and the
	// present one if Conflict or Current is set.
	Version id.Offset
	// Duplicate and Conflict say why nothing was appended: the key has a record with the ID, or the condition
	// does not hold.
	Duplicate, Conflict bool

	Records []batch.Record
	// Current is set if a read has reached the key's newest record, or found that there is none.
	Current bool
	// More is set if the range may have more records. Resume is then the next request's From, or its Until if the
	// newest come first.
	More   bool
	Resume id.Offset
	// NextBytes is the size of the record that did not fit into MaxBytes, or 0.
	NextBytes int64
	// Whole is set if no trim, gap or compaction can have removed records at or above From.
	Whole bool
	// Dense is set if no batch at or above From has offsets without records. In the copy of a topic, only those show
	// that its source was compacted. Aborted records leave them too.
	Dense bool
	// GapEnd is the end of the log's last gap, or 0.
	GapEnd id.Offset
	// ReadBytes is the size of the batches that were read.
	ReadBytes int64

	// OpDescribe reports the offsets that the index lacks, its size on disk, and how many records have a key that
	// belongs in another partition. That count is a minimum unless Missing is 0.
	Missing, FileBytes, Misplaced int64
}

// Between brokers, both types are their fields in the order below, as package codec writes them. Err is left out.

// Code encodes or decodes the request.
func (q *Request) Code(c *codec.Coder) {
	codec.Uint(c, &q.Op)
	codec.Uint(c, &q.Placement.Partitioner)
	codec.Int(c, &q.Placement.Partitions)
	c.Bytes(&q.Key)
	switch q.Op {
	case OpRead:
		codec.Int(c, &q.From)
		codec.Int(c, &q.Until)
		c.Bool(&q.NewestFirst)
		codec.Int(c, &q.Limit)
		codec.Int(c, &q.MaxBytes)
	case OpAppend:
		c.Bytes(&q.Batch)
		codec.Uint(c, &q.If)
		codec.Int(c, &q.Version)
		c.Bytes(&q.ID)
		codec.Int(c, &q.Renamed)
	case OpDescribe:
		c.Bool(&q.AwaitTransactions)
	}
	if c.Reading() && (q.Op < OpRead || q.Op > OpDescribe || q.If > IfNew || q.Op == OpRead && q.Limit < 1) {
		c.Refuse()
	}
}

// Code encodes or decodes the response.
func (a *Response) Code(c *codec.Coder) {
	codec.Uint(c, &a.Term)
	for _, v := range []*bool{&a.Duplicate, &a.Conflict, &a.Current, &a.More, &a.Whole, &a.Dense} {
		c.Bool(v)
	}
	for _, v := range []*int64{
		(*int64)(&a.Version), (*int64)(&a.Resume), (*int64)(&a.GapEnd), &a.NextBytes, &a.ReadBytes,
		&a.Missing, &a.FileBytes, &a.Misplaced,
	} {
		codec.Int(c, v)
	}
	codec.List(c, &a.Records, func(r *batch.Record) {
		codec.Int(c, &r.Offset)
		codec.Int(c, &r.Timestamp)
		c.Bytes(&r.Key)
		codeNullable(c, &r.Value)
		codec.List(c, &r.Headers, func(h *batch.RecordHeader) {
			codec.Text(c, &h.Key)
			codeNullable(c, &h.Value)
		})
	})
}

// codeNullable codes bytes for which nil differs from empty.
func codeNullable(c *codec.Coder, v *[]byte) {
	present := *v != nil
	if c.Bool(&present); !present {
		return
	}
	if c.Bytes(v); *v == nil {
		*v = []byte{}
	}
}

// Appended returns the response to an append whose batch the leader has proposed, given the outcome.
func (q *Request) Appended(a partitions.ProduceAnswer) Response {
	first, next, _ := batch.Offsets(q.Batch)
	return Response{Err: a.Err, Term: a.Term, Version: a.Base + next - first - 1}
}
