package transactions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// At its limit of transactional ids, the coordinator evicts idle ids to admit new ones. The leader
// chooses them and writes an evict command for each, so all replicas remove the same ids. It takes
// them in this order, and within each class the longest idle first:
//
//  1. Ids that never began a transaction, and are idle for startupTime.
//  2. Ids that are idle for evictableAfter, and for longer than their transaction timeout.
//  3. The other ids that never began a transaction. Their producers may be about to begin one. If
//     they came first, producers that start together would evict each other.
//
// An id with an open transaction or unwritten markers is never evicted.

const (
	// evictableAfter is longer than MaxTimeout, so a producer can still learn its last outcome.
	evictableAfter = 2 * time.Hour
	// startupTime is how long a new producer may need to begin its first transaction.
	startupTime = 15 * time.Minute
	// newestGrace is how long the newest hundredth of Limits.IDs is not evicted at all.
	newestGrace = 10 * time.Second
	// searchPause follows a search that found too few ids, because each search reads all of them.
	searchPause = time.Second
)

// evictions is the leader's state of eviction.
type evictions struct {
	// ids and bytes count the evict commands in flight, and the length of their ids.
	ids, bytes int
	// nextSearch is the monotonic time before which no search starts.
	nextSearch time.Duration
}

// ensureCapacity returns nil if a new id fits, possibly after evictions that precede its Init in the log.
func (c *Coordinator) ensureCapacity(transactionalID string) error {
	e := &c.evictions
	excess := func() (ids, bytes int) {
		return len(c.machine.records) - e.ids + 1 - c.limits.IDs,
			c.machine.idBytes - e.bytes + len(transactionalID) - maxTotalIDBytes
	}
	ids, bytes := excess()
	if (ids > 0 || bytes > 0) && c.catalog != nil && e.ids == 0 && c.now.Elapsed >= e.nextSearch {
		c.evict(ids, bytes)
		ids, bytes = excess()
	}
	if ids <= 0 && bytes <= 0 {
		return nil
	}
	return fmt.Errorf("the coordinator has reached its limit of %d transactional ids or %d MiB of ids, and none "+
		"can be removed yet; retry, reuse ids, or lower %s: %w",
		c.limits.IDs, maxTotalIDBytes>>20, catalog.TransactionalIDExpiration, partitions.ErrThrottled)
}

// evict proposes to remove the given excess, and a further hundredth of each limit that is
// exceeded, so that one search serves many new ids.
func (c *Coordinator) evict(ids, bytes int) {
	if ids > 0 {
		ids += c.limits.IDs / 100
	}
	if bytes > 0 {
		bytes += maxTotalIDBytes / 100
	}
	e := &c.evictions
	for _, r := range c.evictable() {
		if e.ids >= ids && e.bytes >= bytes {
			break
		}
		e.ids, e.bytes = e.ids+1, e.bytes+len(r.id)
		c.log.gather(&evict{r.id, r.updated}, nil)
	}
	if e.ids < ids || e.bytes < bytes {
		e.nextSearch = c.now.Elapsed + searchPause
	}
}

// concluded is called when an evict command was applied or has failed.
func (e *evictions) concluded(k *evict, failed bool, now time.Duration) {
	e.ids, e.bytes = e.ids-1, e.bytes-len(k.id)
	if failed {
		e.nextSearch = now + searchPause
	}
}

// evictable returns the ids that may be evicted, in the order of eviction.
func (c *Coordinator) evictable() []*record {
	idleFor := func(r *record) time.Duration {
		if c.timeouts.clockSuspect {
			return 0
		}
		return millis(c.now.Time - r.updated)
	}
	var unused, old, starting []*record
	for _, r := range c.machine.records { // any order: sorted below
		switch began := r.last.cause != 0; {
		case !r.idle():
		case !began && idleFor(r) >= startupTime:
			unused = append(unused, r)
		case !began:
			starting = append(starting, r)
		case idleFor(r) > evictableAfter && !r.awaitsProducer(idleFor(r)):
			old = append(old, r)
		}
	}
	for _, class := range [...][]*record{unused, old, starting} {
		slices.SortFunc(class, func(a, b *record) int {
			// No two records have the same producer, and a later one has a higher producer id.
			return cmp.Or(cmp.Compare(a.updated, b.updated), cmp.Compare(a.current.Producer, b.current.Producer))
		})
	}
	for range min(len(starting), c.limits.IDs/100) {
		if last := len(starting) - 1; idleFor(starting[last]) < newestGrace {
			starting = starting[:last]
		}
	}
	return slices.Concat(unused, old, starting)
}

// awaitsProducer reports whether an id with a timeout above MaxTimeout is still needed. A job that is
// down for that long repeats its last commit when it resumes. The margin is that of evictableAfter.
func (r *record) awaitsProducer(idleFor time.Duration) bool {
	extra := millis(r.timeoutMillis) - MaxTimeout
	return extra > 0 && idleFor <= evictableAfter+extra
}

// evict removes an idle transactional id before it expires, unless it was used after the given
// time.
type evict struct {
	id      string
	updated id.Timestamp
}

func (*evict) kind() kind { return kindEvict }

func (k *evict) code(c *codec.Coder) { (*expire)(k).code(c) }

func (k *evict) apply(f *StateMachine, _ id.Offset) Answer {
	if r := f.removeIdle(k.id, k.updated); r != nil && !temporary(k.id) {
		f.evicted = max(f.evicted, r.current.Producer)
	}
	return &Ended{}
}

// checkNotEvicted returns an error for an Init that would revive an unknown id for a producer that
// may have been fenced before the id was evicted. A fenced producer never has a higher producer id
// than its successor. Temporary ids have no successors.
func (f *StateMachine) checkNotEvicted(q *Init) error {
	if q.Writer.Producer < FirstProducer || q.Writer.Producer > f.evicted || temporary(q.ID) {
		return nil
	}
	return fmt.Errorf("transactional id %q was removed while it was idle, and another producer may have taken it "+
		"over; start a new producer: %w", q.ID, partitions.ErrFencedProducer)
}

func temporary(transactionalID string) bool {
	return strings.HasPrefix(transactionalID, TemporaryPrefix)
}
