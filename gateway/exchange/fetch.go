package exchange

import (
	"errors"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// fetchWindow is how many partitions are read concurrently before the fetch waits. Each of them may
// exceed its share by one batch, so the window shrinks if batches may be large: see windowSize.
const fetchWindow = 16

// minRead is the smallest share of a partition in a large response. Each read from disk has a fixed
// cost, so a consumer that lags on many partitions gets a few of them per fetch, in turn.
const minRead = 256 << 10

// maxFetchPasses bounds how often a fetch reads its partitions before it returns. A read of aborted
// batches returns almost no bytes, so MaxBytes alone would not end the fetch.
const maxFetchPasses = 32

// fetchStage is the stage of a fetch. It never goes back.
//
//	reading ──► waiting ──► ending ──► ended
//	   │                      ▲
//	   └──────────────────────┘
type fetchStage uint8

const (
	fetchReading fetchStage = iota // reads the partitions; none of them waits for records
	fetchWaiting                   // waits for records, until there are enough
	fetchEnding                    // has stopped waiting; some responses are outstanding
	fetchEnded                     // has called its completion
)

// Fetch is one fetch in progress. It first reads the partitions without waiting, a window of them
// at a time. Those that are left share what remains of MaxBytes. If at least an eighth of it remains
// in the end, partitions that have more are read again. Partitions that are known to have nothing
// are not asked at all: they rest (see FetchSet).
//
// If the result has less than MinBytes, and no partition failed or has more, the fetch waits. A
// resting partition is read when it wakes, and each of the others is asked to wait for records. The
// wait ends with the first response that makes it enough, with an error, or when the time is up.
//
// Broker.Fetch is never called under the set's lock, because it may complete before it returns.
type Fetch struct {
	FetchRequest
	set     *FetchSet // FetchRequest.Set, or one of the parking's
	parking *Parking
	done    func(*Fetch, error)

	rotation int            // index of the part that is served first, modulo their number
	serial   bool           // partitions are read one at a time
	reduced  bool           // MaxBytes was lowered, because memory is short
	catalog  *catalog.State // as it was when the fetch began

	// set.mu guards the rest, and Parts.
	stage         fetchStage
	queue         []int // parts to read in this pass, in order
	passes        int   // that were begun after the first
	total         int   // bytes of batches so far
	responseBytes int   // estimated size of the next response with batches; 0 if unknown
	rejection     error
	large         largeRead
	outstanding   int    // reads that have not completed
	launching     bool   // a goroutine is in advance; completions leave the next step to it
	final         bool   // no further read is started
	stopTimer     func() // set if a timer ends the wait; without one, every part is asked to wait

	fillUntil time.Duration // monotonic time after which no tiered part is read again; 0 until mayFill sets it
}

// FetchRequest describes what a fetch reads.
type FetchRequest struct {
	// Set holds the partitions of a consumer whose requests do not list them all. Parts then holds
	// only parts with an error, and the fetch appends a part for each entry that is due. If the set's
	// previous fetch still waits, it ends. With a nil Set, Parts lists all partitions.
	Set      *FetchSet
	Parts    []FetchPart
	MinBytes int
	MaxBytes int
	// Isolation selects the records. ReadCommitted returns a batch.Hole in place of aborted batches.
	Isolation partitions.Isolation
	// Inflates is set if the caller decompresses the records. The reservation then stays for a large one.
	Inflates bool
	// Follower lets this broker's followers serve the partitions.
	Follower bool
	// Divert, if set, is called before a partition is read or waited for, and its error ends that
	// part. inRange is set if this broker serves the partition and has the offset. Divert runs
	// under the set's lock.
	Divert func(p id.Partition, inRange bool) error
	// Sparse is for Kafka clients, which accept a jump between batches but need a record or a marker
	// to advance. No part then has a batch without records: see FetchPart.replaceHoles.
	Sparse bool
	// StrictParts makes Cut apply each part's MostBytes too, as Kafka does. Without it, a part may
	// exceed MostBytes by one batch.
	StrictParts bool
	// Until is the monotonic time at which the wait ends. If it is 0, the fetch does not wait.
	Until time.Duration
	// First is the part to serve first. Each connection passes its count of fetches, so that
	// partitions take turns and none starves behind those that fill the responses. A Set keeps its
	// own order.
	First int
	// Hold accounts for the batches. It starts with Reserved bytes for them. While the fetch waits,
	// and afterwards, it holds only what was read. If the responses of other fetches hold much
	// memory, the fetch lowers MaxBytes.
	Hold     *Hold
	Reserved int
}

// Start begins a fetch. It calls done once, possibly before it returns. The error is a *LimitError
// if a limit prevented any result. Otherwise the parts hold their final results.
func Start(broker Broker, parking *Parking, r FetchRequest, done func(*Fetch, error)) {
	f := &Fetch{FetchRequest: r, set: r.Set, parking: parking, done: done}
	if f.set == nil {
		f.set, f.rotation = parking.takeSet(broker, r.Parts), r.First
	}
	for i := range f.Parts {
		p := &f.Parts[i]
		p.Next, p.LogStart, p.HighWatermark = p.Offset, NotTold, NotTold
	}
	f.admit()
	f.set.mu.Lock()
	f.attach()
	f.resumeLarge()
	f.reserveLarge()
	for n := 0; n < len(f.Parts) && f.rejection == nil; n++ {
		f.consider(f.Turn(n))
	}
	f.set.unlock()
	f.advance()
}

// admit fits the fetch into the memory that is left for records. If there is none, the fetch ends
// without a read.
func (f *Fetch) admit() {
	maxBytes, reserved := f.Hold.admitRecords(f.MaxBytes, f.Reserved)
	if reserved == 0 && f.Reserved > 0 {
		f.stage, f.final, f.rejection = fetchEnding, true, ErrBytesInAll
	}
	f.reduced = maxBytes < f.MaxBytes
	f.MinBytes, f.MaxBytes, f.Reserved = min(f.MinBytes, maxBytes), maxBytes, reserved
}

// Turn returns the index of the part that is served n-th.
func (f *Fetch) Turn(n int) int { return (n + f.rotation) % len(f.Parts) }

// hasMore reports whether the partition has readable batches beyond those that were read.
func (f *Fetch) hasMore(p *FetchPart) bool {
	return p.Err == nil && !p.dry && p.Next < f.Isolation.End(p.HighWatermark, p.Withheld)
}

// partRead is one call of Broker.Fetch. It is prepared under the lock and made without it.
type partRead struct {
	part    int
	number  int // FetchPart.calls
	p       id.Partition
	request partitions.Fetch
}

// advance makes the calls that are due, until further progress needs a completion. Only one
// goroutine makes calls at a time, and it also handles the completions that arrive meanwhile.
func (f *Fetch) advance() {
	s := f.set
	s.mu.Lock()
	for !f.launching && f.stage != fetchEnded {
		reads := f.due()
		if len(reads) == 0 {
			if f.outstanding == 0 && (f.stage != fetchWaiting || f.stopTimer == nil) {
				f.stage = fetchEnded
				f.detach()
				s.unlock()
				f.end()
				return
			}
			break
		}
		f.launching = true
		s.unlock()
		for _, a := range reads {
			f.launch(a)
		}
		s.mu.Lock()
		f.launching = false
	}
	s.unlock()
}

// end calls the completion. No goroutine uses the fetch after that.
func (f *Fetch) end() {
	if f.stopTimer != nil {
		f.stopTimer()
	}
	f.parking.unpark(f)
	if f.Set == nil {
		f.parking.keepSet(f.set)
	}
	if !f.large.inflates {
		f.releaseUnused()
		f.endLarge()
	}
	if f.Sparse {
		for i := range f.Parts {
			f.total += f.Parts[i].replaceHoles(f.Isolation)
		}
	}
	f.rememberLarge()
	if f.total > 0 {
		f.rejection = nil // the client's next fetch will meet the limit
	}
	f.done(f, f.rejection)
}

// releaseUnused returns the part of the reservation that was not needed, because a slow client keeps
// the rest for long. If aborted batches were replaced by holes, their memory may still be leased, so
// the whole reservation stays.
func (f *Fetch) releaseUnused() {
	if f.Reserved <= f.total {
		return
	}
	for i := 0; i < len(f.Parts) && len(f.Hold.leases) > 0; i++ {
		if slices.ContainsFunc(f.Parts[i].Batches, isHole) {
			return
		}
	}
	f.Hold.GiveBack(f.Reserved - f.total)
	f.Reserved = f.total
}

func (f *Fetch) launch(a partRead) {
	s := f.set
	giveUp := s.broker.Fetch(a.p, a.request, func(resp partitions.FetchAnswer) { f.onResponse(a.part, resp) })
	if a.request.Until == 0 {
		return
	}
	s.mu.Lock()
	defer s.unlock()
	switch p := &f.Parts[a.part]; {
	case p.calls != a.number || !p.pending: // it has completed
	case f.stage >= fetchEnding:
		s.deferred = append(s.deferred, giveUp)
	default:
		p.giveUp = giveUp
	}
}

// due returns the next calls. If it returns none and none is outstanding, the fetch ends, unless it
// waits for its timer.
func (f *Fetch) due() []partRead {
	switch {
	case f.stage == fetchReading && f.outstanding == 0:
		if len(f.queue) == 0 {
			f.nextPass()
		}
		if reads := f.window(); len(reads) > 0 || f.Until == 0 || f.enough() {
			return reads
		}
		return f.beginWait()
	case f.stage == fetchWaiting:
		f.considerDue()
		return f.window()
	case f.stage == fetchEnding && f.outstanding == 0 && !f.final:
		f.final, f.queue = true, nil
		if f.total == 0 && f.rejection == nil && !f.enough() {
			f.queueUnconfirmed()
		}
		return f.window()
	}
	return nil
}

// nextPass queues the partitions that have more, if enough of MaxBytes is left for another pass.
func (f *Fetch) nextPass() {
	f.passes++
	if f.passes >= maxFetchPasses || f.MaxBytes-f.total < max(f.MaxBytes/8, 1) {
		return
	}
	for n := range f.Parts {
		i := f.Turn(n)
		if p := &f.Parts[i]; p.calls > 0 && f.hasMore(p) && f.belowPartLimit(p) && f.mayFill(p) {
			p.pending = true
			f.queue = append(f.queue, i)
		}
	}
}

// belowPartLimit reports whether a part's limit makes another read worthwhile. With StrictParts, Cut would
// drop a batch that does not fit, and the next batch is probably as large as the last.
func (f *Fetch) belowPartLimit(p *FetchPart) bool {
	if n := len(p.Batches); f.StrictParts && n > 0 {
		return p.bytes+len(p.Batches[n-1]) <= p.MostBytes
	}
	return p.bytes < p.MostBytes
}

// window takes parts from the queue and gives each a share of the bytes that are left.
func (f *Fetch) window() []partRead {
	free := f.MaxBytes - f.total
	if f.full() || len(f.queue) == 0 {
		f.queue = nil // the response is full; the client's next fetch reads the rest
		return nil
	}
	share := max(free/len(f.queue), 1)
	n := len(f.queue)
	if f.stage == fetchReading {
		n = min(f.windowSize(), max(free/max(f.responseBytes, 1), 1))
		if f.MaxBytes >= 4*minRead {
			share = max(share, min(free, minRead))
		}
	}
	reads := make([]partRead, 0, n)
	for _, i := range f.queue[:n] {
		p := &f.Parts[i]
		p.calls++
		request := partitions.Fetch{Offset: p.Next, MaxBytes: min(share, max(p.MostBytes-p.bytes, 1)), Isolation: f.Isolation}
		request.Follower, request.CachedOnly = f.Follower, f.cachedOnly(p)
		if f.stage == fetchWaiting {
			request.Until = f.Until
		}
		reads = append(reads, partRead{part: i, number: p.calls, p: p.Partition, request: request})
	}
	f.queue = f.queue[n:]
	f.outstanding += n
	return reads
}

// full reports whether reading further partitions is pointless, because Cut would drop their batches.
func (f *Fetch) full() bool {
	free := f.MaxBytes - f.total
	return f.total > 0 && (free <= 0 || f.total >= f.MinBytes && free < min(f.responseBytes, f.MaxBytes/8))
}

// enough reports whether the fetch must not wait: it has MinBytes, a partition failed, one has more
// than fits, or a marker will move the client past a gap.
func (f *Fetch) enough() bool {
	if f.total >= f.MinBytes {
		return true
	}
	for i := range f.Parts {
		if p := &f.Parts[i]; p.failed() || f.hasMore(p) || f.Sparse && p.skipped {
			return true
		}
	}
	return false
}

// beginWait asks the partitions that cannot rest to wait for records. Meanwhile the fetch holds
// only the memory of what it has read, because many fetches may be waiting. If the connection has
// closed, the fetch does not wait. Nor does it if too many others do: it then fails unless it has
// read something.
func (f *Fetch) beginWait() []partRead {
	if err := f.parking.park(f); err != nil {
		f.Until = 0 // look once more without waiting
		if limit := (*LimitError)(nil); errors.As(err, &limit) && f.total == 0 {
			f.rejection = err
			return nil
		}
	}
	f.Hold.GiveBack(f.Reserved - f.total)
	f.Reserved = f.total
	f.endLarge()
	f.stage = fetchWaiting
	if s := f.set; f.Until != 0 && !s.closed {
		s.waiting.Store(true)
		f.stopTimer = s.broker.Timer(max(f.Until-s.broker.Now().Elapsed, 0), f.timeUp)
	}
	for n := range f.Parts {
		if i := f.Turn(n); !f.Parts[i].resting || f.Until == 0 {
			f.consider(i)
		}
	}
	f.considerDue()
	return f.window()
}

// timeUp ends the wait. Until is on the broker's monotonic clock, which the timer may run ahead of.
func (f *Fetch) timeUp() {
	s := f.set
	s.mu.Lock()
	if f.stage == fetchWaiting {
		if left := f.Until - s.broker.Now().Elapsed; left > 0 {
			f.stopTimer = s.broker.Timer(max(left, time.Millisecond), f.timeUp)
		} else {
			f.endWaits()
		}
	}
	s.unlock()
	f.advance()
}

// onResponse handles a partition's response.
func (f *Fetch) onResponse(part int, a partitions.FetchAnswer) {
	f.set.mu.Lock()
	f.outstanding--
	p := &f.Parts[part]
	p.pending, p.giveUp = false, nil
	if p.Entry != nil {
		p.Entry.noteResponse(&a, max(p.Next, a.Skip))
		if f.set.fetch != f {
			p.Entry.wake() // a later fetch may rest on the poll that this response has stopped
		}
	}
	f.parking.shared.large.note(p.Partition, a.Batches)
	f.noteCold(p, &a)
	f.noteNotCopied(p, &a)
	if !f.reserveFor(a) {
		a.Batches = nil // the client's next fetch reads them
		f.endWaits()
	}
	if a.Lease != nil && a.Batches != nil {
		f.Hold.leases = append(f.Hold.leases, a.Lease)
	} else if a.Lease != nil {
		a.Lease.Release() // large batches that many consumers read in vain would outrun the garbage collector
	}
	if added := p.take(a); added > 0 {
		f.total += added
		f.responseBytes = max(added, f.responseBytes/2)
	}
	if f.stage == fetchWaiting {
		if p.dry && !p.cold || f.enough() {
			f.endWaits()
		} else {
			f.consider(part)
		}
	}
	f.set.unlock()
	f.advance()
}

// reserveFor reserves the bytes by which a response exceeds the reservation, and reports whether
// its batches may be kept. That happens after a wait, or if several partitions each returned more
// than their share. A reduced fetch does not keep a response of which Cut would drop everything.
func (f *Fetch) reserveFor(a partitions.FetchAnswer) bool {
	if f.reduced && f.total > 0 && len(a.Batches) > 0 && f.total+len(a.Batches[0]) > f.MaxBytes {
		return false
	}
	more := f.total - f.Reserved + bytesOf(a.Batches)
	if more <= 0 || f.Hold.Try(more) {
		f.Reserved += max(more, 0)
		return true
	}
	if f.total == 0 {
		f.rejection = ErrBytesInAll
	}
	return false
}

// giveUp ends the fetch's wait.
func (f *Fetch) giveUp() {
	f.set.mu.Lock()
	f.endWaits()
	f.set.unlock()
	f.advance()
}

// endWaits moves on to fetchEnding, and makes the waiting partitions respond now.
func (f *Fetch) endWaits() {
	f.stage = max(f.stage, fetchEnding)
	for i := 0; i < len(f.Parts) && f.outstanding > 0; i++ {
		if p := &f.Parts[i]; p.giveUp != nil {
			f.set.deferred = append(f.set.deferred, p.giveUp)
			p.giveUp = nil
		}
	}
}
