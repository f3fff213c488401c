package bucket

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	// maxPurgeDeletes limits the concurrent deletes of a purge.
	maxPurgeDeletes = 8
	// maxPurgeTurns limits the topics that take turns. Otherwise, with a backlog, none would be done
	// before nearly all are, and each new leader would lose all progress.
	maxPurgeTurns = 4
	// maxPurgedBatch limits the topics in one Purged command.
	maxPurgedBatch = 1000
	// slowPurgeTime is how long a purge waits for a doomed replica before it reports that.
	slowPurgeTime = 5 * time.Minute
)

// purger empties the prefixes of the topics in catalog.State.Purging, while this broker leads the
// catalog. It works in passes, one at a time, and the oldest topics take turns. A pass lists one prefix
// and deletes what it finds. Each partition gets its own pass, so a listing is no larger than a
// leader's, and then the topic's prefix does.
//
// A replica may upload until it learns of the deletion, and a failed upload may take effect late. So
// a topic is done only when its doomed replicas are gone, and two listings after that, TierSweepAfter
// apart, were empty. A purgeRecheck finds what arrives even later.
//
// The bucket is the only record of progress: a new leader starts again. Topic IDs are never reused, so
// the deletes of a deposed leader are harmless.
type purger struct {
	topics []*topicPurge // ascending; empty unless this broker leads the catalog
	last   id.TopicID    // of the latest pass
	busy   bool          // a pass is running

	failures int           // of consecutive passes
	retryAt  time.Duration // monotonic; no pass starts earlier

	scheduled bool // checkPurges will run
	reporting bool // a Purged command is in flight
}

// topicPurge is the progress with one deleted topic.
type topicPurge struct {
	catalog.Purge
	at    tier.Location // of the partition to list next; past the last one, the topic's prefix is listed
	began time.Duration
	// holder is a broker with a doomed replica of the topic, or 0. It never becomes non-zero again.
	holder id.Node

	swept   bool // a pass over the topic's prefix has succeeded
	empties int  // consecutive empty listings of it that began without a holder
	dueAt   time.Duration
	denials int   // consecutive passes with a failed delete
	err     error // of the latest pass

	rechecked bool // a purgeRecheck has its prefix
}

func (t *topicPurge) done() bool { return t.empties >= 2 }

func (t *topicPurge) due(now time.Duration) bool {
	return !t.done() && now >= t.dueAt && (!t.swept || t.holder == 0)
}

// schedulePurges keeps checkPurges running while there is anything to purge. Every broker does that,
// because it may become the catalog's leader.
func (c *Controller) schedulePurges() {
	if p := &c.purger; !p.scheduled && len(c.host.State().Purging) > 0 {
		p.scheduled = true
		c.broker.SendAfter(c.access.limits.RoundsEvery, c.host.Self(), Event{run: c.checkPurges})
	}
}

func (c *Controller) mayPurge() bool { return !c.host.Stopping() && c.host.Leading() }

// checkPurges does the purger's periodic work.
func (c *Controller) checkPurges() {
	p, now := &c.purger, c.broker.Now().Elapsed
	p.scheduled = false
	if c.mayPurge() {
		p.follow(c.host.State(), now)
	} else {
		p.topics = nil
	}
	c.reportPurged()
	c.startPurgePass()
	c.publishPurgeProblem(now)
	if !c.host.Stopping() {
		c.schedulePurges()
	}
}

// search returns the position of a topic in topics.
func (p *purger) search(topic id.TopicID) (at int, found bool) {
	return slices.BinarySearchFunc(p.topics, topic, func(t *topicPurge, topic id.TopicID) int {
		return cmp.Compare(t.Topic, topic)
	})
}

// follow makes topics match the catalog.
func (p *purger) follow(s *catalog.State, now time.Duration) {
	holders := map[id.TopicID]id.Node{}
	for _, d := range s.Doomed {
		holders[d.Partition.Topic] = d.Node
	}
	var topics []*topicPurge
	for _, purge := range s.Purging {
		first := tier.Location{Bucket: s.TierBucket(), Cluster: s.Cluster, Partition: id.Partition{Topic: purge.Topic}}
		t := &topicPurge{Purge: purge, at: first, began: now}
		if at, found := p.search(purge.Topic); found && p.topics[at].at.Bucket == first.Bucket {
			t = p.topics[at]
		}
		t.holder = holders[purge.Topic]
		topics = append(topics, t)
	}
	p.topics = topics
}

