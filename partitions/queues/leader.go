package queues

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"troupe/partitions/id"
)

// Host is the leading replica, as a Leader uses it.
type Host interface {
	// Propose appends a queue entry, and does not keep the payload. After an error nothing was appended.
	// The host calls Leader.Committed once for each entry, in order, or else Leader.Resign.
	Propose(payload []byte, at id.Timestamp) error
	// Cached returns batches as a fetch would, if they are in memory.
	Cached(from, until id.Offset, maxBytes int, readCommitted bool) (batches [][]byte, ok bool)
}

// Bounds are the committed bounds of the log.
type Bounds struct {
	LogStart, Stable, HighWatermark id.Offset
	// Compacted is the offset below which compaction has rewritten the batches.
	Compacted id.Offset

	// Transactional is set if the partition has ever had a transaction. The rest applies only then.
	Transactional    bool
	OpenTransactions bool
	// CommittedEnd is the end of the last committed record, which may lie above Stable.
	CommittedEnd id.Offset
}

// View is the partition and its clocks at the time of a call.
type View struct {
	Bounds
	Time id.Timestamp  // entry time
	Now  time.Duration // monotonic
	Gaps *id.Gaps      // the partition's current gaps; may be nil

	Ahead   id.Timestamp // how far Time is ahead of the leader's clock
	Redated id.Timestamp // the time of the partition's last EntryRedate, or 0
	Doubted bool         // the leader's clock may be wrong

	// The rest concerns scheduled queues.

	// Unconfirmed is set if Time-Ahead is neither agreed nor continued from a time that a majority has shown.
	Unconfirmed bool
	// Jumped is set while Time-Ahead lags the wall clock, whose jump ahead is not trusted yet.
	Jumped bool
	// Mirror is set while the queues only follow those of another cluster.
	Mirror bool
	// Rewritten changes when compaction removes records. The records below Tiered are in the object store.
	Rewritten, Tiered id.Offset
	// LogBytes is the size of the records in both tiers. It is set only if a queue has zones.
	LogBytes int64
	// CacheBytes is how much memory the queues may use for their next records, or 0 for their own limit.
	CacheBytes int
}

// count returns how many offsets from start to below end are outside gaps.
func (v *View) count(start, end id.Offset) int64 {
	var gaps id.Gaps
	if v.Gaps != nil {
		gaps = *v.Gaps
	}
	return gaps.Count(start, end)
}

// Reply is the Answer to the request with a number.
type Reply struct {
	Request uint64
	Answer
}

// Output is the work that a Leader leaves for its host.
type Output struct {
	Replies     []Reply
	Reads       []*Read        // each is followed by ReadDone
	DeadLetters []*DeadLetters // each is followed by DeadLettersDone
}

// Never is the time of a timer that is not set.
const Never time.Duration = math.MaxInt64

// Leader serves the queues of a partition during one term. Its methods only collect work. Serve
// does it, and must follow them before the host takes the Output.
type Leader struct {
	host   Host
	lookup Lookup
	term   id.Term
	view   View
	// doubted is set while the inherited timers have their full duration, because of View.Doubted.
	doubted bool

	queues []*queue // in ascending order of their IDs
	// dropped is Table.Dropped, including the uncommitted updates.
	dropped []ID
	// proposed and committed count the updates of this term.
	proposed, committed uint64
	// committing has the calls whose response is ready, but depends on an uncommitted update. They
	// are in ascending order of call.after.
	committing []*call

	due    bool          // Serve has something to do
	wakeAt time.Duration // when Serve has something to do at the latest
	// As of the last Serve, releaseAt is the earliest schedule.releaseAt, and caches counts the queues that
	// have upcoming records or are loading some.
	releaseAt time.Duration
	caches    int
	buffer    []byte // for encoding updates
	output    Output
	paced     pacedReads
}

// call is a pending request.
type call struct {
	Request
	number  uint64
	arrived time.Duration
	resp    Answer
	// after is how many updates must be committed before the response is sent, and acksAfter how many
	// before Answer.Acked holds.
	after, acksAfter uint64
	// wrote is set if one of the updates is the call's own.
	wrote bool
}

