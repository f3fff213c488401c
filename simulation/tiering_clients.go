package simulation

import (
	"maps"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// firstColdReader is the number of the first of two consumers that only runs with tiering have.
const firstColdReader = firstTableReader - 2

// setBucket sets the cluster's bucket as soon as a broker accepts it.
func (c *tieringChecker) setBucket() {
	w := c.world
	if !w.options.Tiering.enabled() || c.hasBucket() {
		return
	}
	if b := w.cluster.brokers[c.random.IntN(len(w.cluster.brokers))]; b.Up() {
		set := map[string]string{catalog.RemoteStorageURL: simulatedBucket}
		b.router().AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set}, func(error) {})
	}
	w.scheduler.At(w.store.scope, 200*time.Millisecond, c.setBucket)
}

func (c *tieringChecker) hasBucket() bool { return c.catalog.TierBucket() != "" }

// addSettings makes a scenario's tiered topics, and half of a random run's, tiered from their creation.
func (c *tieringChecker) addSettings(topic string, settings map[string]string) {
	if c.scripted[topic] {
		maps.Copy(settings, scenarioTiering)
	} else if c.scripted == nil && c.hasBucket() && c.world.mayBeTiered(topic) && engine.Chance(c.random, 50) {
		maps.Copy(settings, c.world.drawUploadSettings(topic, c.random))
	}
}

// startTieringClients starts a native and a Kafka consumer that often go back to old records, and an
// administrator that changes the settings of tiered storage.
func (w *World) startTieringClients() {
	if !w.options.Tiering.enabled() {
		return
	}
	for _, c := range []*Consumer{newConsumer(w, firstColdReader), w.newKafkaConsumer(firstColdReader + 1)} {
		c.seeks = 15
		c.client.joinRack()
		c.Start()
	}
	w.tiering.administer()
}

// administer turns tiered storage on for every topic that may have it. Now and then it changes a
// topic's local retention, stops its uploads, or turns tiering off, which deletes the tiered records.
func (c *tieringChecker) administer() {
	w := c.world
	w.scheduler.At(w.store.scope, time.Duration(engine.Between(c.random, 50, 1000))*time.Millisecond, func() {
		if !w.load {
			return
		}
		for _, t := range c.topics() {
			stored := c.catalog.Topics.At(t.ID)
			switch n := c.random.IntN(100); {
			case stored == nil || !w.plan.Turn("tiering-admin"):
			case !stored.Tiered || !uploads(stored) && n < 40 || n < 5:
				c.alter(t, w.drawUploadSettings(t.Name, c.random))
			case n >= 98:
				c.alter(t, map[string]string{copyDisable: "true", localMillis: "-2", localBytes: "-2"})
			case n >= 96 && !w.isMirrorTopic(t.Name) && t.Name != inputTopic: // their readers need all records
				c.alter(t, map[string]string{catalog.RemoteStorageEnable: "false", deleteOnDisable: "true"})
			}
		}
		c.administer()
	})
}

// topics returns the topics that can be tiered now.
func (c *tieringChecker) topics() []*Topic {
	w := c.world
	return slices.DeleteFunc(w.allTopics(), func(t *Topic) bool {
		return !c.hasBucket() || t.Deleted || !w.mayBeTiered(t.Name)
	})
}

// alter makes one attempt to change a topic's settings, over either protocol.
func (c *tieringChecker) alter(t *Topic, settings map[string]string) {
	w, name := c.world, "tiering-admin"
	if c.admin == nil {
		c.admin = &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: c.random}
	}
	done := func(ok bool) {
		if ok {
			w.marks.count(MarkTierAltered)
			w.trace.Event("catalog", "tiering", "%s has %v", t.Name, settings)
		}
	}
	if engine.Chance(c.random, 50) {
		c.admin.alterViaKafka(t, settings, done)
		return
	}
	req := &protocol.AlterTopicRequest{Topic: t.Name, TopicID: t.ID, Settings: settings}
	c.admin.client.Call(req, w.options.Patience, func(_ protocol.Message, err error) { done(err == nil) })
}

// uploads reports whether a topic's stored settings ask for uploads.
func uploads(t *catalog.Topic) bool {
	return t.Settings[catalog.RemoteStorageEnable] == "true" && t.Settings[copyDisable] != "true"
}

// discards reports whether a topic's stored settings ask to delete its tiered records.
func discards(t *catalog.Topic) bool {
	return t.Settings[catalog.RemoteStorageEnable] != "true" && t.Settings[deleteOnDisable] == "true"
}

// maxColdRounds limits how many times settleTimeout a phase may take while it readsSteadily.
const maxColdRounds = 5

// readsSteadily reports whether the polls of one settleTimeout, in a run with tiering, returned records
// at least once a second. Tiny chunks, a tiny cache and slow jobs can make such reads take minutes.
func (w *World) readsSteadily(polls []*oracle.Poll) bool {
	reads := 0
	for _, p := range polls {
		reads += min(len(p.Records), 1)
	}
	return w.options.Tiering.enabled() && reads >= int(settleTimeout/time.Second)
}

// coldReadTime is what consumers add to their timeouts once the load has ended. A read of tiered records
// runs up to four jobs, and waits for downloads between them. With a cache of a few chunks, a consumer
// that always gives up earlier would never advance.
func (w *World) coldReadTime() time.Duration {
	if w.load || !w.options.Tiering.enabled() {
		return 0
	}
	return 500*time.Millisecond + 4*w.options.SlowDisk
}
