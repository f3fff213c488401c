package actors

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/actors/internal/delta"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func isCapacity(frame []byte) bool {
	return frame[1] == frameCapacityChanges
}

func isLeaders(frame []byte) bool { return frame[1] == frameLeaders || frame[1] == frameLeaderChanges }

func sampleChanges[T comparable](f delta.Format[T], from, to []T) delta.Changes[T] {
	var s delta.Sender[T]
	s.Send(f, f.Next(delta.List[T]{}, from))
	return s.Send(f, f.Next(delta.List[T]{}, to))
}

// bytesByKind returns the bytes that all brokers send while some time passes.
func (c *testCluster) bytesByKind(d time.Duration) (bytes [256]int) {
	c.lose = func(_, _ id.Node, frame []byte) bool {
		bytes[frame[1]] += len(frame)
		return false
	}
	c.pass(d)
	c.lose = nil
	return bytes
}

// leadersPeriod is the default of Limits.LeadersEvery.
const leadersPeriod = 3 * time.Second

func TestIdleListsCostTheSameForAnyNumberOfPartitions(t *testing.T) {
	cost := func(count int32) int {
		c := newCluster(t, 3, Limits{})
		c.create(c.brokers[0], "t", count, c.brokers...)
		c.pass(4 * leadersPeriod)
		b := c.bytesByKind(2 * leadersPeriod)
		return b[frameLeaders] + b[frameLeaderChanges] + b[frameCapacityChanges] + b[frameResend]
	}
	if few, many := cost(1), cost(40); few == 0 || many != few {
		t.Errorf("%d bytes with one partition, and %d with 40", few, many)
	}
}

// createOnFirst creates a partition that stays on the first broker, so that the others learn its
// leader only from that broker's lists.
func (c *testCluster) createOnFirst(name id.Topic) id.Partition {
	c.t.Helper()
	p := at(c.create(c.brokers[0], name, 1, c.brokers[0]), 0)
	var got responses[error]
	pin := catalog.Assign{Partition: p, Nodes: []id.Node{1}, If: catalog.AnyVersion, Pinned: true}
	admin.New(c.brokers[0].node.Router()).Assign(pin, func(_ *catalog.Topic, err error) { got.take(err) })
	c.until("pinned", func() bool { return len(got.all) > 0 })
	if err := got.only(c.t); err != nil {
		c.t.Fatal(err)
	}
	return p
}

func TestLostLeadersAreRepaired(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	c.createOnFirst("earlier")
	c.pass(leadersPeriod)
	c.lose = func(_, to id.Node, frame []byte) bool { return to == 3 && isLeaders(frame) }
	p := c.createOnFirst("t")
	c.pass(leadersPeriod)
	c.lose = func(_, _ id.Node, frame []byte) bool { return frame[1] == frameResend }
	c.pass(leadersPeriod)
	if node, _ := leaderOf(c.brokers[2], p); node != 0 {
		t.Fatalf("broker 3 already knows that %d leads", node)
	}
	c.lose = nil
	c.pass(leadersPeriod + tickTime)
	if node, _ := leaderOf(c.brokers[2], p); node != 1 {
		t.Errorf("broker 3 takes %d for the leader", node)
	}
}

func TestUnchangedListRestoresAForgottenLeader(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p := c.createOnFirst("t")
	c.pass(5 * leadersPeriod)
	c.brokers[2].node.shared.leaders.forgetLeader(p, 1)
	c.pass(leadersPeriod)
	if node, _ := leaderOf(c.brokers[2], p); node != 1 {
		t.Errorf("broker 3 takes %d for the leader", node)
	}
}

func TestCapacityReportsSurviveLossAndRestart(t *testing.T) {
	c := newSizedCluster(t, 3)
	agree := func() bool {
		own := c.brokers[0].node.shared.capacities.reports(c.brokers[0].node.Router().Catalog())[1]
		return !slices.ContainsFunc(c.brokers[1:], func(b *testBroker) bool {
			got := b.node.shared.capacities.reports(b.node.Router().Catalog())[1]
			return got == nil || got.Free != own.Free || !slices.Equal(got.Replicas, own.Replicas)
		})
	}
	c.lose = func(_, _ id.Node, frame []byte) bool { return isCapacity(frame) }
	c.brokers[0].produce(at(c.topic, 0), strings.Repeat("x", testPartitionBytes))
	if c.pass(4 * time.Second); agree() {
		t.Fatal("no change was lost")
	}
	c.lose = nil
	if c.pass(2 * time.Second); !agree() {
		t.Error("the reports differ after a loss")
	}
	c.brokers[2].kill()
	c.brokers[2].start()
	if b := c.bytesByKind(2 * leadersPeriod); !agree() || b[frameResend] > 0 {
		t.Errorf("after a restart: the reports agree: %v; %d bytes of requests to resend", agree(), b[frameResend])
	}
}

func TestWholeListWithAWrongDigestIsNotRequestedAgain(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	n, p := c.brokers[0].node, id.Partition{Topic: 99}
	err := n.receive(n.shared.peers.to(2), leaderChangesFrame(delta.Changes[led]{To: 7, Put: []led{{p, 1}}}))
	if node, _ := leaderOf(c.brokers[0], p); !errors.Is(err, partitions.ErrMalformed) || node != 0 {
		t.Errorf("got %v, and leader %d", err, node)
	}
}
