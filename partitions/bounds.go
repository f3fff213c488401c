package partitions

import "troupe/partitions/id"

// Bounds are what a replica reports about its log in every response to a read.
type Bounds struct {
	LogStart, HighWatermark id.Offset
	Withheld                Withheld
	Term                    id.Term
}

// FetchAnswer returns a response without batches.
func (b Bounds) FetchAnswer(q Request, err error) FetchAnswer {
	return FetchAnswer{
		Request: q, Err: err, LogStart: b.LogStart, HighWatermark: b.HighWatermark, Withheld: b.Withheld, Term: b.Term,
	}
}

// OffsetAnswer returns a response with an offset that was not found by time.
func (b Bounds) OffsetAnswer(q Request, offset id.Offset, err error) OffsetAnswer {
	return OffsetAnswer{
		Request: q, Err: err, Offset: offset, Time: -1, LogStart: b.LogStart, HighWatermark: b.HighWatermark,
		Withheld: b.Withheld, Term: b.Term,
	}
}

// OutOfRange returns the error for an offset outside the bounds.
func (b Bounds) OutOfRange(offset id.Offset) error {
	return &RangeError{Err: ErrOffsetOutOfRange, Asked: offset, LogStart: b.LogStart, LogEnd: b.HighWatermark}
}

// Observer is a reader that wants to know when a partition's bounds or leader change. Its methods
// may be called on any goroutine, and must not block.
type Observer interface {
	// Changed is called at most once for each registration.
	Changed()
	// Waiting reports whether the reader is waiting for records right now. It must take no lock.
	Waiting() bool
}