// next returns the topic whose turn it is, or nil.
func (p *purger) next(now time.Duration) *topicPurge {
	if p.busy || now < p.retryAt {
		return nil
	}
	var first *topicPurge
	turns := 0
	for _, t := range p.topics {
		if turns == maxPurgeTurns {
			break
		}
		if !t.due(now) {
			continue
		}
		if t.Topic > p.last {
			return t
		}
		if first = cmp.Or(first, t); t.err == nil { // topics that keep failing must not block the others
			turns++
		}
	}
	return first
}

// purgePass is one listing, and the deletion of its objects. Its methods run in the catalog actor.
type purgePass struct {
	c       *Controller
	topic   *topicPurge
	prefix  string
	whole   bool // prefix is the topic's
	settled bool // the topic had no doomed replica when the listing began

	found    int           // objects in the listing
	objects  []tier.Object // not yet being deleted
	deleting int
	err      error
}

func (c *Controller) startPurgePass() {
	p := &c.purger
	t := p.next(c.broker.Now().Elapsed)
	if t == nil || !c.mayPurge() {
		return
	}
	if _, err := c.access.MayChange(); err != nil {
		if !IsPending(err) {
			t.err = err
		}
		return
	}
	if c.access.Deferring() {
		t.err = nil
		return
	}
	p.busy, p.last = true, t.Topic
	pass := &purgePass{c: c, topic: t, prefix: t.at.Prefix(), settled: t.holder == 0}
	if t.at.Partition.Number >= t.Partitions {
		pass.whole, pass.prefix = true, tier.TopicPrefix(t.at.Cluster, t.Topic)
	}
	s, self := c.broker, c.host.Self()
	c.access.store.List(t.at.Bucket, pass.prefix, func(objects []tier.Object, err error) {
		s.Send(self, Event{run: func() { pass.listed(objects, err) }})
	})
}

func (p *purgePass) listed(objects []tier.Object, err error) {
	if p.err = err; err == nil {
		// A store that ignores the prefix must not cause the deletion of other topics' records.
		p.objects = slices.DeleteFunc(objects, func(o tier.Object) bool { return !strings.HasPrefix(o.Key, p.prefix) })
		p.found = len(p.objects)
	}
	p.deleteMore()
}

// deleteMore starts more deletes. It ends the pass once none is running.
func (p *purgePass) deleteMore() {
	s, self := p.c.broker, p.c.host.Self()
	for len(p.objects) > 0 && p.deleting < maxPurgeDeletes && p.err == nil && p.c.mayPurge() &&
		p.c.access.mayDeleteFrom(p.topic.at.Bucket) {
		key := p.objects[0].Key
		p.objects, p.deleting = p.objects[1:], p.deleting+1
		p.c.access.store.Delete(p.topic.at.Bucket, key, func(err error) {
			s.Send(self, Event{run: func() {
				p.deleting, p.err = p.deleting-1, cmp.Or(p.err, err)
				p.deleteMore()
			}})
		})
	}
	if p.deleting == 0 {
		p.end()
	}
}

func (p *purgePass) end() {
	c, t, now := p.c, p.topic, p.c.broker.Now().Elapsed
	c.purger.busy, t.err = false, p.err
	switch {
	case p.err != nil:
		c.purger.failures++
		c.purger.retryAt, t.empties = now+c.access.limits.Backoff(c.purger.failures), 0
		if p.found > 0 { // deletes may be denied for long, and each attempt costs a full listing
			t.denials = min(t.denials+1, 16)
			t.dueAt = now + min(c.access.limits.RestartDelay<<t.denials, MaxDeleteRetry)
		}
	case len(p.objects) == 0: // otherwise the leadership or the grant has ended
		c.purger.failures, t.denials = 0, 0
		p.succeed(now)
	}
	c.startPurgePass()
}

func (p *purgePass) succeed(now time.Duration) {
	t := p.topic
	if !p.whole {
		t.at.Partition.Number++
		return
	}
	t.swept = true
	if p.found > 0 || !p.settled {
		t.empties, t.dueAt = 0, now+p.c.access.limits.RoundsEvery
		return
	}
	t.empties, t.dueAt = t.empties+1, now+p.c.access.limits.TierSweepAfter
}

