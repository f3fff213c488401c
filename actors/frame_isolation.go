package actors

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// Reads between brokers end with these optional fields:
//
//	isolation   1 u8, only for ReadUncommitted. A request without it reads committed.
//	withheld    unstable u64 | unreadable u64, only if they are not both 0

func appendIsolation(b []byte, i partitions.Isolation) []byte {
	if i == partitions.ReadUncommitted {
		return append(b, 1)
	}
	return b
}

func (r *frameReader) optionalIsolation() partitions.Isolation {
	if len(r.rest) == 0 {
		return partitions.ReadCommitted
	}
	r.short = r.u8() != 1 || r.short
	return partitions.ReadUncommitted
}

const withheldBytes = 2 * 8

func appendWithheld(b []byte, w partitions.Withheld) []byte {
	if w == (partitions.Withheld{}) {
		return b
	}
	return appendNumbers(b, int64(w.Unstable), int64(w.Unreadable))
}

func (r *frameReader) optionalWithheld() (w partitions.Withheld) {
	if len(r.rest) > 0 {
		w = r.withheld()
		r.short = r.short || w == partitions.Withheld{}
	}
	return w
}

func (r *frameReader) withheld() partitions.Withheld {
	w := partitions.Withheld{Unstable: id.Offset(r.u64()), Unreadable: id.Offset(r.u64())}
	r.short = r.short || w.Unstable < 0 || w.Unreadable < w.Unstable
	return w
}

// hasTransactions reports whether a status needs the fields of appendTransactionStatus.
func hasTransactions(s *partitions.Status) bool {
	return s.Withheld != partitions.Withheld{} || s.OpenTransactions != 0
}

// appendTransactionStatus appends the part of a status that follows compaction:
//
//	unstable | unreadable | open | producer | number | first | started | epoch | id: length u32, bytes
//
// The numbers are u64. Those from producer on describe the oldest open transaction.
func appendTransactionStatus(b []byte, s *partitions.Status) []byte {
	o := &s.OldestTransaction
	b = appendNumbers(b, int64(s.Withheld.Unstable), int64(s.Withheld.Unreadable), int64(s.OpenTransactions),
		int64(o.Producer), int64(o.Number), int64(o.First), int64(o.Started), int64(o.Epoch))
	return appendBytes(b, o.ID)
}

func (r *frameReader) transactionStatus(s *partitions.Status) {
	s.Withheld, s.OpenTransactions = r.withheld(), int(r.u64())
	s.OldestTransaction = partitions.OpenTransaction{
		Producer: id.Producer(r.u64()), Number: partitions.TransactionNumber(r.u64()), First: id.Offset(r.u64()),
		Started: id.Timestamp(r.u64()),
	}
	epoch := int64(r.u64())
	s.OldestTransaction.Epoch, s.OldestTransaction.ID = int16(epoch), string(r.bytes())
	r.short = r.short || epoch != int64(int16(epoch)) || !hasTransactions(s) && len(r.rest) == 0
}
