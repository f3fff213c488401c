package exchange

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

const (
	// acquireWindow is how many partitions lock records for one request at the same time.
	acquireWindow = 16
	// StallTime is how long a partition may delay the records of the others.
	StallTime = 250 * time.Millisecond
	// writeTimeout replaces StallTime where giving up loses more: for acknowledgements, whose outcome
	// is then unknown, and for locks if no other partition has records.
	writeTimeout = 2 * time.Second
	// retryInterval is how often a waiting request retries a partition that has failed.
	retryInterval = 250 * time.Millisecond
)

var (
	errAcksStalled = fmt.Errorf("the partition's leader did not respond within %v: %w",
		writeTimeout, partitions.ErrOutcomeUnknown)
	errAcksNotSent = fmt.Errorf("the request was canceled before its acknowledgements reached the leader: %w", partitions.ErrNotReady)
)

// AcquireRequest describes a request for records of one queue.
type AcquireRequest struct {
	Queue  string
	Holder queues.Holder
	// Parts lists each partition once, in the same order in all requests that share a Rotation.
	Parts []QueuePart
	// MaxRecords bounds the records of all parts together, unless WholeBatches rounds the last ones up.
	// With 0, the request only acknowledges. MaxBytes bounds the batches, except for the first part's.
	MaxRecords, MaxBytes int
	WholeBatches         bool
	// MinBytes prolongs the wait until one partition has its equal share of that many bytes. So the
	// request never waits while all of them together have more. See queues.Request.MinBytes.
	MinBytes int
	// Until is the monotonic time at which the wait for the first record ends; 0: no wait.
	Until time.Duration
	// Rotation may be nil for a request that has no successor.
	Rotation *Rotation
	// Parking limits the requests that wait, and its Close ends them and returns their records. Hold
	// and Reserved account for the batches, as in FetchRequest. With a nil Parking or Hold, the
	// respective limit does not apply.
	Parking  *Parking
	Hold     *Hold
	Reserved int
}

// QueuePart is one partition of a request, and its result.
type QueuePart struct {
	Partition id.Partition
	// Queue is looked up if it is 0.
	Queue queues.ID
	// Acks follow the rules of queues.Request. With AckOnly, no records are taken from the partition.
	Acks    []queues.Ack
	AckOnly bool

	// Err is why the partition gave no records. A part that has it from the start is skipped.
	Err error
	// AckErr is set if the Acks were not decided. After partitions.ErrOutcomeUnknown, they may have
	// taken effect. Otherwise AckErrs is nil, or has an error or nil for each Ack.
	AckErr  error
	AckErrs []error
	// The rest is as in queues.Answer.
	Term         id.Term
	Acquired     []queues.Acquired
	Batches      [][]byte
	Lock         queues.Lock
	LockDuration time.Duration
	Suspect      bool

	partState
}

// AckResult returns the error of the i-th Ack, or nil.
func (p *QueuePart) AckResult(i int) error {
	if p.AckErr != nil || i >= len(p.AckErrs) {
		return p.AckErr
	}
	return p.AckErrs[i]
}

// partState is a part's progress. A part has at most one call in flight.
type partState struct {
	ready      int  // estimate of the records that can be locked
	stale      bool // the estimate is old, or there is none
	responded  bool // the partition has responded to a call for records
	unacked    bool // the Acks have no result yet
	started    bool // the start policy was applied
	needsStart bool // the next call applies it
	called     bool
	budget     int // records that the call in flight may lock; 0 once it has stalled
	sent       time.Duration
	giveUp     func() // set while the call waits for records
}

// Acquisition is an AcquireRequest in progress. It proceeds in up to three steps:
//
//  1. Partitions that had records last time, or that get acknowledgements anyway, share the record
//     budget in rotation. Each gets one OpAcquire, which carries its acknowledgements. Other
//     acknowledgements are sent on their own.
//  2. If that locks nothing, every partition gets an OpAwait, which locks nothing either. A request
//     with one partition waits in its OpAcquire instead.
//  3. Partitions that report records get an OpAcquire, while budget is left.
//
// No call begins after the first records have arrived. The request completes when its writes have
// finished, or have stalled; it never waits for an OpAwait then. Records that arrive too late, or
// that exceed the budget because a stalled call's share was given away, are returned.
//
// The broker is never called under mu, because it may complete before it returns.
type Acquisition struct {
	AcquireRequest
	// Refusal is a *LimitError if a limit prevented the wait or any batch. The results of the
	// acknowledgements are valid all the same.
	Refusal error

	queues  *Queues
	done    func(*Acquisition)
	first   int // index of the part that is served first
	sources int // parts that may give records

	// mu guards the rest, and Parts and Refusal until the completion.
	mu             sync.Mutex
	stage          fetchStage
	opening        bool          // the catalog does not have the queue yet
	planned        bool          // step 1 is done
	launching      bool          // a goroutine is in advance; completions leave the next step to it
	idle           []int         // parts without a call that may need one
	failed         []int         // parts that are retried at retryAt
	locking        []int         // parts with an OpAcquire in flight
	acking         int           // calls in flight that carry acknowledgements
	inFlight       int           // all calls
	records, bytes int           // taken so far
	endingAt       time.Duration // when stage became fetchEnding
	overdueAt      time.Duration // when Until was first seen to have passed
	retryAt        time.Duration
	timerAt        time.Duration // 0: no timer
	stopTimer      func()
	deferred       []func() // to call without the lock
}

