package actors

import (
	"errors"
	"testing"

	"troupe/partitions/catalog"
)

func TestPlacementRefreshesAStaleCatalog(t *testing.T) {
	t.Run("an unknown topic", func(t *testing.T) {
		c, b, _ := behind(t)
		command := catalog.CreateTopic{Name: "orders", Partitions: 1, Settings: map[string]string{"replicas": "3"}}
		if topic, err := createWhileBehind(c, b, command); topic == nil || !errors.Is(err, catalog.ErrTopicExists) {
			t.Errorf("got %v, %v; want the existing topic", topic, err)
		}
	})
	t.Run("an unknown broker", func(t *testing.T) {
		c, b, _ := behind(t)
		first := c.brokers[0].node.Router()
		enlist := catalog.Enlist{Node: 3, Level: catalog.MinLevel}
		var enlisted responses[error]
		first.Propose(enlist, nil, func(_ *catalog.Topic, err error) { enlisted.take(err) })
		c.run()
		if err := enlisted.only(t); err != nil {
			t.Fatal(err)
		}
		topic, err := createWhileBehind(c, b, catalog.CreateTopic{Name: "new", Partitions: 1})
		if err != nil || len(topic.Partitions[0].Replicas) != 3 {
			t.Errorf("got %+v, %v; want three replicas", topic, err)
		}
	})
}

// createWhileBehind creates a topic through a broker that catches up only after it has the request.
func createWhileBehind(c *testCluster, b *testBroker, command catalog.CreateTopic) (topic *catalog.Topic, err error) {
	b.node.Router().CreateTopic(command, func(t *catalog.Topic, failed error) { topic, err = t, failed })
	c.run()
	c.releaseHeld()
	c.until("a response", func() bool { return topic != nil || err != nil })
	return topic, err
}
