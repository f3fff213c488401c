package actors

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// leaderBounds calls Router.LeaderBounds, and also returns the bytes of its requests and responses.
// lose drops those responses.
func (b *testBroker) leaderBounds(lose bool) (all map[id.Partition]partitions.Bounds, bytes int) {
	c := b.cluster
	c.t.Helper()
	c.lose = func(_, _ id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		if kind != frameRequest && kind != frameResponse || what != reqBounds {
			return false
		}
		bytes += len(frame)
		return lose && kind == frameResponse
	}
	var got responses[map[id.Partition]partitions.Bounds]
	b.node.Router().LeaderBounds(got.take)
	c.until("bounds", func() bool { return len(got.all) > 0 })
	c.lose = nil
	return got.only(c.t), bytes
}

func TestLeaderBoundsSendsOnlyChanges(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic, b := c.create(c.brokers[0], "t", 30, c.brokers...), c.brokers[2]
	p := c.createOnFirst("written")
	c.pass(10 * time.Second)
	all, whole := b.leaderBounds(false)
	for n := range int32(30) {
		if _, found := all[at(topic, n)]; !found {
			t.Fatalf("partition %d is missing", n)
		}
	}
	_, idle := b.leaderBounds(false)
	c.brokers[0].produce(p, "a", "b")
	all, changed := b.leaderBounds(false)
	if all[p].HighWatermark != 2 || changed != idle+ledBoundsBytes || whole < idle+10*ledBoundsBytes {
		t.Errorf("%+v; %d bytes at first, %d while idle, and %d after a write", all[p], whole, idle, changed)
	}
}

func TestLeaderBoundsAreNeverFromAnEarlierCall(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p, b := c.createOnFirst("t"), c.brokers[2]
	c.leader(p)
	b.leaderBounds(false)
	c.brokers[0].produce(p, "a")
	if all, _ := b.leaderBounds(true); all[p] != (partitions.Bounds{}) {
		t.Errorf("without a response: %+v", all[p])
	}
	if all, _ := b.leaderBounds(false); all[p].HighWatermark != 1 {
		t.Errorf("after a lost response: %+v", all[p])
	}
	b.node.shared.leaders.learn(p, 99, 0)
	if all, _ := b.leaderBounds(false); all[p] != (partitions.Bounds{}) {
		t.Errorf("from a former leader: %+v", all[p])
	}
}
