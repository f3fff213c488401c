package actors

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A broker without any replica learns the catalog from others, and forwards every request to the
// leader.
func TestEveryBrokerServes(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[2], "orders", 2, c.brokers[1])
	for i, b := range c.brokers {
		if a := b.produce(at(topic, 0), fmt.Sprint("v", i)); a.Err != nil || a.Base != id.Offset(i) {
			t.Fatalf("through broker %d: %+v", b.id, a)
		}
	}
	for _, b := range c.brokers {
		f := b.fetch(at(topic, 0), 0)
		if d := cmp.Diff([]string{"v0", "v1", "v2"}, values(t, f.Batches)); d != "" || f.Err != nil || f.HighWatermark != 3 {
			t.Errorf("broker %d: %v, %d (-want +got):\n%s", b.id, f.Err, f.HighWatermark, d)
		}
		if d := cmp.Diff(c.brokers[0].node.Router().Catalog().Snapshot(), b.node.Router().Catalog().Snapshot()); d != "" {
			t.Errorf("broker %d sees another catalog (-first +its):\n%s", b.id, d)
		}
	}
}

func TestReplicatedPartition(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[1], "orders", 3, c.brokers...)
	for n := range int32(3) {
		p := at(topic, n)
		c.leader(p)
		for i, b := range c.brokers {
			if a := b.produce(p, fmt.Sprint("v", i)); a.Err != nil || a.Base != id.Offset(i) {
				t.Fatalf("through broker %d: %+v", b.id, a)
			}
		}
		for _, b := range c.brokers {
			if f := b.fetch(p, 0); f.Err != nil || len(f.Batches) != 3 {
				t.Errorf("%v through broker %d: %+v", p, b.id, f)
			}
		}
	}
	c.pass(time.Second)
}

// Each broker describes its own replica, whichever leads, and reports a missing one as stopped.
func TestDescribeHere(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers...), 0)
	only := at(c.create(c.brokers[0], "only", 1, c.brokers[1]), 0)
	c.leader(p)
	c.leader(only)
	leaders := 0
	for _, b := range c.brokers {
		for _, q := range []id.Partition{p, only} {
			there := q == p || b == c.brokers[1]
			b.node.Router().DescribeHere(q, func(s partitions.Status) {
				if there && s.Node != b.id || there && s.Log.Segments == 0 || !there && (s.Role != partitions.RoleStopped || s.Problem == "") {
					t.Errorf("%v on broker %d: %+v", q, b.id, s)
				}
				if q == p && s.Role == partitions.RoleLeader {
					leaders++
				}
			})
		}
	}
	c.pass(time.Second)
	if leaders != 1 {
		t.Errorf("%d of the replicas lead", leaders)
	}
}

// When the leader is killed, another replica continues with every acknowledged record, and every
// broker finds it.
func TestLeaderKilled(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers...), 0)
	var want []string
	for round := range 3 {
		first := c.leader(p)
		v := fmt.Sprint("round ", round)
		want = append(want, v)
		if a := c.brokers[(round+1)%3].produce(p, v); a.Err != nil {
			t.Fatalf("round %d: %+v", round, a)
		}
		first.kill()
		second := c.leader(p)
		if first == second {
			t.Fatalf("round %d: %d still leads", round, first.id)
		}
		v = fmt.Sprint("after ", round)
		want = append(want, v)
		if a := second.produce(p, v); a.Err != nil {
			t.Fatalf("round %d, after: %+v", round, a)
		}
		first.start()
		c.until("started", func() bool { return len(first.ready) == 1 && first.ready[0] == nil })
		for _, b := range c.brokers {
			f := b.fetch(p, 0)
			if d := cmp.Diff(want, values(t, f.Batches)); d != "" || f.Err != nil {
				t.Fatalf("round %d, broker %d: %v (-want +got):\n%s", round, b.id, f.Err, d)
			}
		}
	}
}

// A leader whose disk fails gives up leadership, restarts, and catches up with the new leader.
func TestLeadersDiskFails(t *testing.T) {
	c := newCluster(t, 3, Limits{RestartDelay: 5 * time.Second})
	topic := c.create(c.brokers[0], "orders", 1, c.brokers...)
	p := at(topic, 0)
	first := c.leader(p)
	first.produce(p, "a")
	var own id.Replica
	for _, r := range topic.Partitions[0].Replicas {
		if r.Node == first.id {
			own = r.Replica
		}
	}
	failures := 0
	first.disk.replicas[own].onSync = func() error {
		failures++
		if failures == 1 {
			return errDisk
		}
		return nil
	}
	sent := first.send(p, "b")
	c.run()
	if a := sent.only(t); !errors.Is(a.Err, partitions.ErrOutcomeUnknown) {
		t.Fatalf("%+v", a)
	}
	if first.node.router.find(p).leading() {
		t.Error("it still leads, as far as it knows")
	}
	second := c.brokers[first.id%3]
	c.until("another leads", func() bool { node, _ := leaderOf(first, p); return node != 0 && node != first.id })
	if a := first.produce(p, "c"); a.Err != nil {
		t.Errorf("through the broker whose disk failed: %v", a.Err)
	}
	c.pass(6 * time.Second)
	if problems := first.node.Problems(); len(problems) != 0 {
		t.Errorf("problems: %q", problems)
	}
	if got := first.node.router.find(p).status(c); got.HighWatermark != second.node.router.find(p).status(c).HighWatermark {
		t.Errorf("after its restart: %+v", got)
	}
}