// NewLeader returns the leader of a term. The table must reflect all entries of earlier terms.
func NewLeader(host Host, lookup Lookup, term id.Term, table Table, view View) *Leader {
	l := &Leader{host: host, lookup: lookup, term: term, view: view, dropped: slices.Clone(table.Dropped), due: true}
	l.doubted, l.releaseAt = view.Doubted, Never
	for _, s := range table.States {
		l.queues = append(l.queues, l.inherit(s))
	}
	return l
}

func (l *Leader) find(q ID) (int, bool) {
	return slices.BinarySearchFunc(l.queues, q, func(a *queue, b ID) int { return cmp.Compare(a.Queue, b) })
}

// Handle takes a request for a queue that the catalog lists with the given settings.
func (l *Leader) Handle(number uint64, req Request, config *Config, view View) {
	l.view, l.due = view, true
	c := &call{Request: req, number: number, arrived: view.Now}
	if err := req.validate(); err != nil {
		l.fail(c, err)
		return
	}
	i, started := l.find(req.Queue)
	if !started {
		l.handleUnstarted(c, config, i)
		return
	}
	q := l.queues[i]
	q.configure(config)
	if err := q.handle(c); err != nil {
		l.fail(c, err)
	}
}

// handleUnstarted handles a request for a queue that has no state, and would have index i.
func (l *Leader) handleUnstarted(c *call, config *Config, i int) {
	if slices.Contains(l.dropped, c.Queue) { // the catalog is stale
		l.fail(c, ErrUnknown)
		return
	}
	q := newQueue(l, State{Queue: c.Queue})
	q.configure(config)
	switch c.Op {
	case OpStart, OpReset:
		if err := q.reset(c); err != nil {
			l.fail(c, err)
			return
		}
		l.queues = slices.Insert(l.queues, i, q)
	case OpDescribe:
		c.resp.Status = &Status{Queue: c.Queue, LogStart: l.view.LogStart, HighWatermark: l.view.HighWatermark}
	default:
		if c.Op != OpReleaseAll || len(c.Acks) > 0 {
			c.resp.Err = ErrNotStarted
		}
	}
	l.respondCommitted(c)
}

// propose appends an update to the log.
func (l *Leader) propose(u *Update) error {
	l.buffer = u.AppendTo(l.buffer[:0])
	err := l.host.Propose(l.buffer, l.view.Time)
	if cap(l.buffer) > 4<<10 {
		l.buffer = nil
	}
	if err == nil {
		l.proposed++
	}
	return err
}

func (l *Leader) fail(c *call, err error) {
	c.resp.Err = err
	l.respond(c)
}

// respondCommitted sends a response once all updates proposed so far are committed.
func (l *Leader) respondCommitted(c *call) {
	c.after = l.proposed
	l.respond(c)
}

// respond sends a response as soon as the updates up to c.after are committed.
func (l *Leader) respond(c *call) {
	if c.after > l.committed {
		i := sort.Search(len(l.committing), func(i int) bool { return l.committing[i].after > c.after })
		l.committing = slices.Insert(l.committing, i, c)
		return
	}
	l.reply(c)
}

func (l *Leader) reply(c *call) {
	c.resp.Term = l.term
	l.output.Replies = append(l.output.Replies, Reply{c.number, c.resp})
}

// Committed reports that the oldest uncommitted update is committed.
func (l *Leader) Committed() {
	l.committed++
	for len(l.committing) > 0 && l.committing[0].after <= l.committed {
		l.reply(l.committing[0])
		l.committing[0], l.committing = nil, l.committing[1:]
	}
	for _, q := range l.queues {
		q.sendDeadLetters()
	}
}

// EndWait ends a request's wait for records, with an empty response. It ignores other requests.
func (l *Leader) EndWait(number uint64) {
	for _, q := range l.queues {
		q.endWaits(nil, func(c *call) bool { return c.number == number })
	}
	l.due = true
}

// Resign fails all requests: with unknown if one of their updates may still commit, and otherwise
// with notDone. Only Output may be called afterwards.
func (l *Leader) Resign(notDone, unknown error) {
	calls := l.committing
	for _, q := range l.queues {
		calls = append(calls, q.waiting...)
	}
	for _, c := range calls {
		a := Answer{Err: notDone}
		if c.wrote && c.after > l.committed {
			a.Err = unknown
		}
		if c.resp.Acked && c.acksAfter <= l.committed {
			a.Acked, a.AckErrs, a.LockDuration = true, c.resp.AckErrs, c.resp.LockDuration
		}
		c.resp = a
		l.reply(c)
	}
	l.committing, l.queues = nil, nil
	l.output.Reads, l.output.DeadLetters, l.paced = nil, nil, pacedReads{}
}

