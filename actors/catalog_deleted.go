package actors

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// emptinessRetry is the pause after a partition could not say whether it is empty.
	emptinessRetry = 5 * time.Second
	// markerTimeout is how long an unavailable partition of a deleted topic may hold up a transaction. Kafka's
	// producers wait for a minute.
	markerTimeout = 30 * time.Second
	// erasureWait is for how many measurements a short disk waits for files that are being deleted.
	erasureWait = 10
)

// deletedTopics is the catalog actor's state for proposing purges. The catalog's leader proposes
// those of expired, empty and surplus topics and those that a plan needs, and each broker those that
// its own disk or coordinators need. A proposal names one deletion, so one from an outdated state
// cannot erase a live topic.
type deletedTopics struct {
	watched map[id.TopicID]*deletion // has the keys of catalogActor.state.Deleted
	recount bool                     // there may be surplus topics

	free    int64 // bytes on the disk at the last measurement
	erasing bool  // this broker had doomed replicas then
	waited  int   // measurements for which a short disk has waited for that

	// restartOwed is set if the broker was readmitted with an unconfirmed clock, so that the catalog may
	// not have started the periods again.
	restartOwed, restarting bool
}

// deletion is what this broker knows about one deletion of a topic. Times are monotonic.
type deletion struct {
	command catalog.PurgeDeleted
	seen    time.Duration
	purging bool // the command is in flight
	// restarted is set if this broker saw the period start again. It then ignores DeletedTopic.At,
	// which may stem from the old clock of a restored machine.
	restarted bool
	expiredAt id.Offset // the catalog's version when this leader first saw the period end, or 0

	empty      int32 // the partitions below have confirmed that they are empty
	hasRecords bool
	asking     bool
	askAt      time.Duration

	failures map[int32]markerFailures // by partition
}

// markerFailures is a series of failed attempts to write transaction markers.
type markerFailures struct{ first, last time.Duration }

// update follows a change of a topic in catalog.State.Deleted. was may be nil.
func (t *deletedTopics) update(c *catalogActor, topic id.TopicID, was *catalog.DeletedTopic) {
	if d := c.state.Deleted.At(topic); d == nil {
		delete(t.watched, topic)
	} else if w := newDeletion(was, d, c.seams.Clock.Now().Elapsed); w != nil {
		t.watched[topic] = w
		w.checkEmpty(c)
	}
}

// newDeletion returns the state for a period that starts with the change from was to d, or nil if none does.
func newDeletion(was, d *catalog.DeletedTopic, now time.Duration) *deletion {
	same := was != nil && was.Version == d.Version
	if same && was.At == d.At && was.Restarted == d.Restarted {
		return nil
	}
	return &deletion{command: d.Purge(), seen: now, restarted: same, failures: map[int32]markerFailures{}}
}

// expired reports whether the period that began at a time has passed. trusted allows the wall clock.
func (w *deletion) expired(at id.Timestamp, period time.Duration, now partitions.Moment, trusted bool) bool {
	return now.Elapsed-w.seen >= period || trusted && !w.restarted && int64(now.Time-at) >= period.Milliseconds()
}

