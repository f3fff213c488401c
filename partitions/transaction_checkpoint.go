package partitions

import (
	"encoding/binary"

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

// AbortedRange locates the records of an aborted transaction: the batches of Producer with
// First ≤ base offset < Last. Last is the offset of the marker. If a gap or a later EntryBegin
// aborted the transaction, Last is the next offset before that entry.
type AbortedRange struct {
	Producer    id.Producer
	First, Last id.Offset
}

// TransactionProgress is the replicated state of an open transaction.
type TransactionProgress struct {
	Begin
	First   id.Offset    // the next offset when it began
	Started id.Timestamp // the entry time when it began
	// Readable is the end of the last record below First that is known to be committed. It is the
	// readable end while this is the oldest open transaction.
	Readable id.Offset
	// Spans cover its batches, in order. A span ends with one of its batches, and a new span starts
	// only if another transaction began in between. So a commit can update Readable of the others.
	Spans []Span
}

// MaxSpans bounds TransactionProgress.Spans. Beyond it, the readable end can be too high, though
// never above the stable offset, until the transactions that began within a span have ended.
const MaxSpans = 32

// Withhold turns offsets into distances. DeleteRecords can move the log start past both.
func Withhold(start, readable, stable, next id.Offset) Withheld {
	return Withheld{Unstable: next - max(start, stable), Unreadable: next - max(start, readable)}
}
