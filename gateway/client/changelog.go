package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// changelogState is the state that a changelog maintains. One goroutine calls its methods.
type changelogState interface {
	// beginLoad starts a new state for a partition, which replaces the current one at endLoad. It can
	// be called again before that.
	beginLoad(partition int32)
	apply([]Record)
	endLoad(partition int32)
	// loaded is called once, when all partitions have been loaded for the first time.
	loaded()
}

// changelog reads a topic that may be compacted at any time, and applies its records to a state.
// The rules for one partition are in cursor.
type changelog struct {
	client  *Client
	name    string
	topicID id.TopicID
	action  string // for errors
	state   changelogState
	reader  *reader
	ctx     context.Context
	stop    context.CancelCauseFunc
	grown   chan *topic   // receives the topic when it has more partitions than there are cursors
	loaded  chan struct{} // closed when state.loaded has returned
	// acceptGaps is set before run. Without it, lost records stop the changelog.
	acceptGaps bool

	// Only run uses these.
	cursors  map[int32]*cursor
	complete bool // all partitions have been loaded once

	mu sync.Mutex
	// published holds copies of the cursors, by partition, for await. It is nil until run has made
	// its first round, and is never modified.
	published map[int32]cursor
	changed   chan struct{} // closed when published is replaced
}

// newChangelog returns a changelog for the given partitions, or for all if there are none.
func newChangelog(c *Client, t *topic, partitions []int32, state changelogState) *changelog {
	l := &changelog{
		client: c, name: t.name, topicID: t.id, action: "read topic " + t.name, state: state, reader: newReader(c),
		grown: make(chan *topic), cursors: map[int32]*cursor{}, changed: make(chan struct{}),
		loaded: make(chan struct{}),
	}
	l.ctx, l.stop = context.WithCancelCause(c.closing)
	l.reader.done, l.reader.isolation, l.reader.holes = l.ctx.Done(), protocol.ReadCommitted, true
	l.reader.crossGaps = true
	l.reader.rack = "" // a follower's end offset may be outdated
	l.addCursors(t, t.numbers(partitions))
	return l
}

func (l *changelog) addCursors(t *topic, numbers []int32) {
	for _, n := range numbers {
		if l.cursors[n] == nil {
			l.cursors[n] = &cursor{topic: t, number: n, reload: true}
		}
	}
}

// err returns why the changelog has stopped, or nil.
func (l *changelog) err() error {
	err := context.Cause(l.ctx)
	if err == context.Canceled { // by Client.Close
		return fmt.Errorf("%s: %w", l.action, ErrClosed)
	}
	return err
}

// run reads until the changelog is stopped.
func (l *changelog) run() {
	defer l.reader.forget(l.name, nil)
	for l.ctx.Err() == nil {
		l.startDue()
		fetched, more := l.reader.collect()
		l.take(fetched)
		next := l.publish()
		if len(fetched) > 0 {
			next = time.Now()
		}
		var retry <-chan time.Time
		if !next.IsZero() {
			retry = time.After(time.Until(next))
		}
		select {
		case <-more:
		case <-retry:
		case t := <-l.grown:
			l.addCursors(t, t.numbers(nil))
		case <-l.ctx.Done():
		}
	}
}

// startDue starts reading the partitions that are paused and due.
func (l *changelog) startDue() {
	var due []*cursor
	now := time.Now()
	for _, c := range l.cursors {
		if !c.fetching && !now.Before(c.retry) {
			due = append(due, c)
		}
	}
	l.describeLeaders(due, func(c *cursor, p *protocol.DescribedPartition) {
		if c.reload {
			c.beginLoad(p)
			l.state.beginLoad(c.number)
			l.endLoadIfComplete(c)
		}
		c.fetching = true
		l.reader.readFrom(c.topic, c.number, c.next, p.Term)
	})
}