// reportPurged tells the catalog which topics are done.
func (c *Controller) reportPurged() {
	var done []id.TopicID
	recheck := &purgeRecheck{c: c, bucket: c.host.State().TierBucket()}
	for _, t := range c.purger.topics {
		if t.done() && len(done) < maxPurgedBatch {
			done = append(done, t.Topic)
			if !t.rechecked {
				t.rechecked = true
				recheck.prefixes = append(recheck.prefixes, tier.TopicPrefix(t.at.Cluster, t.Topic))
			}
		}
	}
	if len(recheck.prefixes) > 0 {
		recheck.schedule(c.access.limits.TierSweepAfter)
	}
	if len(done) > 0 && !c.purger.reporting {
		c.purger.reporting = true
		c.host.Propose(catalog.Purged{Topics: done}, func(err error) { c.purgeReported(done, err) })
	}
}

// purgeReported takes the result of a report. After a failure, the next check retries it.
func (c *Controller) purgeReported(topics []id.TopicID, err error) {
	c.purger.reporting = false
	if err == nil {
		c.broker.Logger().Info("the objects of deleted topics were removed from the bucket", "ids", topics)
	}
	c.host.Reconcile()
}

// problem says why the purge is stuck, or returns "".
func (t *topicPurge) problem(now time.Duration) string {
	switch {
	case t.err != nil:
		return fmt.Sprintf("failed and will be retried: %v; `troupe tier abandon` leaves them there", t.err)
	case t.holder != 0 && now-t.began >= slowPurgeTime:
		return fmt.Sprintf("cannot finish until broker %v has deleted its replicas; start that broker, or remove it "+
			"from the cluster", t.holder)
	}
	return ""
}

// publishPurgeProblem publishes the first problem, and logs when there begins to be one.
func (c *Controller) publishPurgeProblem(now time.Duration) {
	for _, t := range c.purger.topics {
		if reason := t.problem(now); reason != "" {
			problem := fmt.Sprintf("tiered storage: the removal of a deleted topic's objects from %s %s",
				t.at.URL(tier.TopicPrefix(t.at.Cluster, t.Topic)), reason)
			if c.access.purgeStall.Swap(&problem) == nil {
				c.broker.Logger().Warn("cannot finish removing the objects of a deleted topic", "id", t.Topic.String(),
					"reason", problem, "topics", len(c.purger.topics))
			}
			return
		}
	}
	c.access.purgeStall.Store(nil)
}

// purgeRecheck lists the prefixes of purged topics again at growing intervals, for about a day, and
// deletes what it finds. An upload that has failed may take effect after its topic's purge has ended,
// and nothing else would ever list that object.
//
// It makes one call at a time, in the catalog actor, and needs no leadership. After an error, the next
// round tries again. It is not persisted, so it ends when the broker stops.
type purgeRecheck struct {
	c        *Controller
	bucket   string
	prefixes []string
	interval time.Duration // before the current round
}

func (r *purgeRecheck) schedule(interval time.Duration) {
	if r.interval = interval; interval <= MaxSweepInterval {
		r.c.broker.SendAfter(interval, r.c.host.Self(), Event{run: func() { r.list(0) }})
	}
}

// list continues a round with prefix i.
func (r *purgeRecheck) list(i int) {
	s, self := r.c.broker, r.c.host.Self()
	if i == len(r.prefixes) {
		r.schedule(4 * r.interval)
		return
	}
	r.c.access.store.List(r.bucket, r.prefixes[i], func(objects []tier.Object, _ error) {
		s.Send(self, Event{run: func() { r.delete(i, objects) }})
	})
}

// delete deletes the objects that a listing of prefix i has found, and continues the round.
func (r *purgeRecheck) delete(i int, objects []tier.Object) {
	s, self := r.c.broker, r.c.host.Self()
	// As in a pass, a store that ignores the prefix must not cause the deletion of other topics' records.
	if len(objects) == 0 || !strings.HasPrefix(objects[0].Key, r.prefixes[i]) || !r.c.access.mayDeleteFrom(r.bucket) {
		r.list(i + 1)
		return
	}
	r.c.access.store.Delete(r.bucket, objects[0].Key, func(error) {
		s.Send(self, Event{run: func() { r.delete(i, objects[1:]) }})
	})
}

// MaxDeleteRetry is the longest back-off after a failed delete.
const MaxDeleteRetry = 5 * time.Minute

// MaxSweepInterval is the longest time between two listings of a partition's objects.
const MaxSweepInterval = 24 * time.Hour
