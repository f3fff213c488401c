package actors

import (
	"sync"
	"sync/atomic"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// maxReadAhead limits one range.
	maxReadAhead = 8 << 20
	// minReadAheadCost is the least that a range is charged, because its buffers may also hold queue entries.
	minReadAheadCost = 1 << 20
	// maxNextReads limits the consumers' positions that a broker remembers.
	maxNextReads = 4096
	// nextReadTicks is how long a position and its range are kept. A consumer that fetches less often
	// gains little from reading ahead, and so causes none.
	nextReadTicks = 1000 / partitions.TickMillis
)

// readAhead predicts the fetches of consumers that are catching up. A consumer waits for each
// response, and the broker would be idle while it processes one. So once a response is sent, the
// next range is read and verified, if that response itself continued an earlier one.
//
// A range never goes stale. It is committed, and ends below the limit of an earlier read from the
// same open log. The replica checks the later fetch as any other, so a follower or a trimmed offset
// never gets here. Only compaction changes committed batches, and nextRead.serve checks for that.
//
// The zero value is ready to use, from any goroutine.
type readAhead struct {
	mu    sync.Mutex
	next  map[readPosition]*nextRead
	bytes int // the cost of those in next that have begun; at most Limits.ReadAheadBytes
	ticks int
}

// readPosition is where a consumer is expected to continue.
type readPosition struct {
	instance  *atomic.Bool // jobs.canceled, which identifies one opening of one log
	offset    id.Offset
	isolation partitions.Isolation
}

// nextRead is a predicted read.
type nextRead struct {
	shared    *shared
	position  readPosition
	log       partitions.Log
	requested int  // MaxBytes of the read before it
	expires   int  // in readAhead.ticks
	begun     bool // changes under readAhead.mu, and only while it is in readAhead.next

	once sync.Once
	read replica.Read // once writes its Answer, which has no batches after a failure
	done atomic.Bool  // set when read no longer changes
}

func (n *nextRead) cost() int { return max(n.read.MaxBytes, minReadAheadCost) }

// take removes and returns the read that was predicted at a position, or nil.
func (a *readAhead) take(at readPosition) *nextRead {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := a.next[at]
	if n != nil {
		a.remove(n)
	}
	return n
}

// remove forgets a read. The caller holds a.mu.
func (a *readAhead) remove(n *nextRead) {
	delete(a.next, n.position)
	if n.begun {
		a.bytes -= n.cost()
	}
}

// add remembers a read, unless there are too many or another consumer is at its position.
func (a *readAhead) add(n *nextRead) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.next) >= maxNextReads || a.next[n.position] != nil {
		return
	}
	if a.next == nil {
		a.next = map[readPosition]*nextRead{}
	}
	n.expires, a.next[n.position] = a.ticks+nextReadTicks, n
}

// begin reports whether a read is still expected and within the limit. If so, the caller runs it.
func (a *readAhead) begin(n *nextRead, limit int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.next[n.position] != n || n.begun || a.bytes+n.cost() > limit {
		return false
	}
	n.begun = true
	a.bytes += n.cost()
	return true
}

// tick forgets the reads that no fetch has asked for in time. The collector frees their memory.
func (a *readAhead) tick() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ticks++
	for _, n := range a.next { // any order: each is removed on its own
		if n.expires <= a.ticks {
			a.remove(n)
		}
	}
}

// predictRead notes where the consumer of a successful read at a position will continue. predicted is
// the prediction of that read, or nil. It may replace the Lease of r's answer.
func (s *shared) predictRead(r *replica.Read, at readPosition, log partitions.Log, predicted *nextRead) {
	a := &r.Answer
	if at.instance == nil || a.Lease == nil || a.Err != nil || len(a.Batches) == 0 {
		return
	}
	smallest := s.limits.MinReadAhead
	size := predicted.sizeAfter(r.MaxBytes, smallest)
	_, end, ok := batch.Offsets(a.Batches[len(a.Batches)-1])
	if !ok || end >= r.Until || size < smallest || len(a.Batches[0]) > size || partitions.ManifestOf(log).Through > end {
		return
	}
	at.offset = end
	n := &nextRead{shared: s, position: at, log: log, requested: r.MaxBytes, read: *r}
	n.read.From, n.read.MaxBytes, n.read.Answer = end, min(size, maxReadAhead), partitions.FetchAnswer{}
	s.ahead.add(n)
	if predicted != nil {
		a.Lease = &continuedLease{Lease: a.Lease, next: n}
	}
}

// sizeAfter returns how much to read ahead after the fetch that n predicted, which asked for the
// given size. A response may take several reads, and a range that is too large for the first would be
// wasted. A tiny read only tops up a response. n may be nil.
func (n *nextRead) sizeAfter(requested, smallest int) int {
	switch {
	case n == nil || n.requested < smallest:
		return requested
	case requested < smallest:
		return n.requested
	}
	return min(requested, n.requested)
}

// continuedLease starts the next read when a response has been sent. That read then competes with
// the response neither for a CPU nor for memory.
type continuedLease struct {
	partitions.Lease
	next *nextRead
}

// Release implements partitions.Lease.
func (l *continuedLease) Release() {
	l.Lease.Release()
	if s := l.next.shared; s.ahead.begin(l.next, s.limits.ReadAheadBytes) {
		s.seams.Pool.Run(env.WorkBackground, l.next.finish)
	}
}

// finish runs the read, or waits until another goroutine has. The partition does not wait for it
// before it closes the log, which fails the read. Errors are left for the fetch's own read to find.
func (n *nextRead) finish() {
	n.once.Do(func() {
		s := n.shared
		defer n.done.Store(true)
		defer s.RecoverPanic("read ahead", func(error) { n.read.Answer.Batches = nil })
		if n.position.instance.Load() {
			return
		}
		began := s.elapsed()
		err := n.read.Run(n.log)
		s.meter.Read(s.elapsed() - began)
		if b := n.read.Answer.Batches; err != nil || len(b) > 0 && len(b[0]) > n.read.MaxBytes {
			n.read.Answer = partitions.FetchAnswer{} // an oversized batch would exceed the limit on memory
		}
	})
}

// suits reports whether n has begun, and is within the limits of r. n may be nil.
func (n *nextRead) suits(r *replica.Read) bool {
	return n != nil && n.begun && n.read.MaxBytes <= r.MaxBytes && n.read.Until <= r.Until && r.Answer.Err == nil
}

// serve moves the batches of a finished read that suits r to r's answer, and reports whether it did.
func (n *nextRead) serve(r *replica.Read) bool {
	a := &n.read.Answer
	if len(a.Batches) == 0 || partitions.ManifestOf(n.log).Through > r.From {
		return false
	}
	r.Answer.Batches, r.Answer.Lease = a.Batches, a.Lease
	*a = partitions.FetchAnswer{} // the previous response's Lease may still refer to n
	return true
}