// round runs after each measurement of the disk, which also happens in a broker without peers.
func (t *deletedTopics) round(c *catalogActor, m diskMeasured) {
	space, reserve := c.space.space()
	room := diskRoom{free: space.Free, reserve: reserve, shrunk: t.free - space.Free}
	if space.Limit == partitions.SpaceQuota {
		room.free, room.shrunk = reserve, 0 // nothing was written that fast, and writes resume without a reserve
	}
	t.free, t.restartOwed = space.Free, t.restartOwed && len(t.watched) > 0
	if len(t.watched) == 0 || c.halting != nil || c.broken != nil || c.state != c.routing.latest.Load() {
		return
	}
	if t.restartOwed && !t.restarting && c.clocks.agrees() {
		t.restarting = true
		c.propose(catalog.RestartDeleted{At: c.seams.Clock.Now().Time}, t)
	}
	if !m.failed && space.Total > 0 && c.fence.err() == nil {
		t.freeDisk(c, room, space.PerInode)
	}
	if !c.own.leading() {
		for _, w := range t.watched { // any order: they are independent
			w.expiredAt = 0
		}
		return
	}
	agreed := c.clocks.agrees() // first, so that it cannot vouch for a reading from before a correction
	now, period := c.seams.Clock.Now(), c.state.DeletedRetention()
	for topic, d := range c.state.Deleted.All() {
		w := t.watched[topic]
		if w.expired(d.At, period, now, agreed && !t.restartOwed) {
			w.purgeAt(c, w.expectedEnd(c.state.Version), catalog.DeletedTopicRetention+" has passed")
		}
		w.checkEmpty(c)
	}
	t.purgeSurplus(c)
}

// conclude takes the result of catalog.RestartDeleted.
func (t *deletedTopics) conclude(c *catalogActor, _ catalog.Result, err error) {
	t.restarting, t.restartOwed = false, err != nil
	c.reconcile()
}

// purgeSurplus enforces the limits of deleted topics. Only those count that are known to have records.
func (t *deletedTopics) purgeSurplus(c *catalogActor) {
	if !t.recount {
		return
	}
	t.recount = false
	counted := slices.DeleteFunc(c.state.DeletedTopics(), func(d *catalog.DeletedTopic) bool {
		return !t.watched[d.Topic.ID].hasRecords || t.watched[d.Topic.ID].purging
	})
	t.purgeAll(c, catalog.SurplusDeleted(counted), "there are too many deleted topics, and this user has the most")
}

// freeDisk purges topics before this disk is full. A stalled disk is no reason.
func (t *deletedTopics) freeDisk(c *catalogActor, room diskRoom, perInode int64) {
	outdated := t.erasing
	t.erasing = slices.ContainsFunc(c.state.Doomed, func(d catalog.Doomed) bool { return d.Node == c.shared.node })
	room.deleted = map[id.TopicID]int64{}
	for _, a := range c.routing.published.Load().addresses() {
		bytes := a.usedSpace(perInode)
		if room.stored += bytes; a.deleted.Load() {
			room.deleted[a.partition.Topic] += bytes
		}
	}
	switch need := room.need(); {
	case need == 0:
		t.waited = 0
	case (outdated || t.erasing) && t.waited < erasureWait:
		t.waited++
	default:
		t.waited, t.erasing = 0, true
		t.purgeAll(c, catalog.ChoosePurges(c.state.DeletedTopics(), room.size, need),
			"the disk of broker "+c.shared.node.String()+" is nearly full")
	}
}

// makeRoom takes the result of planner.Planner.Obstacles.
func (t *deletedTopics) makeRoom(c *catalogActor, n id.Node, obstacles []*catalog.DeletedTopic) {
	if len(obstacles) == 0 || c.halting != nil || c.broken != nil || !c.own.leading() {
		return
	}
	if c.capacities.current(n, c.seams.Clock.Now().Elapsed, c.limits.SpaceEvery) {
		t.purgeAll(c, obstacles, "a live replica needs its space on broker "+n.String())
	}
}

func (t *deletedTopics) purgeAll(c *catalogActor, all []*catalog.DeletedTopic, reason string) {
	for _, d := range all {
		if w := t.watched[d.Topic.ID]; w != nil && w.command == d.Purge() {
			w.purge(c, reason)
		}
	}
}

// expectedEnd returns the precondition for the purge of an expired topic. After a restore, a leader's first
// proposal is preceded by catalog.RestartDeleted (see afterTermSkip), and must then fail. Once the catalog has
// advanced there is no precondition, so that other commands cannot delay the purge forever.
func (w *deletion) expectedEnd(version id.Offset) id.Offset {
	if w.expiredAt = cmp.Or(w.expiredAt, version); version > w.expiredAt {
		return partitions.NoExpectation
	}
	return version
}

