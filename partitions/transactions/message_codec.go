package transactions

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Requests and responses travel between brokers as a kind and the fields, in the order of the code
// methods below. A response's error travels separately. testdata/formats.txt pins the bytes.
//
//	+------+--------+
//	| kind | fields |
//	| u8   |        |
//	+------+--------+

// kind identifies a request, a response or a command. A number is never reused.
type kind uint8

const (
	kindInit     kind = 1
	kindEnlist   kind = 2
	kindEnd      kind = 3
	kindAbort    kind = 4
	kindDescribe kind = 5
	kindList     kind = 6

	kindInitialized kind = 32
	kindEnlisted    kind = 33
	kindEnded       kind = 34
	kindDescribed   kind = 35
	kindListed      kind = 36

	kindTimeout kind = 64
	kindDone    kind = 65
	kindExpire  kind = 66
	kindEvict   kind = 67
	kindSetBase kind = 68
)

// message is anything with a kind and fields.
type message interface {
	kind() kind
	code(c *codec.Coder)
}

func encode(m message) []byte {
	c := codec.Writer([]byte{byte(m.kind())})
	m.code(c)
	return c.Written()
}

func decode(m message, b []byte) error {
	if len(b) > 0 && kind(b[0]) == m.kind() {
		c := codec.Reader(b[1:])
		m.code(c)
		if c.Whole() {
			return nil
		}
	}
	return fmt.Errorf("transactions: cannot decode a message of kind %d: %w", m.kind(), partitions.ErrMalformed)
}

// EncodeRequest returns the bytes of a request.
func EncodeRequest(q Request) []byte { return encode(q) }

// DecodeRequest reads what EncodeRequest wrote. Its error is partitions.ErrMalformed.
func DecodeRequest(b []byte) (Request, error) {
	for _, q := range []Request{new(Init), new(Enlist), new(End), new(Abort), new(Describe), new(List)} {
		if len(b) > 0 && kind(b[0]) == q.kind() {
			return q, decode(q, b)
		}
	}
	return nil, fmt.Errorf("transactions: missing or unknown request: %w", partitions.ErrMalformed)
}

// EncodeAnswer returns the bytes of a response, without its error.
func EncodeAnswer(a Answer) []byte { return encode(a) }

// DecodeAnswer decodes the response to a request, and sets its error to respErr.
func DecodeAnswer(q Request, b []byte, respErr error) (Answer, error) {
	a := q.Refuse(respErr)
	return a, decode(a, b)
}

func (w *Writer) codeWriter(c *codec.Coder) {
	codec.Int(c, &w.Producer)
	codec.Int(c, &w.Epoch)
}

// At implements Request.
func (q *Init) At() id.Partition { return PartitionOf(q.ID) }

// Refuse implements Request.
func (q *Init) Refuse(err error) Answer { return &Initialized{Outcome{err}, NoWriter} }

func (*Init) kind() kind { return kindInit }

func (q *Init) code(c *codec.Coder) {
	codec.Text(c, &q.ID)
	codec.Int(c, &q.TimeoutMillis)
	q.codeWriter(c)
}

// At implements Request.
func (q *Enlist) At() id.Partition { return PartitionOf(q.ID) }

// Refuse implements Request.
func (q *Enlist) Refuse(err error) Answer { return &Enlisted{Outcome: Outcome{err}} }

func (*Enlist) kind() kind { return kindEnlist }

func (q *Enlist) code(c *codec.Coder) {
	codec.Text(c, &q.ID)
	q.codeWriter(c)
	codec.List(c, &q.Partitions, c.Partition)
	c.Bool(&q.Add)
}

// At implements Request.
func (q *End) At() id.Partition { return PartitionOf(q.ID) }

// Refuse implements Request.
func (q *End) Refuse(err error) Answer { return &Ended{Outcome: Outcome{err}, Writer: NoWriter} }

func (*End) kind() kind { return kindEnd }

func (q *End) code(c *codec.Coder) {
	codec.Text(c, &q.ID)
	q.codeWriter(c)
	c.Bool(&q.Commit)
	c.Bool(&q.Bump)
	codec.Int(c, &q.Stamp)
	c.Bool(&q.AwaitMarkers)
}

// At implements Request.
func (q *Abort) At() id.Partition { return PartitionOf(q.ID) }

// Refuse implements Request.
func (q *Abort) Refuse(err error) Answer { return &Ended{Outcome: Outcome{err}, Writer: NoWriter} }

func (*Abort) kind() kind { return kindAbort }

func (q *Abort) code(c *codec.Coder) {
	codec.Text(c, &q.ID)
	codec.Int(c, &q.Number)
}

// At implements Request.
func (q *Describe) At() id.Partition { return PartitionOf(q.ID) }

// Refuse implements Request.
func (q *Describe) Refuse(err error) Answer { return &Described{Outcome: Outcome{err}} }

func (*Describe) kind() kind { return kindDescribe }

func (q *Describe) code(c *codec.Coder) { codec.Text(c, &q.ID) }

// At implements Request.
func (q *List) At() id.Partition { return id.Partition{Topic: TopicID, Number: q.Number} }

// Refuse implements Request.
func (q *List) Refuse(err error) Answer { return &Listed{Outcome: Outcome{err}} }

func (*List) kind() kind { return kindList }

func (q *List) code(c *codec.Coder) {
	codec.Int(c, &q.Number)
	codec.List(c, &q.States, func(s *State) { codec.Uint(c, s) })
	codec.Text(c, &q.After)
}

func (*Initialized) kind() kind { return kindInitialized }

func (a *Initialized) code(c *codec.Coder) { a.codeWriter(c) }

func (*Enlisted) kind() kind { return kindEnlisted }

func (a *Enlisted) code(c *codec.Coder) { codec.Int(c, &a.Number) }

func (*Ended) kind() kind { return kindEnded }

func (a *Ended) code(c *codec.Coder) {
	a.codeWriter(c)
	codec.Int(c, &a.Number)
}

func (*Described) kind() kind { return kindDescribed }

func (a *Described) code(c *codec.Coder) { a.Transaction.code(c) }

func (*Listed) kind() kind { return kindListed }

func (a *Listed) code(c *codec.Coder) {
	codec.List(c, &a.Transactions, func(t *Transaction) { t.code(c) })
	c.Bool(&a.More)
}

func (t *Transaction) code(c *codec.Coder) {
	codec.Text(c, &t.ID)
	t.codeWriter(c)
	codec.Uint(c, &t.State)
	codec.Int(c, &t.TimeoutMillis)
	codec.Int(c, &t.Number)
	codec.Int(c, &t.Started)
	codec.Int(c, &t.Updated)
	codec.Uint(c, &t.Cause)
	codec.List(c, &t.Partitions, c.Partition)
}
