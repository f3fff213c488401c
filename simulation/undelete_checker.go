package simulation

import (
	"encoding/binary"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/sorted"
	"troupe/simulation/oracle"
)

// hiddenTopic is a topic that the catalog keeps for undeletion.
type hiddenTopic struct {
	since time.Duration
	ends  []id.Offset // of its partitions at that time; -1 if unknown
}

// afterStep follows the catalog, and requires a reason for every purge. x may be nil.
func (x *undeleteWorkload) afterStep() {
	if x == nil {
		return
	}
	if x.world.rollback != nil {
		x.world.rollback.deleted.afterStep()
		return
	}
	w, before := x.world, x.catalog
	s := w.operator.newestCatalog(func(b *Broker) bool { return b.node != nil })
	if s == nil || s.Version <= before.Version {
		return
	}
	x.catalog = s
	for topic := range sorted.Differing(before.Topics, s.Topics) {
		x.renamer.changed(before, s, topic)
		if t := s.Topics.At(topic); t != nil && topic >= before.NextTopic {
			x.created(t)
		}
		if s.StoredTopic(topic) == nil && !w.deleted[id.Partition{Topic: topic}] && !x.excused() {
			w.violate(oracle.NewViolation("purged-early", "topic %v was erased instead of being kept", topic))
		}
	}
	for topic := range sorted.Differing(before.Deleted, s.Deleted) {
		switch was, d := before.Deleted.At(topic), s.Deleted.At(topic); {
		case d != nil && (was == nil || was.Version != d.Version):
			x.deleted(d.Topic)
		case d != nil:
		case s.Topics.At(topic) != nil:
			w.marks.count(MarkUndeleted)
			w.trace.Event("catalog", "undeleted", "%s (%v)", was.Topic.Name, topic)
			x.returned[topic] = w.scheduler.Now()
			delete(x.hidden, topic)
		default:
			x.purged(was)
			delete(x.hidden, topic)
		}
	}
}

// created handles a late attempt of a creation that takes the name of a topic that was deleted by mistake.
// Nothing undeletes that one then, and Kafka's clients reach the new one without noticing.
func (x *undeleteWorkload) created(t *catalog.Topic) {
	for _, old := range x.world.allTopics() {
		if old.Name == string(t.Name) && x.catalog.Deleted.At(old.ID) != nil && !isContested(old.Name) {
			x.world.markDeleted(old)
		}
	}
}

func (x *undeleteWorkload) deleted(t *catalog.Topic) {
	h := &hiddenTopic{since: x.world.scheduler.Now()}
	for n := range t.Partitions {
		h.ends = append(h.ends, x.world.replicas.group(id.Partition{Topic: t.ID, Number: int32(n)}).next)
	}
	x.hidden[t.ID] = h
	x.world.trace.Event("catalog", "hidden", "%s (%v)", t.Name, t.ID)
}

// purged checks a purge. From then on the other checkers count the topic as deleted.
func (x *undeleteWorkload) purged(d *catalog.DeletedTopic) {
	w, h, period := x.world, x.hidden[d.Topic.ID], x.world.options.KeepDeleted
	kept := w.scheduler.Now() - h.since
	w.trace.Event("catalog", "purged", "%s (%v)", d.Topic.Name, d.Topic.ID)
	switch {
	case kept >= period || int64(w.latestClock()-d.At) >= period.Milliseconds():
		w.marks.count(MarkPurgedExpired)
	case x.purgeRequested[d.Topic.ID], x.shortAt >= h.since-time.Second, x.lostBroker(d.Topic), x.wasEmpty(d.Topic.ID):
		w.marks.count(MarkPurgedSooner)
	case !x.excused():
		w.violate(oracle.NewViolation("purged-early",
			"%s (%v) had records and should be kept for %v, but was purged after %v without a reason",
			d.Topic.Name, d.Topic.ID, period, kept))
	}
	for _, t := range w.allTopics() {
		if t.ID == d.Topic.ID {
			w.markDeleted(t)
		}
	}
}

// lostBroker reports whether a topic has a replica on a broker that was removed.
func (x *undeleteWorkload) lostBroker(t *catalog.Topic) bool {
	gone := func(r partitions.Placed) bool {
		return x.catalog.Nodes[r.Node] != nil && x.catalog.Nodes[r.Node].State == catalog.Gone
	}
	return slices.ContainsFunc(t.Partitions, func(a catalog.Assignment) bool { return slices.ContainsFunc(a.All(), gone) })
}

// wasEmpty reports whether all records from before a topic's deletion may have been trimmed.
func (x *undeleteWorkload) wasEmpty(topic id.TopicID) bool {
	for n, end := range x.hidden[topic].ends {
		p := id.Partition{Topic: topic, Number: int32(n)}
		trims := func(e partitions.Entry) bool { return id.Offset(binary.LittleEndian.Uint64(e.Payload)) >= end }
		if end > 0 && !slices.ContainsFunc(x.world.replicas.group(p).starts, trims) && x.world.damageMap.sole(p) == nil {
			return false
		}
	}
	return true
}

// measured notes a disk of which more than half is used. x may be nil.
func (x *undeleteWorkload) measured(d *logRecorder, s partitions.Space) {
	if x != nil && s.Free-2*partitions.DefaultReserve(s.Total) <= d.storedBytes() {
		x.shortAt = x.world.scheduler.Now()
	}
}

// mayHide reports whether a client may find a topic missing, although it counts as live. x may be nil.
func (x *undeleteWorkload) mayHide(topic id.TopicID) bool {
	if x == nil {
		return false
	}
	at, returned := x.returned[topic]
	return x.hidden[topic] != nil || returned && (x.world.unsettled() || x.world.scheduler.Now() < at+settleTime)
}