func (w *deletion) purge(c *catalogActor, reason string) {
	w.purgeAt(c, partitions.NoExpectation, reason)
}

func (w *deletion) purgeAt(c *catalogActor, end id.Offset, reason string) {
	if w.purging {
		return
	}
	w.purging = true
	command := w.command
	command.Reason = reason
	c.proposeAt(end, w, command)
}

// conclude ends the proposal of the purge.
func (w *deletion) conclude(c *catalogActor, _ catalog.Result, err error) {
	w.purging = false
	if err != nil {
		c.deleted.recount = true
	}
	c.reconcile()
}

// logPurge logs a purge that a state machine has applied at an offset, unless that replays old
// entries. It runs on the machine's goroutine.
func (c *catalogActor) logPurge(at id.Offset, d *catalog.DeletedTopic, reason string) {
	if c.router.Catalog().Cluster != 0 && at >= c.routing.latest.Load().Version {
		c.log.Info("deleted topic purged", "topic", string(d.Topic.Name), "id", d.Topic.ID.String(),
			"reason", reason, "user", d.By)
	}
}

// deletionEvent runs in the catalog actor, if the topic is deleted then.
type deletionEvent struct {
	topic id.TopicID
	run   func(*catalogActor, *deletion)
}

func (e *deletionEvent) begin(c *catalogActor) {
	if w := c.deleted.watched[e.topic]; w != nil && c.halting == nil {
		e.run(c, w)
	}
}

func (*deletionEvent) reject(error) {}

// checkEmpty asks the next partition for its bounds, which include tiered records. A quorum confirms them, so
// they cover every write that was committed before the deletion.
func (w *deletion) checkEmpty(c *catalogActor) {
	if w.hasRecords || w.asking || w.purging || !c.own.leading() || c.seams.Clock.Now().Elapsed < w.askAt {
		return
	}
	p, requests := id.Partition{Topic: w.command.Topic, Number: w.empty}, c.requests
	if _, exists := c.state.Assignment(p); !exists {
		// The bucket may have records from a history that a restore has lost.
		if d := c.state.Deleted.At(p.Topic); !d.Topic.Tiered || !d.Restarted && !c.deleted.restartOwed {
			w.purge(c, "it has no records")
		}
		return
	}
	w.asking = true
	c.router.ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
		_ = requests.pushAlways(&deletionEvent{p.Topic, func(c *catalogActor, current *deletion) { // unless it has stopped
			if current == w {
				w.takeBounds(c, a)
			}
		}})
	})
}

func (w *deletion) takeBounds(c *catalogActor, a partitions.OffsetAnswer) {
	w.asking = false
	switch {
	case a.Err != nil:
		w.askAt = c.seams.Clock.Now().Elapsed + emptinessRetry
	case a.LogStart < a.HighWatermark:
		w.hasRecords, c.deleted.recount = true, true
	default:
		w.empty++
		w.checkEmpty(c)
	}
}

// noteMarker purges a deleted topic that keeps a transaction from ending. Skipping the marker instead would
// leave the transaction open for ever if the topic came back.
func (r *Router) noteMarker(p id.Partition, err error) {
	if r.Catalog().Deleted.At(p.Topic) == nil {
		return
	}
	r.submitToCatalog(&deletionEvent{p.Topic, func(c *catalogActor, w *deletion) {
		if err == nil {
			delete(w.failures, p.Number)
			return
		}
		now := c.seams.Clock.Now().Elapsed
		f, found := w.failures[p.Number]
		if !found || now-f.last > markerTimeout+c.limits.ForwardWait {
			f.first = now
		}
		f.last = now
		if w.failures[p.Number] = f; now-f.first >= markerTimeout {
			w.purge(c, "a transaction waits for one of its partitions: "+err.Error())
		}
	}})
}
