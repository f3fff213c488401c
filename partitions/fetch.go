package partitions

import (
	"time"

	"troupe/partitions/id"
)

// Fetch answers with committed batches, or parks the request until there are some, its time is over, or leadership is
// lost. What the tail does not hold goes out as a Read. Errors in the answer: ErrNotLeader, ErrNotReady, ErrThrottled,
// ErrDamaged, or a RangeError. ReadCommitted stops at the stable offset, and returns a batch.Hole in
// place of aborted batches. now is the monotonic clock's: see Moment.
func (r *Replica) Fetch(f Fetch, now time.Duration) {
	if err := r.serving(); err != nil {
		r.answerFetch(f, nil, err)
		return
	}
	if f.Offset < r.applied.logStart || f.Offset > r.leading.next {
		r.answerFetch(f, nil, r.Bounds().OutOfRange(f.Offset))
		return
	}
	if err := r.compactor.unsettled(f.Offset); err != nil {
		r.answerFetch(f, nil, err)
		return
	}
	if f.Offset < r.readEnd(f.Isolation) {
		r.read(f)
		return
	}
	if f.Until <= now {
		r.answerFetch(f, nil, nil)
		return
	}
	if len(r.parked) >= r.limits.ParkedFetches {
		r.answerFetch(f, nil, ErrThrottled)
		return
	}
	r.parked = append(r.parked, f)
}

// readEnd returns the offset below which a read may return records.
func (r *Replica) readEnd(i Isolation) id.Offset {
	if i == ReadUncommitted {
		return r.applied.next
	}
	return r.applied.stable()
}

// read answers a fetch below its readEnd.
func (r *Replica) read(f Fetch) {
	until := r.readEnd(f.Isolation)
	if batches, ok := r.cachedBatches(f, until); ok {
		r.counts.TailFetches++
		r.answerFetch(f, batches, nil)
		if len(batches) == 0 { // a recorded gap reaches to the end
			r.outbox.Fetched[len(r.outbox.Fetched)-1].Skip = until
		}
		return
	}
	r.counts.Fetches++
	r.outbox.Reads = append(r.outbox.Reads, newRead(f, until, &r.aborted, r.fetchAnswer(f, nil, nil)))
}

// cachedBatches answers a fetch from the tail. Below the compacted end, the tail may hold records that were removed.
func (r *Replica) cachedBatches(f Fetch, until id.Offset) (batches [][]byte, ok bool) {
	if f.Offset < r.compactor.manifest.Through {
		return nil, false
	}
	if batches, ok = r.log.tail.batches(f.Offset, until, f.MaxBytes); !ok || f.Isolation == ReadUncommitted {
		return batches, ok
	}
	batches, err := r.aborted.filter(nil, batches) // it fails if it needs a file
	return batches, err == nil
}

func (r *Replica) answerFetch(f Fetch, batches [][]byte, err error) {
	r.counts.Fetches++
	r.outbox.Fetched = append(r.outbox.Fetched, r.fetchAnswer(f, batches, err))
}

func (r *Replica) fetchAnswer(f Fetch, batches [][]byte, err error) FetchAnswer {
	a := r.Bounds().FetchAnswer(f.Request, err)
	a.Batches = batches
	return a
}

// wake answers the parked fetches that the high watermark, the stable offset or the log start has passed.
func (r *Replica) wake() {
	r.sift(func(f Fetch) bool {
		switch {
		case f.Offset < r.applied.logStart:
			r.answerFetch(f, nil, r.Bounds().OutOfRange(f.Offset))
		case f.Offset < r.readEnd(f.Isolation):
			r.read(f)
		default:
			return false
		}
		return true
	})
}

// endWaits answers the parked fetches whose time is over.
func (r *Replica) endWaits(now time.Duration) {
	r.sift(func(f Fetch) bool {
		if f.Until <= now {
			r.answerFetch(f, nil, nil)
			return true
		}
		return false
	})
}

// unpark answers every parked fetch with an error.
func (r *Replica) unpark(err error) {
	r.sift(func(f Fetch) bool { r.answerFetch(f, nil, err); return true })
}

// Cancel forgets a parked fetch. No answer follows, unless one is in an Outbox already.
func (r *Replica) Cancel(q Request) {
	r.sift(func(f Fetch) bool { return f.Request == q })
}

// sift removes the parked fetches for which done is true, keeping the order of the rest.
func (r *Replica) sift(done func(Fetch) bool) {
	kept := r.parked[:0]
	for _, f := range r.parked {
		if !done(f) {
			kept = append(kept, f)
		}
	}
	r.parked = kept
}