// describeLeaders calls f with the description of each partition by its current leader. It pauses the
// cursors for which there is none.
func (l *changelog) describeLeaders(cursors []*cursor, f func(*cursor, *protocol.DescribedPartition)) {
	if len(cursors) == 0 {
		return
	}
	numbers := make([]int32, len(cursors))
	for i, c := range cursors {
		numbers[i] = c.number
	}
	resp, err := l.client.describe(l.ctx, protocol.DescribeTopicRequest{Topic: l.name, TopicID: l.topicID}, numbers)
	if err != nil {
		for _, c := range cursors {
			l.fail(c, err)
		}
		return
	}
	for _, c := range cursors {
		i, found := slices.BinarySearchFunc(resp.Partitions, c.number, func(p protocol.DescribedPartition, n int32) int {
			return cmp.Compare(p.Partition, n)
		})
		switch {
		case !found:
			l.fail(c, protocol.NewError(protocol.CodeNotReady, "the broker has stale metadata"))
		case resp.Partitions[i].Offline():
			l.fail(c, protocol.NewError(protocol.CodeNotReady, "%s",
				cmp.Or(resp.Partitions[i].Problem, "the partition has no leader")))
		case c.topic.stale(c.number, resp.Partitions[i].Term):
			l.fail(c, errStaleLeader)
		default:
			f(c, &resp.Partitions[i])
			continue
		}
		l.client.cluster.rotate()
	}
}

// fail stops the changelog after a permanent error, and otherwise pauses the cursor.
func (l *changelog) fail(c *cursor, err error) {
	if isFatal(err) && !errors.Is(err, protocol.CodeOffsetOutOfRange) {
		l.stop(err)
	}
	l.reader.forget(l.name, []int32{c.number})
	c.pause(err)
}

// errTombstoneMissed and errRecordsLost are reasons to load a partition again.
var (
	errTombstoneMissed = errors.New("tombstones were removed before they were read")
	errRecordsLost     = errors.New("records were lost")
)

// take applies what the reader has fetched, unless a tombstone may be missing from it.
func (l *changelog) take(fetched []Fetched) {
	var suspects []*cursor
	held := map[*cursor]*Fetched{}
	for i := range fetched {
		f := &fetched[i]
		c := l.cursors[f.Partition]
		switch s := c.examine(f); {
		case len(f.Gaps) > 0 && !l.acceptGaps:
			l.stop(&GapError{l.name, c.number, f.Gaps[0]})
			return
		case s.lost:
			c.reload = true
			l.fail(c, errRecordsLost)
		case s.suspects != NoOffset:
			suspects, held[c] = append(suspects, c), f
		default:
			l.apply(c, f, s)
		}
	}
	l.describeLeaders(suspects, func(c *cursor, p *protocol.DescribedPartition) {
		if s := c.examine(held[c]); p.Compaction != nil && p.Compaction.Purged > s.suspects {
			l.reloadForTombstones(c)
		} else {
			l.apply(c, held[c], s)
		}
	})
}

// maxReloads limits the consecutive reloads of a partition for missed tombstones during the first
// load. Later there is no limit, because the previous values are served in the meantime.
const maxReloads = 5

// reloadForTombstones loads a partition again, or stops a first load that cannot keep up.
func (l *changelog) reloadForTombstones(c *cursor) {
	c.missed++
	if c.missed > maxReloads && !l.complete {
		l.stop(fmt.Errorf("%s: partition %d: %w; this happened in %d consecutive attempts; "+
			"raise the topic's delete.retention.ms above the time it takes to read the partition",
			l.action, c.number, errTombstoneMissed, c.missed))
	}
	c.reload = true
	l.fail(c, errTombstoneMissed)
}

func (l *changelog) apply(c *cursor, f *Fetched, s cursorStep) {
	l.state.apply(f.Records)
	c.advance(s, f.HighWatermark)
	if n := len(f.Gaps); n > 0 {
		c.lastGap = f.Gaps[n-1]
	}
	l.endLoadIfComplete(c)
	if f.Err != nil {
		c.reload = errors.Is(f.Err, protocol.CodeOffsetOutOfRange)
		l.fail(c, f.Err)
	}
}

func (l *changelog) endLoadIfComplete(c *cursor) {
	if c.loading && c.next >= c.target {
		c.loading, c.missed = false, 0
		l.state.endLoad(c.number)
	}
}