// Acquire applies acknowledgements and locks records. It opens and starts the queue as needed. It
// calls done once, perhaps before it returns; the parts do not change after that.
func (q *Queues) Acquire(r AcquireRequest, done func(*Acquisition)) *Acquisition {
	a := &Acquisition{AcquireRequest: r, queues: q, done: done}
	if a.Rotation == nil {
		a.Rotation = new(Rotation)
	}
	if a.Hold != nil && a.MaxRecords > 0 {
		a.MaxBytes, a.Reserved = a.Hold.admitRecords(a.MaxBytes, a.Reserved)
	}
	invalid := ValidateQueueName(a.Queue)
	for i := range a.Parts {
		p := &a.Parts[i]
		p.Err = cmp.Or(p.Err, invalid)
		p.AckOnly = p.AckOnly || a.MaxRecords <= 0
		p.unacked = len(p.Acks) > 0
	}
	unknown, toOpen := a.identify()
	if !unknown {
		a.begin(nil)
		return a
	}
	a.opening = true
	if len(toOpen) > 0 {
		q.StartForWorker(a.Queue, toOpen, StallTime, a.begin)
		return a
	}
	q.broker.Refresh(func(err error) { // another broker may just have opened the queue
		if err != nil {
			err = staleCatalog(err)
		}
		a.begin(err)
	})
	return a
}

// Acknowledge is Acquire for a request that takes no records. It waits for all partitions.
func (q *Queues) Acknowledge(name string, holder queues.Holder, parts []QueuePart, done func([]QueuePart)) {
	q.Acquire(AcquireRequest{Queue: name, Holder: holder, Parts: parts}, func(a *Acquisition) { done(a.Parts) })
}

// identify looks up the parts' queue IDs. It reports whether some are unknown, and returns the
// topics among these that records are wanted from.
func (a *Acquisition) identify() (unknown bool, toOpen []id.TopicID) {
	state := a.queues.broker.Catalog()
	for i := range a.Parts {
		p := &a.Parts[i]
		if p.Err != nil || p.Queue != 0 {
			continue
		}
		p.Queue = state.QueueID(a.Queue, p.Partition.Topic)
		unknown = unknown || p.Queue == 0
		if p.Queue == 0 && !p.AckOnly {
			toOpen = append(toOpen, p.Partition.Topic)
		}
	}
	slices.Sort(toOpen)
	return unknown, slices.Compact(toOpen)
}

// begin takes the first step. openErr is why the catalog may still lack the queue.
func (a *Acquisition) begin(openErr error) {
	a.mu.Lock()
	if a.opening {
		a.opening = false
		a.identify()
	}
	a.first = a.Rotation.begin(a.Parts, a.now())
	a.idle = make([]int, 0, len(a.Parts))
	for n := range a.Parts {
		i := a.Turn(n)
		p := &a.Parts[i]
		if p.Err == nil && p.Queue == 0 {
			p.Err = cmp.Or(openErr, errNotRead)
		}
		if p.Err != nil {
			p.failAcks(p.Err)
			continue
		}
		if !p.AckOnly {
			a.sources++
		}
		a.idle = append(a.idle, i)
	}
	a.advance()
}

func (p *QueuePart) failAcks(err error) {
	if p.unacked {
		p.AckErr, p.unacked = err, false
	}
}

// Turn returns the index of the part that is served n-th.
func (a *Acquisition) Turn(n int) int { return (n + a.first) % len(a.Parts) }

// Records returns how many records the completed request holds.
func (a *Acquisition) Records() int { return a.records }

// Bytes returns the size of the batches that the completed request has taken.
func (a *Acquisition) Bytes() int { return a.bytes }

func (a *Acquisition) now() time.Duration { return a.queues.broker.Now().Elapsed }

