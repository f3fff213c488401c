package keyed

import (
	"cmp"
	"fmt"
	"maps"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// Broker is what the package needs of exchange.Broker.
type Broker interface {
	Catalog() *catalog.State
	Now() partitions.Moment
	Keys(p id.Partition, q keyindex.Request, done func(keyindex.Response))
}

// Describe asks every partition of an indexed topic about its index.
func Describe(b Broker, t *catalog.Topic, done func([]keyindex.Response)) {
	describe(b, t, false, done)
}

func describe(b Broker, t *catalog.Topic, awaitTransactions bool, done func([]keyindex.Response)) {
	var mu sync.Mutex
	all, left := make([]keyindex.Response, len(t.Partitions)), len(t.Partitions)
	q := keyindex.Request{Op: keyindex.OpDescribe, Placement: t.KeyPlacement(), AwaitTransactions: awaitTransactions}
	for i := range all {
		b.Keys(id.Partition{Topic: t.ID, Number: int32(i)}, q, func(resp keyindex.Response) {
			mu.Lock()
			all[i], left = resp, left-1
			last := left == 0
			mu.Unlock()
			if last {
				done(all)
			}
		})
	}
}

const (
	// countFor is how long a count is used.
	countFor = time.Second
	// idleAfter is how long after the last attempt a request waits for the next one, even if the topic was clean.
	idleAfter = 3 * time.Second
	// settleAfter is how long a topic must have been without misplaced keys, to be counted only that often. A
	// leader that has been counted refuses them, so only a new leader whose catalog is behind can add any.
	settleAfter = time.Minute
)

// Placements remembers which topics have misplaced keys. The zero value is ready for concurrent use.
type Placements struct {
	mu     sync.Mutex
	topics map[id.TopicID]*topicCount
}

// topicCount is the count for one value of a topic's setting.
type topicCount struct {
	version

	counted    bool
	misplaced  int64
	at         time.Duration // when the last count began
	cleanSince time.Duration // likewise for the first of the counts that were all 0
	tried      time.Duration // when the last attempt ended
	waiting    []func(int64, error)
}

// version changes whenever a topic may gain misplaced keys.
type version struct {
	changes    uint64
	partitions int
	loading    bool
}

func (c *topicCount) clean() bool { return c.counted && c.misplaced == 0 && !c.loading }

// Count reports how many records of an indexed topic have a key that belongs in another partition. If some partition
// cannot tell, it reports an error, or at least 1. done may run on any goroutine.
func (p *Placements) Count(b Broker, t *catalog.Topic, done func(misplaced int64, err error)) {
	if !t.MayMisplaceKeys() {
		done(0, nil)
		return
	}
	now := b.Now().Elapsed
	p.mu.Lock()
	c := p.find(b, t)
	if n := c.misplaced; c.counted && now-c.at < countFor || c.clean() && c.at-c.cleanSince >= settleAfter && now-c.tried < settleAfter {
		p.mu.Unlock()
		done(n, nil)
		return
	}
	// A recount of a clean topic fails no request, so that an unavailable partition affects only its own keys. It
	// holds them up only after a pause, in which the count may have become very old.
	clean, first := c.clean(), len(c.waiting) == 0
	waits := !clean || now-c.tried >= idleAfter && c.at-c.cleanSince < settleAfter
	if waits {
		c.waiting = append(c.waiting, done)
	} else if first {
		c.waiting = append(c.waiting, func(int64, error) {})
	}
	p.mu.Unlock()
	if first {
		// A transaction from before the setting may still commit misplaced keys.
		describe(b, t, !clean, func(all []keyindex.Response) { p.counted(c, now, b.Now().Elapsed, all) })
	}
	if !waits {
		done(0, nil)
	}
}

// find returns a topic's entry. The caller holds mu.
func (p *Placements) find(b Broker, t *catalog.Topic) *topicCount {
	v := version{t.KeyIndexChanges, len(t.Partitions), t.Restore.Phase == catalog.RestoreLoading}
	if c := p.topics[t.ID]; c != nil && c.version == v {
		return c
	}
	if p.topics == nil {
		p.topics = map[id.TopicID]*topicCount{}
	}
	state := b.Catalog()
	maps.DeleteFunc(p.topics, func(topic id.TopicID, _ *topicCount) bool { return state.Topics.At(topic) == nil })
	p.topics[t.ID] = &topicCount{version: v}
	return p.topics[t.ID]
}

func (p *Placements) counted(c *topicCount, began, ended time.Duration, all []keyindex.Response) {
	misplaced, err := sum(all)
	p.mu.Lock()
	switch c.tried = ended; {
	case err == nil:
		if !c.clean() {
			c.cleanSince = began
		}
		c.counted, c.misplaced, c.at = true, misplaced, began
	case c.clean():
		err = nil
	}
	waiting := c.waiting
	c.waiting = nil
	p.mu.Unlock()
	for _, done := range waiting {
		done(misplaced, err)
	}
}

func sum(all []keyindex.Response) (misplaced int64, err error) {
	for i, resp := range all {
		const unknown = "the topic may have older records in other partitions than their keys belong in, and partition"
		switch misplaced += resp.Misplaced; {
		case resp.Err != nil:
			err = cmp.Or(err, fmt.Errorf("%s %d is unavailable: %w", unknown, i, partitions.ErrNotReady))
		case resp.Missing > 0:
			err = cmp.Or(err, fmt.Errorf("%s %d is still being indexed, or has an open transaction: %w", unknown, i, partitions.ErrNotReady))
		}
	}
	if misplaced > 0 {
		return misplaced, nil
	}
	return 0, err
}
