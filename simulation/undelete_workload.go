package simulation

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

var undeleteEntry = &Workload{
	name: "undelete", subject: "undeletion of topics", oneIn: 4, stream: "undeletion",
	enable: func(w *World, _ Config) {
		w.options.KeepDeleted = time.Duration(engine.Between(w.streams.Named("undeletion options"), 3, 25)) * time.Second
	},
	attach: func(w *World, h *hooks) {
		if w.options.KeepDeleted == 0 {
			return
		}
		x := &undeleteWorkload{
			world: w, random: w.streams.Named("undeleter"), scope: &engine.Life{}, catalog: catalog.NewStateMachine().State(),
			hidden: map[id.TopicID]*hiddenTopic{}, returned: map[id.TopicID]time.Duration{},
			undeleteRequested: map[id.TopicID]bool{}, purgeRequested: map[id.TopicID]bool{},
		}
		w.undeleter, x.renamer = x, newRenameWorkload(x, h)
		h.start.add(x.administer)
		h.upgraded.add(func() bool { return w.reach("undeletion", x.mistakesUndone) })
		h.drain.add(func() bool { return w.reach("purge", func() bool { return len(x.hidden) == 0 || x.excused() }) })
	},
}

// undeleteWorkload deletes topics that are in use, and undeletes them. Unless such a topic is purged, no
// other checker counts it as deleted, so it must keep its records, transactions, objects and offsets.
type undeleteWorkload struct {
	world   *World
	random  *rand.Rand
	scope   *engine.Life // never ends
	renamer *renameWorkload

	catalog                           *catalog.State               // the newest that a broker has had
	returned                          map[id.TopicID]time.Duration // when each topic was last undeleted
	undeleteRequested, purgeRequested map[id.TopicID]bool
	hidden                            map[id.TopicID]*hiddenTopic
	shortAt                           time.Duration // when a broker last measured a short disk
}

// administer sets the period, and then takes turns beyond the end of the load, because a deletion may commit late.
func (x *undeleteWorkload) administer() {
	w := x.world
	if !w.load && w.scheduler.Now() > w.healed+settleTimeout && len(x.hidden) == 0 {
		return
	}
	w.scheduler.At(x.scope, time.Duration(engine.Between(x.random, 20, 800))*time.Millisecond, x.administer)
	b := w.cluster.brokers[x.random.IntN(len(w.cluster.brokers))]
	if !b.Up() {
		return
	}
	if x.catalog.DeletedRetention() == 0 && w.load {
		set := map[string]string{catalog.DeletedTopicRetention: strconv.FormatInt(w.options.KeepDeleted.Milliseconds(), 10)}
		b.router().AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set}, func(error) {})
		return
	}
	for _, topic := range slices.Sorted(maps.Keys(x.hidden)) {
		x.tend(b, topic)
	}
	if w.load && !x.excused() && engine.Chance(x.random, 60) && w.plan.Turn("undeleter") {
		x.deleteByMistake(b)
	}
}

func (x *undeleteWorkload) deleteByMistake(b *Broker) {
	w := x.world
	all := slices.DeleteFunc(w.allTopics(), func(t *Topic) bool { return t.Deleted || !x.canSpare(t) })
	if len(all) == 0 {
		return
	}
	t := all[x.random.IntN(len(all))]
	w.trace.Event("catalog", "mistake", "deleting %s (%v)", t.Name, t.ID)
	b.router().DeleteTopic(t.ID, func(error) {})
}

// canSpare reports whether the run can go on if a topic is purged.
func (x *undeleteWorkload) canSpare(t *Topic) bool {
	return strings.Contains(t.Name, "brief") || slices.Contains(x.world.topics[1:], t)
}

// tend may undelete or purge a deleted topic, and checks that a broker does not serve it.
func (x *undeleteWorkload) tend(b *Broker, topic id.TopicID) {
	w, router, p := x.world, b.node.Router(), id.Partition{Topic: topic}
	if before := router.Catalog(); before.Deleted.At(topic) != nil {
		router.Fetch(p, partitions.Fetch{Offset: max(0, x.hidden[topic].ends[0]), MaxBytes: 1}, func(a partitions.FetchAnswer) {
			if a.Lease != nil {
				a.Lease.Release()
			}
			if a.Err == nil && router.Catalog().Undeletions == before.Undeletions {
				w.violate(oracle.NewViolation("topic-undead", "%s knows that %v is deleted, but has served a fetch", b.name, p))
			}
		})
	}
	switch t := x.catalog.StoredTopic(topic); {
	case isContested(string(t.Name)):
		x.renamer.bringBack(t)
	case !w.deleted[p] && engine.Chance(x.random, 40):
		x.undeleteRequested[topic] = true
		admin.New(router).UndeleteTopic(catalog.UndeleteTopic{Topic: topic}, func(*catalog.Topic, error) {})
	case w.deleted[p] && engine.Chance(x.random, 3):
		x.purgeRequested[topic] = true
		admin.New(router).PurgeDeleted(x.catalog.Deleted.At(topic).Purge(), func(error) {})
	}
}

// erase purges a topic for its owner if a late undeletion could undo a mere deletion. It reports whether it
// will call done. x may be nil.
func (x *undeleteWorkload) erase(t *Topic, done func()) bool {
	if x == nil || !x.undeleteRequested[t.ID] {
		return false
	}
	if x.catalog.StoredTopic(t.ID) == nil {
		t.Gone = true
		done()
		return true
	}
	x.purgeRequested[t.ID] = true
	if b := x.world.cluster.brokers[x.random.IntN(len(x.world.cluster.brokers))]; b.Up() {
		if d := x.catalog.Deleted.At(t.ID); d != nil {
			b.router().PurgeDeleted(d.Purge(), func(error) {})
		} else {
			b.router().PurgeTopic(t.ID, func(error) {})
		}
	}
	x.world.scheduler.At(x.scope, pollInterval, func() { x.erase(t, done) })
	return true
}

func (x *undeleteWorkload) mistakesUndone() bool {
	for topic := range x.hidden { // any order: none may be left
		if !x.world.deleted[id.Partition{Topic: topic}] {
			return x.excused()
		}
	}
	return true
}

// excused reports whether the catalog's only replica was damaged, and so may have lost its tail.
func (x *undeleteWorkload) excused() bool { return x.world.damageMap.sole(catalog.Partition()) != nil }
