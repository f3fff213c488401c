package partitions

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// TransactionState is the part of a checkpoint that describes transactions.
//
// Its checkpoint section also holds ProducerState.Ended, for each producer in the checkpoint's
// order. Little endian:
//
//	readable i64
//	producers × ended i64
//	count u32, then count × { Begin | first i64 | started i64 | readable i64 |
//	                          spans u32, then spans × { first i64, next i64 } }
type TransactionState struct {
	// Readable is the end of the last committed record, whether or not it is stable.
	Readable id.Offset
	// Open has the open transactions, oldest first.
	Open []TransactionProgress
}

// Withheld returns the stable offset and the readable end as of the checkpoint.
func (c *Checkpoint) Withheld() Withheld {
	switch t := c.Transactions; {
	case t == nil:
		return Withheld{}
	case len(t.Open) > 0:
		return Withhold(c.LogStart, t.Open[0].Readable, t.Open[0].First, c.NextOffset)
	default:
		return Withhold(c.LogStart, t.Readable, c.NextOffset, c.NextOffset)
	}
}

func cloneProgress(o TransactionProgress) TransactionProgress {
	o.Spans = slices.Clone(o.Spans)
	return o
}

// snapshot copies the table. It returns nil if the partition never had a transaction.
func (t *transactionTable) snapshot() *TransactionState {
	if !t.used {
		return nil
	}
	s := &TransactionState{Readable: t.readable}
	for _, o := range t.open {
		s.Open = append(s.Open, cloneProgress(*o))
	}
	return s
}

func (t *transactionTable) restore(c *Checkpoint) {
	*t = transactionTable{readable: c.NextOffset}
	if s := c.Transactions; s != nil {
		t.used, t.readable = true, s.Readable
		for _, o := range s.Open {
			t.add(new(cloneProgress(o)))
		}
	}
}

func encodeTransactions(c *Checkpoint, dst []byte) []byte {
	if c.Transactions == nil {
		return dst
	}
	le := binary.LittleEndian
	dst = le.AppendUint64(dst, uint64(c.Transactions.Readable))
	for i := range c.Producers {
		dst = le.AppendUint64(dst, uint64(c.Producers[i].Ended))
	}
	dst = le.AppendUint32(dst, uint32(len(c.Transactions.Open)))
	for _, o := range c.Transactions.Open {
		dst = le.AppendUint64(o.AppendTo(dst), uint64(o.First))
		dst = le.AppendUint64(le.AppendUint64(dst, uint64(o.Started)), uint64(o.Readable))
		dst = le.AppendUint32(dst, uint32(len(o.Spans)))
		for _, s := range o.Spans {
			dst = le.AppendUint64(le.AppendUint64(dst, uint64(s.First)), uint64(s.Next))
		}
	}
	return dst
}

// progressBytes is the size of an open transaction without its id and spans.
const progressBytes = 22 + 3*8 + 4

func decodeTransactions(c *Checkpoint, d *fixed.Decoder) {
	t := &TransactionState{Readable: id.Offset(d.U64())}
	for i := range c.Producers {
		c.Producers[i].Ended = TransactionNumber(d.U64())
	}
	for range d.Count(progressBytes) {
		o := TransactionProgress{
			Begin: decodeBegin(d), First: id.Offset(d.U64()), Started: id.Timestamp(d.U64()), Readable: id.Offset(d.U64()),
		}
		for range d.Count(16) {
			o.Spans = append(o.Spans, Span{id.Offset(d.U64()), id.Offset(d.U64())})
		}
		d.Short = d.Short || len(o.Spans) > MaxSpans
		t.Open = append(t.Open, o)
	}
	c.Transactions = t
}
