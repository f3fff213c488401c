package actors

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

// bucketEvent runs a step of the purger or of bucketCalls in the catalog actor.
type bucketEvent struct {
	unlogged
	run func()
}

// schedulePurges keeps checkPurges running while there is anything to purge. Every broker does that,
// because it may become the catalog's leader.
func (c *catalogActor) schedulePurges() {
	if p := &c.purger; !p.scheduled && len(c.state.Purging) > 0 {
		p.scheduled = true
		c.sendAfter(c.limits.RoundsEvery, c.self, bucketEvent{run: c.checkPurges})
	}
}

func (c *catalogActor) mayPurge() bool { return c.halting == nil && c.broken == nil && c.own.leading() }

func (s *shared) mayDeleteFrom(bucket string) bool {
	current, denied := s.mayChangeBucket()
	return denied == nil && current.bucket == bucket
}

// checkPurges does the purger's periodic work.
func (c *catalogActor) checkPurges() {
	p, now := &c.purger, c.seams.Clock.Now().Elapsed
	p.scheduled = false
	if c.mayPurge() {
		p.follow(c.state, now)
	} else {
		p.topics = nil
	}
	c.reportPurged()
	c.startPurgePass()
	c.publishPurgeProblem(now)
	if c.halting == nil && c.broken == nil {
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
	c       *catalogActor
	topic   *topicPurge
	prefix  string
	whole   bool // prefix is the topic's
	settled bool // the topic had no doomed replica when the listing began

	found    int           // objects in the listing
	objects  []tier.Object // not yet being deleted
	deleting int
	err      error
}

func (c *catalogActor) startPurgePass() {
	p := &c.purger
	t := p.next(c.seams.Clock.Now().Elapsed)
	if t == nil || !c.mayPurge() {
		return
	}
	if _, err := c.mayChangeBucket(); err != nil {
		if err != errUnconfirmed && err != errFrozen {
			t.err = err
		}
		return
	}
	p.busy, p.last = true, t.Topic
	pass := &purgePass{c: c, topic: t, prefix: t.at.Prefix(), settled: t.holder == 0}
	if t.at.Partition.Number >= t.Partitions {
		pass.whole, pass.prefix = true, tier.TopicPrefix(t.at.Cluster, t.Topic)
	}
	s, self := c.shared, c.self
	s.tiers.store.List(t.at.Bucket, pass.prefix, func(objects []tier.Object, err error) {
		s.send(self, bucketEvent{run: func() { pass.listed(objects, err) }})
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
	s, self := p.c.shared, p.c.self
	for len(p.objects) > 0 && p.deleting < maxPurgeDeletes && p.err == nil && p.c.mayPurge() &&
		p.c.mayDeleteFrom(p.topic.at.Bucket) {
		key := p.objects[0].Key
		p.objects, p.deleting = p.objects[1:], p.deleting+1
		s.tiers.store.Delete(p.topic.at.Bucket, key, func(err error) {
			s.send(self, bucketEvent{run: func() {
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
	c, t, now := p.c, p.topic, p.c.seams.Clock.Now().Elapsed
	c.purger.busy, t.err = false, p.err
	switch {
	case p.err != nil:
		c.purger.failures++
		c.purger.retryAt, t.empties = now+c.limits.delay(c.purger.failures), 0
		if p.found > 0 { // deletes may be denied for long, and each attempt costs a full listing
			t.denials = min(t.denials+1, 16)
			t.dueAt = now + min(c.limits.RestartDelay<<t.denials, maxDeleteRetry)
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
		t.empties, t.dueAt = 0, now+p.c.limits.RoundsEvery
		return
	}
	t.empties, t.dueAt = t.empties+1, now+p.c.limits.TierSweepAfter
}

// reportPurged tells the catalog which topics are done.
func (c *catalogActor) reportPurged() {
	var done []id.TopicID
	recheck := &purgeRecheck{c: c, bucket: c.state.TierBucket()}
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
		recheck.schedule(c.limits.TierSweepAfter)
	}
	if len(done) > 0 && !c.purger.reporting {
		c.purger.reporting = true
		c.propose(catalog.Purged{Topics: done}, purgedProposal{done})
	}
}

// purgedProposal reports topics that are done. After a failure, the next check retries it.
type purgedProposal struct{ topics []id.TopicID }

func (o purgedProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.purger.reporting = false
	if err == nil {
		c.log.Info("the objects of deleted topics were removed from the bucket", "ids", o.topics)
	}
	c.reconcile()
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
func (c *catalogActor) publishPurgeProblem(now time.Duration) {
	for _, t := range c.purger.topics {
		if reason := t.problem(now); reason != "" {
			problem := fmt.Sprintf("tiered storage: the removal of a deleted topic's objects from %s %s",
				t.at.URL(tier.TopicPrefix(t.at.Cluster, t.Topic)), reason)
			if c.routing.purge.Swap(&problem) == nil {
				c.log.Warn("cannot finish removing the objects of a deleted topic", "id", t.Topic.String(),
					"reason", problem, "topics", len(c.purger.topics))
			}
			return
		}
	}
	c.routing.purge.Store(nil)
}
