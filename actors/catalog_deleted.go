package actors

import (
	"slices"
	"time"

	"troupe/actors/planner"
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

// deletedTopics is the catalog actor's state for proposing purges. The catalog's leader proposes those of
// expired and empty topics, and each broker those that its own disk or coordinators need. A proposal names
// one deletion, so one from an outdated state cannot erase a live topic.
type deletedTopics struct {
	watched map[id.TopicID]*deletion // has the keys of catalogActor.state.Deleted

	lacksRoom bool // the last plan could not place a live replica on this disk
	erasing   bool // this broker had doomed replicas at the last measurement
	waited    int  // measurements for which a short disk has waited for that
}

// deletion is what this broker knows about one deletion of a topic. Times are monotonic.
type deletion struct {
	command catalog.PurgeDeleted
	seen    time.Duration
	purging bool // the command is in flight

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
	switch d := c.state.Deleted.At(topic); {
	case d == nil:
		delete(t.watched, topic)
		if c.state.Topics.At(topic) == nil {
			c.log.Info("deleted topic purged", "topic", string(was.Topic.Name), "id", topic.String())
		}
	case was == nil || was.Version != d.Version:
		w := &deletion{command: d.Purge(), seen: c.seams.Clock.Now().Elapsed, failures: map[int32]markerFailures{}}
		t.watched[topic] = w
		w.checkEmpty(c)
	}
}

// round runs after each measurement of the disk, which also happens in a broker without peers.
func (t *deletedTopics) round(c *catalogActor, m diskMeasured) {
	if len(t.watched) == 0 || c.halting != nil || c.broken != nil || c.state != c.routing.latest.Load() {
		t.lacksRoom = false
		return
	}
	if !m.failed && c.fence.err() == nil {
		t.freeDisk(c)
	}
	if !c.own.leading() {
		return
	}
	agreed := c.clocks.agrees() // first, so that it cannot vouch for a reading from before a correction
	now, period := c.seams.Clock.Now(), c.state.DeletedRetention()
	for topic, d := range c.state.Deleted.All() {
		w := t.watched[topic]
		if now.Elapsed-w.seen >= period || agreed && int64(now.Time-d.At) >= period.Milliseconds() {
			w.purge(c, catalog.DeletedTopicRetention+" has passed")
		}
		w.checkEmpty(c)
	}
}

// freeDisk purges the oldest topics on this disk until it is neither full nor so crowded that live replicas
// would leave. A stalled disk is no reason.
func (t *deletedTopics) freeDisk(c *catalogActor) {
	outdated := t.erasing
	t.erasing = slices.ContainsFunc(c.state.Doomed, func(d catalog.Doomed) bool { return d.Node == c.shared.node })
	space, reserve := c.space.space()
	var stored, kept, freed int64
	sizes := map[id.TopicID]int64{}
	for _, a := range c.routing.published.Load().addresses() {
		bytes := a.logBytes.Load()
		if stored += bytes; a.deleted.Load() {
			sizes[a.partition.Topic], kept = sizes[a.partition.Topic]+bytes, kept+bytes
		}
	}
	short := func() bool {
		free := space.Free + freed - reserve - reserve/10 // where a full disk accepts writes again
		disk := planner.DiskSpace{Total: stored - freed + free, Free: free}
		return space.Total > 0 && (free <= 0 || disk.Crowded() || t.lacksRoom && 2*freed < kept)
	}
	if short() && (outdated || t.erasing) && t.waited < erasureWait {
		t.waited++
		t.lacksRoom = false
		return
	}
	if short() {
		for _, d := range c.state.DeletedOn(c.shared.node) {
			if short() {
				t.watched[d.Topic.ID].purge(c, "this broker's disk is short of space")
				freed, t.erasing = freed+sizes[d.Topic.ID], true
			}
		}
	}
	t.waited, t.lacksRoom = 0, false
}

func (w *deletion) purge(c *catalogActor, reason string) {
	if !w.purging {
		w.purging = true
		c.propose(w.command, purgeDeletedProposal{w, reason})
	}
}

type purgeDeletedProposal struct {
	deletion *deletion
	reason   string
}

func (o purgeDeletedProposal) conclude(c *catalogActor, r catalog.Result, err error) {
	o.deletion.purging = false
	if err == nil {
		c.log.Info("purging a deleted topic", "topic", string(r.Topic.Name), "id", r.Topic.ID.String(), "reason", o.reason)
	}
	c.reconcile()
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
		w.purge(c, "it has no records")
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
		w.hasRecords = true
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