// Tick makes Serve due if a timer has run out.
func (l *Leader) Tick(now time.Duration) { l.due = l.due || now >= l.wakeAt }

// WakeAt returns the time of the earliest timer as of the last Serve, or Never.
func (l *Leader) WakeAt() time.Duration { return l.wakeAt }

// Schedule returns when a scheduled record falls due for a waiting request, as of the last Serve, or
// Never. WakeAt covers that, but the host should meet it more precisely than with its ticks. cached
// reports whether a queue uses memory of View.CacheBytes.
func (l *Leader) Schedule() (releaseAt time.Duration, cached bool) { return l.releaseAt, l.caches > 0 }

// Due reports whether Serve has something to do in a log with the given bounds.
func (l *Leader) Due(b Bounds) bool { return l.due || len(l.queues) > 0 && b != l.view.Bounds }

// Serve ends locks, delays and waits whose time is over, and delivers records. It also applies
// changed settings, drops deleted queues and frees unused memory, so the host should call it about
// once a second even if it is not due.
func (l *Leader) Serve(view View) {
	l.view, l.due, l.wakeAt, l.releaseAt = view, false, Never, Never
	if l.doubted && !view.Doubted {
		l.doubted = false
		for _, q := range l.queues {
			q.resumeTimers()
		}
	}
	for i := 0; i < len(l.queues); i++ {
		q := l.queues[i]
		switch config, deleted := l.lookup(q.Queue); {
		case config != nil:
			q.configure(config)
			l.wakeAt = min(l.wakeAt, q.serve())
		case !deleted: // the catalog lags, or the topic is deleted
			q.schedule = nil
		default:
			q.endWaits(ErrUnknown, func(*call) bool { return true })
			if l.propose(&Update{Queue: q.Queue, Drop: true}) == nil {
				l.queues = slices.Delete(l.queues, i, i+1)
				l.dropped = appendDropped(l.dropped, q.Queue)
				i--
			}
		}
	}
	l.boundCaches()
}

// boundCaches counts the queues that have upcoming records. While those exceed View.CacheBytes, it takes from each
// queue what it has beyond its share.
func (l *Leader) boundCaches() {
	excess := -cmp.Or(l.view.CacheBytes, math.MaxInt)
	l.caches = 0
	for _, q := range l.queues {
		if s := q.schedule; s != nil && (s.bytes > 0 || s.local.loading != nil || s.tiered.loading != nil) {
			l.caches, excess = l.caches+1, excess+s.bytes
		}
	}
	for _, q := range l.queues {
		switch s := q.schedule; {
		case s == nil:
		case excess > 0 && s.room() < 0:
			before := s.bytes
			s.shrink(max(s.limit(), before-excess))
			excess -= before - s.bytes
		case excess <= -minLoadBytes:
			s.shrunk = false
		}
	}
}

// Output returns the work since the last call.
func (l *Leader) Output() Output {
	out := l.output
	l.output = Output{}
	return out
}

// Waiting returns the number of requests that wait for records of a queue.
func (l *Leader) Waiting(q ID) int {
	if i, ok := l.find(q); ok {
		return len(l.queues[i].waiting)
	}
	return 0
}

// Statuses describes all queues as of the last Serve. They may reflect uncommitted updates.
func (l *Leader) Statuses() []Status {
	all := make([]Status, len(l.queues))
	for i, q := range l.queues {
		all[i] = *q.status(false)
	}
	return all
}

// CachedBytes returns how much memory DropCache frees.
func (l *Leader) CachedBytes() (n int) {
	for _, q := range l.queues {
		n += q.window.bytes
		if s := q.schedule; s != nil {
			n += s.released.bytes
		}
	}
	return n
}

// DropCache frees the batches that were read ahead.
func (l *Leader) DropCache() {
	for _, q := range l.queues {
		q.window = window{}
		if q.schedule != nil {
			q.schedule.released = window{}
		}
	}
}

// full reports whether the state of all queues has reached MaxStateBytes.
func (l *Leader) full() bool { return l.size() >= MaxStateBytes }

func (l *Leader) size() (bytes int) {
	for _, q := range l.queues {
		bytes += q.size()
	}
	return bytes
}
