package kafka

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions/queues"
)

// shareKey names a partition as share group requests do. It need not exist.
type shareKey struct {
	topicID [16]byte
	number  int32
}

func (k shareKey) compare(other shareKey) int {
	return cmp.Or(bytes.Compare(k.topicID[:], other.topicID[:]), cmp.Compare(k.number, other.number))
}

// shareSession is what a broker remembers about a member of a share group: the partitions that it
// fetches, and those in which it may hold locks. The locks themselves are in the partitions' logs.
//
// Epoch 0 opens a session or replaces its partitions, and keeps its locks. Each further request has the
// next epoch. The final epoch closes the session and releases its locks, as does the loss of its connection.
type shareSession struct {
	all    *ShareSessions
	key    shareSessionKey
	holder queues.Holder
	conn   *Session // nil once the session is removed; ShareSessions.mu guards it

	mu     sync.Mutex
	closed bool
	epoch  int32 // of the next request
	// generation increases when the session is reopened or closed. The client no longer awaits the
	// fetches of an earlier generation.
	generation int
	partitions []sharePartition // ascending
	rotation   *exchange.Rotation
	peak       int    // the max number of partitions since rotation was created
	fetches    int    // the number of the latest fetch
	finished   int    // the number of the latest fetch that has ended
	giveUp     func() // ends the wait of the latest fetch; nil if that has ended
}

// sharePartition is a partition of a session.
type sharePartition struct {
	shareKey
	// forgotten partitions are not fetched. They stay in the session as long as its locks may.
	forgotten bool
	// lockedUntil is the monotonic time at which the session's locks expire, or 0 if it has had none.
	lockedUntil time.Duration
}

// shareTurn identifies a request within its session.
type shareTurn struct {
	session    *shareSession
	generation int
	rotation   *exchange.Rotation
	fetch      int // counts from 1; 0 if the request does not fetch
}

// shareChange is what a request changes in its session.
type shareChange struct {
	epoch       int32
	fetches     bool
	add, forget []shareKey
	now         time.Duration
}

// advance checks a request's epoch and applies its change. It returns the partitions to fetch from or,
// for the final epoch, those to release. After an error the session is unchanged.
func (s *shareSession) advance(change shareChange) (turn shareTurn, keys []shareKey, err error) {
	if change.epoch == finalEpoch {
		s.all.remove(s)
		return shareTurn{session: s}, s.close(), nil
	}
	var abandoned func()
	defer func() {
		if abandoned != nil {
			abandoned()
		}
	}()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return turn, nil, errNoShareSession
	case change.epoch != 0 && change.epoch != s.epoch:
		return turn, nil, fmt.Errorf("%w %d, want %d", errShareEpoch, change.epoch, s.epoch)
	}
	if err := s.update(change); err != nil {
		return turn, nil, err
	}
	if change.epoch == 0 {
		s.generation++
		abandoned, s.giveUp = s.giveUp, nil
	}
	s.epoch = change.epoch%math.MaxInt32 + 1
	turn = shareTurn{session: s, generation: s.generation, rotation: s.rotation}
	if change.fetches {
		s.fetches++
		turn.fetch = s.fetches
		keys = s.keys(func(p *sharePartition) bool { return !p.forgotten })
	}
	return turn, keys, nil
}

// update changes the session's partitions.
func (s *shareSession) update(change shareChange) error {
	// Most requests list only partitions that the session fetches already, to acknowledge them.
	if change.epoch != 0 && len(change.forget) == 0 && allowedAll(change.add, func(k *shareKey) bool {
		p := findSharePartition(s.partitions, *k)
		return p != nil && !p.forgotten
	}) {
		return nil
	}
	next := slices.Clone(s.partitions)
	if change.epoch == 0 {
		for i := range next {
			next[i].forgotten = true
		}
		change.forget = nil // as in Kafka
	}
	for _, k := range change.add {
		if p := findSharePartition(next[:len(s.partitions)], k); p != nil {
			p.forgotten = false
		} else {
			next = append(next, sharePartition{shareKey: k})
		}
	}
	slices.SortFunc(next, func(a, b sharePartition) int { return a.compare(b.shareKey) })
	next = slices.Compact(next)
	for _, k := range change.forget {
		if p := findSharePartition(next, k); p != nil {
			p.forgotten = true
		}
	}
	next = slices.DeleteFunc(next, func(p sharePartition) bool { return p.forgotten && p.lockedUntil <= change.now })
	if err := s.all.resize(len(s.partitions), len(next)); err != nil {
		return err
	}
	s.peak = max(s.peak, len(next))
	if s.rotation == nil || len(next) < s.peak/2 {
		s.rotation, s.peak = new(exchange.Rotation), len(next) // it has an entry for each former partition
	}
	s.partitions = slices.Clone(next) // without the spare capacity, which the limit does not count
	return nil
}

func findSharePartition(all []sharePartition, k shareKey) *sharePartition {
	if i, ok := slices.BinarySearchFunc(all, k, sharePartition.compare); ok {
		return &all[i]
	}
	return nil
}

// keys returns the partitions that match. The caller holds mu.
func (s *shareSession) keys(match func(*sharePartition) bool) []shareKey {
	keys := make([]shareKey, 0, len(s.partitions))
	for i := range s.partitions {
		if p := &s.partitions[i]; match(p) {
			keys = append(keys, p.shareKey)
		}
	}
	return keys
}

// close closes a session that has been removed, and returns the partitions in which it may hold locks.
// A fetch that is still in progress gives back what it locks.
func (s *shareSession) close() []shareKey {
	s.mu.Lock()
	locked, giveUp := s.keys(func(p *sharePartition) bool { return p.lockedUntil != 0 }), s.giveUp
	_ = s.all.resize(len(s.partitions), 0) // shrinking cannot fail
	s.closed, s.partitions, s.rotation, s.giveUp = true, nil, nil, nil
	s.generation++
	s.mu.Unlock()
	if giveUp != nil {
		giveUp()
	}
	return locked
}

// waiting registers the function that ends the wait of the request's fetch.
func (t shareTurn) waiting(giveUp func()) {
	s := t.session
	s.mu.Lock()
	current := s.generation == t.generation
	if current && s.fetches == t.fetch && s.finished < t.fetch {
		s.giveUp = giveUp
	}
	s.mu.Unlock()
	if !current {
		giveUp()
	}
}

// finish records in which partitions a request may have taken or renewed locks, which expire at the
// given time. It reports whether the client still awaits the response.
func (t shareTurn) finish(parts []sharePart, lockedUntil time.Duration) (current bool) {
	s := t.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.fetch == s.fetches {
		s.finished, s.giveUp = t.fetch, nil
	}
	for i := range parts {
		if !parts[i].mayHoldLocks() {
			continue
		}
		if p := findSharePartition(s.partitions, parts[i].shareKey); p != nil {
			p.lockedUntil = max(p.lockedUntil, lockedUntil)
		}
	}
	return s.generation == t.generation
}
