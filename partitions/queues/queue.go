package queues

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/partitions/id"
)

// queue is a Leader's view of one queue.
type queue struct {
	// State includes the uncommitted updates, and records that were admitted since the last one.
	State
	leader *Leader
	config *Config // nil until the broker's catalog lists the queue
	// delayedUnder has the back-off of the delayed records. It follows config in applyBackoff.
	delayedUnder *Config

	firstLock Lock // the lowest number of a lock in this term

	// expiry is at most the earliest deadline in Ranges.
	expiry time.Duration

	waiting []*call // for records, in order of arrival
	// promised records are set aside for woken OpAwait requests, until promiseEnd.
	promised   int
	promiseEnd time.Duration
	used       time.Duration // when a request last waited for records
	// withholding is set from withheldAt, when records first waited for a MinBytes, until the next delivery.
	withholding bool
	withheldAt  time.Duration

	// member is the first member that locked records in this term. shared is set once another one has.
	member uint64
	shared bool

	suspects suspects

	window  window
	reading *Read     // at most one runs at a time
	keys    *keyIndex // only with Config.KeyOrder
	ahead   lookahead
	letters deadLetterWriter
	// generation is DeadLetters.Generation.
	generation uint64

	schedule     *schedule // nil unless the queue is scheduled or has zones
	proposedNext id.Offset // Next as of the last update
}

func newQueue(l *Leader, s State) *queue {
	return &queue{State: s, leader: l, firstLock: l.firstLock(s.LastLock), expiry: Never, proposedNext: s.Next}
}

// idleTime is how long a queue without requests keeps its window and key index.
const idleTime = 10 * time.Second

// configure applies settings, and drops what was derived from other ones.
func (q *queue) configure(c *Config) {
	old := q.config
	if old != nil && (old.KeyOrder != c.KeyOrder || old.ReadCommitted != c.ReadCommitted || old.Scheduled != c.Scheduled) {
		q.window, q.keys, q.ahead, q.schedule = window{}, nil, lookahead{}, nil
	}
	q.config, q.delayedUnder = c, cmp.Or(q.delayedUnder, c)
	if !c.Scheduled && len(q.Zones) == 0 {
		q.schedule = nil
	} else if q.schedule == nil {
		q.schedule = newSchedule(q)
	}
}

func (r *Request) validate() error {
	switch {
	case r.Op < OpAcquire || r.Op > OpDiscardKept:
		return fmt.Errorf("unknown operation %d: %w", r.Op, ErrInvalid)
	case r.Op > OpReleaseAll && len(r.Acks) > 0:
		return fmt.Errorf("operation %d takes no acknowledgements: %w", r.Op, ErrInvalid)
	case r.Op == OpReleaseAll && r.Holder.Member == 0:
		return fmt.Errorf("a request to release all locks must name a group member: %w", ErrInvalid)
	case r.Offset < End:
		return fmt.Errorf("offset %d is negative: %w", r.Offset, ErrInvalid)
	}
	return cmp.Or(checkSpans(r.Spans), checkSpans(r.Kept), checkDelays(r.Delays), CheckZones(r.Zones, math.MaxInt64))
}

func checkSpans(spans []Span) error {
	var previous Span
	for _, s := range spans {
		if s.First < previous.Next || s.Next <= s.First {
			return fmt.Errorf("offset ranges must be non-empty and in ascending order: %w", ErrInvalid)
		}
		previous = s
	}
	return nil
}

// handle responds to a call or makes it wait, unless it returns an error.
func (q *queue) handle(c *call) (err error) {
	c.resp.LockDuration = q.config.LockDuration
	if err := q.applyBackoff(); err != nil {
		return err
	}
	if err := q.acknowledge(c); err != nil {
		return err
	}
	switch c.Op {
	case OpAcquire, OpAwait:
		return q.wait(c)
	case OpAcknowledge:
		c.resp.Ready = q.ready()
	case OpReleaseAll:
		err = q.releaseAll(c, func(h Holder) bool { return c.Holder.Session == 0 || h.Session == c.Holder.Session })
	case OpDescribe, OpStart:
		_ = q.trim() // if that fails, the status is merely older
		q.lookAhead()
		c.resp.Status = q.status(c.Detail)
	case OpReset:
		err = q.reset(c)
	case OpRedrive:
		err = q.redrive(c)
	case OpListKept:
		q.listKept(c)
	case OpDiscardKept:
		err = q.discardKept(c)
	}
	if err == nil {
		q.leader.respondCommitted(c)
	}
	return err
}

// update returns an update that changes nothing yet.
func (q *queue) update() Update { return Update{Queue: q.Queue, Next: q.Next} }

// set adds a range to the update. It must lie above the others.
func (u *Update) set(r Range) { u.Ranges = appendRange(u.Ranges, r) }

// commit proposes an update and applies it to the leader's copy. c may be nil.
func (q *queue) commit(u *Update, c *call) error {
	if u.Zones == nil && q.config.Scheduled {
		u.Zones = new(ZoneUpdate)
	}
	if u.Zones != nil {
		u.Zones.From = q.proposedNext
	}
	if err := q.leader.propose(u); err != nil {
		return err
	}
	q.proposedNext = u.Next
	if c != nil {
		c.after, c.wrote = q.leader.proposed, true
	}
	if q.keys != nil {
		q.keys.apply(&q.State, u)
	} else {
		q.apply(u)
	}
	for i := range u.Ranges {
		if r := &u.Ranges[i]; r.Phase == Locked || r.Phase == Delayed {
			q.expiry = min(q.expiry, r.deadline)
		}
	}
	if q.records[Locked]+q.records[Delayed] == 0 {
		q.expiry = Never
	}
	return nil
}

// commitRanges is commit, unless the update has no ranges.
func (q *queue) commitRanges(u *Update, c *call) error {
	if len(u.Ranges)+len(u.Kept) == 0 {
		return nil
	}
	return q.commit(u, c)
}

// serve does what is due, and returns when to call it again at the latest.
func (q *queue) serve() time.Duration {
	now := q.leader.view.Now
	err := q.applyBackoff()
	if err == nil {
		err = q.expire()
	}
	if err == nil {
		err = q.trim()
	}
	if err == nil {
		err = q.writeDeadLetters()
	}
	if err != nil { // Raft takes no proposals at the moment
		q.endWaits(err, func(*call) bool { return true })
		return now
	}
	wakeAt := q.serveWaiting()
	if s := q.schedule; s != nil {
		wakeAt = min(wakeAt, s.serve())
		q.leader.releaseAt = min(q.leader.releaseAt, s.releaseAt)
	}
	if now-q.used >= idleTime {
		q.window = (window{})
		if q.records[Locked] == 0 {
			q.keys = nil
		}
	}
	q.window.evict(q.start(), q.Next)
	q.lookAhead()
	return min(wakeAt, q.expiry, q.letters.wakeAt(now))
}

// endWaits responds to the waiting calls that match, without records. err may be nil.
func (q *queue) endWaits(err error, match func(*call) bool) {
	q.waiting = slices.DeleteFunc(q.waiting, func(c *call) bool {
		if !match(c) {
			return false
		}
		q.leader.fail(c, err)
		return true
	})
}
