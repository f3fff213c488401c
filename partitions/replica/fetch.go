package replica

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Fetch responds with committed batches, or parks the request until there are some, its deadline
// passes or leadership is lost. Batches that are not in the tail become a Read in the Outbox. The
// response's error is ErrNotLeader, ErrNotReady, ErrThrottled, ErrDamaged or a RangeError.
// ReadCommitted stops at the stable offset, and returns a batch.Hole in place of aborted batches.
// now is monotonic time: see Moment. For Fetch.Follower, see followerReads.
func (r *Reads) Fetch(f partitions.Fetch, now time.Duration) {
	if err := r.admitFetch(f, now); err != nil {
		r.respondFetch(f, nil, err)
		return
	}
	if f.Offset < r.readEnd(f.Isolation) {
		r.read(f)
		return
	}
	if f.Until <= now {
		r.respondFetch(f, nil, nil)
		return
	}
	if len(r.parked) >= r.limits.ParkedFetches {
		r.respondFetch(f, nil, partitions.ErrThrottled)
		return
	}
	r.parked = append(r.parked, f)
}

// admitFetch returns the error of a fetch that the replica can neither serve nor park.
func (r *Reads) admitFetch(f partitions.Fetch, now time.Duration) error {
	var err error
	if f.Follower && *r.role == partitions.RoleFollower {
		err = r.follower.admit(f, now)
	} else if err = r.host.serving(); err == nil && (f.Offset < r.applied.logStart || f.Offset > r.leading.next) {
		err = r.Bounds().OutOfRange(f.Offset)
	}
	if err != nil {
		return err
	}
	return r.unsettled(f.Offset)
}

// unsettled returns an error if the records from an offset on are about to change.
func (r *Reads) unsettled(from id.Offset) error {
	if err := r.compactor.unsettled(from); err != nil {
		return err
	}
	return r.tiering.unsettled(from)
}

// readEnd returns the offset below which a read may return records.
func (r *Reads) readEnd(i partitions.Isolation) id.Offset {
	if i == partitions.ReadUncommitted {
		return r.applied.next
	}
	return r.applied.stable()
}

// read serves a fetch below its readEnd.
func (r *Reads) read(f partitions.Fetch) {
	until := r.readEnd(f.Isolation)
	if batches, ok := r.cachedBatches(f, until); ok {
		r.counts.TailFetches++
		r.respondFetch(f, batches, nil)
		if len(batches) == 0 { // a recorded gap reaches to the end
			r.outbox.Fetched[len(r.outbox.Fetched)-1].Skip = until
		}
		return
	}
	r.counts.Fetches++
	r.outbox.Reads = append(r.outbox.Reads, newRead(f, until, r.aborted, r.fetchAnswer(f, nil, nil)))
}

// cachedBatches reads a fetch's batches from the tail. It fails below the compacted end and the
// tier end, where the tail may hold removed records.
func (r *Reads) cachedBatches(f partitions.Fetch, until id.Offset) (batches [][]byte, ok bool) {
	if f.Offset < r.host.segmentsEnd() {
		return nil, false
	}
	if batches, ok = r.log.tail.batches(f.Offset, until, f.MaxBytes); !ok || f.Isolation == partitions.ReadUncommitted {
		return batches, ok
	}
	batches, err := r.aborted.Filter(nil, batches) // it fails if it needs a file
	return batches, err == nil
}

func (r *Reads) respondFetch(f partitions.Fetch, batches [][]byte, err error) {
	r.counts.Fetches++
	r.outbox.Fetched = append(r.outbox.Fetched, r.fetchAnswer(f, batches, err))
}

func (r *Reads) fetchAnswer(f partitions.Fetch, batches [][]byte, err error) partitions.FetchAnswer {
	a := r.Bounds().FetchAnswer(f.Request, err)
	a.Batches, a.Follower = batches, f.Follower && *r.role != partitions.RoleLeader
	return a
}

// wake serves the parked fetches that the high watermark, the stable offset or the log start has
// passed.
func (r *Reads) wake() {
	r.removeParked(func(f partitions.Fetch) bool {
		switch {
		case f.Offset < r.applied.logStart && !r.ready:
			r.respondFetch(f, nil, r.host.notLeader())
		case f.Offset < r.applied.logStart:
			r.respondFetch(f, nil, r.Bounds().OutOfRange(f.Offset))
		case f.Offset < r.readEnd(f.Isolation):
			r.read(f)
		default:
			return false
		}
		return true
	})
}

// endWaits responds to the parked fetches whose deadline has passed.
func (r *Reads) endWaits(now time.Duration) {
	r.removeParked(func(f partitions.Fetch) bool {
		if f.Until <= now {
			r.respondFetch(f, nil, nil)
			return true
		}
		return false
	})
}

// unpark fails all parked fetches.
func (r *Reads) unpark(err error) {
	r.removeParked(func(f partitions.Fetch) bool { r.respondFetch(f, nil, err); return true })
}

// Cancel drops a parked fetch. It gets no response, unless one is already in an Outbox.
func (r *Reads) Cancel(q partitions.Request) {
	r.removeParked(func(f partitions.Fetch) bool { return f.Request == q })
}

// removeParked removes the parked fetches for which done is true, keeping the order of the rest.
func (r *Reads) removeParked(done func(partitions.Fetch) bool) {
	kept := r.parked[:0]
	for _, f := range r.parked {
		if !done(f) {
			kept = append(kept, f)
		}
	}
	r.parked = kept
}
