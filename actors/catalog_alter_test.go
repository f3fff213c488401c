package actors

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func (w *testWorld) alter(c catalog.AlterTopic) error {
	w.t.Helper()
	a := &responses[error]{}
	w.node.Router().AlterTopic(c, func(_ *catalog.Topic, err error) { a.take(err) })
	w.run()
	return a.only(w.t)
}

// A running partition applies its topic's new settings at once, in later instances, and after a
// broker restart.
func TestAlterTopic(t *testing.T) {
	w := newWorld(t)
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	large := strings.Repeat("x", 5000)
	takes := func(when string, want bool) {
		t.Helper()
		a := w.produce(p, large)
		if want && a.Err != nil || !want && !errors.Is(a.Err, partitions.ErrBatchTooLarge) {
			t.Fatalf("%s: %v", when, a.Err)
		}
	}
	takes("at first", true)
	small := map[string]string{"max.message.bytes": "1KiB"}
	if err := w.alter(catalog.AlterTopic{Topic: topic.ID, Set: small}); err != nil {
		t.Fatal(err)
	}
	takes("altered", false)
	m := w.memory(topic, 0)
	m.onSync = func() error { return errDisk }
	w.produce(p, "lost")
	m.onSync = nil
	w.pass(w.node.shared.limits.RestartDelayMost)
	takes("in another life", false)
	w.crash()
	takes("in another broker", false)
	if err := w.alter(catalog.AlterTopic{Topic: topic.ID, Unset: []string{"max.message.bytes"}}); err != nil {
		t.Fatal(err)
	}
	takes("the default again", true)
	if err := w.alter(catalog.AlterTopic{Topic: topic.ID}); !errors.Is(err, catalog.ErrInvalidSetting) {
		t.Fatalf("nothing named: %v", err)
	}
	if err := w.alter(catalog.AlterTopic{Topic: 99, Set: small}); !errors.Is(err, partitions.ErrUnknownTopic) {
		t.Fatalf("no topic: %v", err)
	}
}

// Partitions are added through a broker that hosts none of the topic's, while another broker is
// down.
func TestAddPartitions(t *testing.T) {
	newest := catalog.NewestLevel
	c := newMixedCluster(t, Limits{}, newest, newest, newest)
	topic := c.create(c.brokers[0], "orders", 1, c.brokers[0])
	c.until("that partitions can be added", func() bool { return c.brokers[2].level() == newest })
	queried, away := c.brokers[1], c.brokers[2]
	if leader, _ := leaderOf(c.brokers[0], catalog.Partition()); leader == away.id {
		queried, away = away, queried
	}
	away.kill()
	c.until("that it is noticed", func() bool { return !queried.node.shared.reachable(away.id) })
	added := &responses[error]{}
	queried.node.Router().AddPartitions(catalog.AddPartitions{Topic: topic.ID, Partitions: 4}, func(_ *catalog.Topic, err error) { added.take(err) })
	c.until("added", func() bool { return len(added.all) > 0 })
	if err := added.only(t); err != nil {
		t.Fatal(err)
	}
	for n := int32(1); n < 4; n++ { // the first may wait for another leader
		if a := queried.produce(at(topic, n), "x"); a.Err != nil {
			t.Errorf("partition %d: %v", n, a.Err)
		}
	}
}