// GiveUp ends the wait for records. The request completes with what it has. It may be called at any
// time, more than once.
func (a *Acquisition) GiveUp() {
	a.mu.Lock()
	a.stopTaking()
	a.advance()
}

// Return undoes the delivery of a part's records, which then do not count as attempted. Call it after
// the completion for records that will not reach the client.
func (a *Acquisition) Return(p *QueuePart) {
	a.giveBack(p.Partition, p.Queue, p.Lock, p.Acquired)
	a.records -= countAcquired(p.Acquired)
	p.Acquired, p.Batches = nil, nil
}

// ReturnAll is Return for every part.
func (a *Acquisition) ReturnAll() {
	for i := range a.Parts {
		a.Return(&a.Parts[i])
	}
}

// giveBack sends an AckReturn. If that fails, the locks expire.
func (a *Acquisition) giveBack(p id.Partition, queue queues.ID, lock queues.Lock, records []queues.Acquired) {
	if len(records) == 0 {
		return
	}
	r := queues.Request{Op: queues.OpAcknowledge, Queue: queue, Holder: a.Holder, Acks: make([]queues.Ack, len(records))}
	for i, acquired := range records {
		r.Acks[i] = queues.Ack{Span: acquired.Span, Type: queues.AckReturn, Lock: lock}
	}
	a.queues.broker.Queue(p, r, func(queues.Answer) {})
}

func countAcquired(records []queues.Acquired) (n int) {
	for _, r := range records {
		n += r.Len()
	}
	return n
}

// advance makes the calls that are due, until everything else depends on a completion or the timer.
// The caller holds mu, and advance releases it.
func (a *Acquisition) advance() {
	for !a.launching && !a.opening {
		now := a.now()
		calls := a.due(now)
		deferred := a.deferred
		a.deferred = nil
		if len(calls)+len(deferred) == 0 {
			if a.stage != fetchEnded && a.settled(now) {
				a.end(now)
				return
			}
			break
		}
		a.launching = true
		a.mu.Unlock()
		for _, c := range calls {
			a.launch(c)
		}
		for _, f := range deferred {
			f()
		}
		a.mu.Lock()
		a.launching = false
	}
	a.mu.Unlock()
}

// end calls the completion. The caller holds mu, and end releases it.
func (a *Acquisition) end(now time.Duration) {
	a.stopTaking()
	a.stage = fetchEnded
	if a.timerAt != 0 {
		a.stopTimer()
	}
	served := -1
	for n := range a.Parts {
		p := &a.Parts[a.Turn(n)]
		if p.called {
			p.failAcks(errAcksStalled)
		}
		p.failAcks(errAcksNotSent)
		if served < 0 && len(p.Acquired) > 0 {
			served = a.Turn(n)
		}
	}
	stalled, deferred := a.locking, a.deferred
	a.deferred = nil
	a.mu.Unlock()
	for _, i := range stalled {
		a.Rotation.note(a.Parts[i].Partition, 0, now)
	}
	for _, f := range deferred {
		f()
	}
	if served >= 0 {
		a.Rotation.served(served, now)
		a.Refusal = nil // the next request will meet the limit
	}
	if a.Parking != nil && a.Parking.unparkAcquisition(a) {
		a.ReturnAll() // the client has gone
	}
	if a.Hold != nil && a.Reserved > a.bytes {
		a.Hold.GiveBack(a.Reserved - a.bytes) // a slow client keeps the rest for long
		a.Reserved = a.bytes
	}
	a.done(a)
}

// stopTaking ends the waits for records. Calls that have begun still complete.
func (a *Acquisition) stopTaking() {
	if a.stage >= fetchEnding {
		return
	}
	waited := a.stage == fetchWaiting
	a.stage, a.endingAt = fetchEnding, a.now()
	for i := 0; waited && i < len(a.Parts); i++ {
		if p := &a.Parts[i]; p.giveUp != nil {
			a.deferred = append(a.deferred, p.giveUp)
			p.giveUp = nil
		}
	}
}

func (a *Acquisition) launch(c queueCall) {
	p := c.partition
	if c.request.Op == queues.OpStart {
		a.queues.startPartition(a.Queue, p, func(err error) { a.onResponse(&c, &queues.Answer{Err: err}) })
		return
	}
	giveUp := a.queues.broker.Queue(p, c.request, func(resp queues.Answer) { a.onResponse(&c, &resp) })
	if c.request.Until == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case c.completed:
	case a.stage >= fetchEnding:
		a.deferred = append(a.deferred, giveUp)
	default:
		a.Parts[c.part].giveUp = giveUp
	}
}