// publish makes copies of the cursors available to await. It returns when the next paused one is
// due, or the zero time.
func (l *changelog) publish() (next time.Time) {
	copies, complete := make(map[int32]cursor, len(l.cursors)), true
	for n, c := range l.cursors {
		copies[n], complete = *c, complete && c.reached(0)
		if !c.fetching && (next.IsZero() || c.retry.Before(next)) {
			next = c.retry
		}
	}
	l.mu.Lock()
	l.published = copies
	close(l.changed)
	l.changed = make(chan struct{})
	l.mu.Unlock()
	if complete && !l.complete {
		l.complete = true
		l.state.loaded()
		close(l.loaded)
	}
	return next
}

// awaitLoad waits for the first load. The time that state.loaded takes does not count as a stall.
func (l *changelog) awaitLoad(ctx context.Context) error {
	if err := l.await(ctx, nil); err != nil {
		return err
	}
	select {
	case <-l.loaded:
		return l.err()
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", l.action, ctx.Err())
	}
}

// sync waits until every record that is committed now has been read, in all partitions of the topic.
func (l *changelog) sync(ctx context.Context) error {
	if err := l.err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	t, err := l.client.topics.learn(ctx, l.name)
	if err == nil && t.id != l.topicID {
		err = wrapError(l.action, recreated(l.name))
	}
	var ends []protocol.ListedOffset
	if err == nil {
		ends, err = l.client.listOffsetsAs(ctx, protocol.ReadCommitted, t, FromEnd(), t.numbers(nil))
	}
	for _, end := range ends {
		if end.Err != nil { // the end of a quarantined replica can be too low
			err = wrapError(l.action, end.Err)
		}
	}
	if topicIsGone(err) {
		l.stop(err)
	}
	if err != nil {
		return cmp.Or(l.err(), err)
	}
	if cursors, _ := l.snapshot(); len(cursors) < len(ends) {
		select {
		case l.grown <- t:
		case <-ctx.Done(): // await reports it
		}
	}
	if err := l.client.awaitStable(ctx, t, ends, l.client.settings.requestTimeout); err != nil {
		return cmp.Or(l.err(), err)
	}
	return l.await(ctx, ends)
}

func (l *changelog) snapshot() (map[int32]cursor, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.published, l.changed
}

// await waits until each partition has reached its offset in ends, which is indexed by partition.
// If ends is nil, it waits for the first load.
func (l *changelog) await(ctx context.Context, ends []protocol.ListedOffset) error {
	timeout := l.client.settings.requestTimeout
	stalled := time.NewTimer(timeout)
	defer stalled.Stop()
	done, progress := map[int32]bool{}, map[int32]uint64{}
	for {
		cursors, changed := l.snapshot()
		var pending *cursor
		for n, c := range cursors {
			end := Offset(0)
			if int(n) < len(ends) {
				end = ends[n].Offset
			}
			// The first load is complete only when all partitions are complete at the same time;
			// see publish.
			done[n] = done[n] && ends != nil || c.reached(end)
			if done[n] {
				continue
			}
			if c.progress > progress[n] {
				progress[n] = c.progress
				stalled.Reset(timeout)
			}
			if pending == nil || c.number < pending.number {
				pending = &c
			}
		}
		if err := l.err(); err != nil || pending == nil && len(cursors) >= max(1, len(ends)) {
			return err
		}
		select {
		case <-changed:
		case <-l.ctx.Done():
		case <-ctx.Done():
			return cmp.Or(l.err(), fmt.Errorf("%s: %w", l.action, ctx.Err()))
		case <-stalled.C:
			return l.stallError(pending, timeout)
		}
	}
}

func (l *changelog) stallError(c *cursor, after time.Duration) error {
	message := fmt.Sprintf("no progress for %v", after)
	if c != nil {
		message = fmt.Sprintf("partition %d made %s", c.number, message)
		if c.problem != nil {
			message += ": " + c.problem.Error()
		}
	}
	return wrapError(l.action, protocol.NewError(protocol.CodeNotReady, "%s", message))
}

// readFrom starts reading a partition that is not being read. Responses from terms before the given
// one are ignored: a former leader may still serve records that were superseded below Settled.
func (r *reader) readFrom(t *topic, number int32, from Offset, term id.Term) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.started {
		r.started = r.client.run(r.run)
	}
	r.add(t, number, from)
	r.partitions[len(r.partitions)-1].term = term
	r.signal()
}
