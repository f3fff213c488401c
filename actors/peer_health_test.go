package actors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// seen returns how one broker sees another.
func (b *testBroker) seen(n id.Node) partitions.NodeView {
	for _, v := range b.node.Cluster().Nodes {
		if v.Node == n {
			return v
		}
	}
	b.cluster.t.Fatalf("broker %d does not see broker %d", b.id, n)
	return partitions.NodeView{}
}

// Every broker knows the problems of every other and the age of that report, and says so when a
// broker has been silent for too long.
func TestBrokersTellEachOtherWhatIsWrong(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	queried, other := c.brokers[0], c.brokers[2]
	c.until("the first word", func() bool { return queried.seen(3).AgeMillis >= 0 })
	c.pass(20 * time.Second)
	if v := queried.seen(3); v.AgeMillis > 3000 || len(v.Problems) > 0 || v.Peer != "broker-3:2" {
		t.Errorf("while all is well: %+v", v)
	}
	full := "the disk is full"
	other.node.routing.problem.Store(&full)
	c.until("what is wrong", func() bool { return len(queried.seen(3).Problems) > 0 })
	if v := queried.seen(3); v.AgeMillis > 100 || v.Problems[0] != "catalog: "+full {
		t.Errorf("just told: %+v", v)
	}
	other.node.routing.problem.Store(nil)
	c.until("that it is over", func() bool { return len(queried.seen(3).Problems) == 0 })
	c.split(queried, other, true)
	c.split(c.brokers[1], other, true) // otherwise only a link would be broken
	c.pass(14 * time.Second)
	if v := queried.seen(3); v.Alive || v.AgeMillis < 10_000 || len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "no response for 14 s") {
		t.Errorf("cut off for a while: %+v", v)
	}
	if v := queried.seen(1); v.AgeMillis != 0 {
		t.Errorf("itself: %+v", v)
	}
}

// A broker that has crashed or hangs counts as down within three seconds, whatever gossip says, and
// no broker considers one without a quorum the leader.
func TestTheDeadAreKnownSoon(t *testing.T) {
	for name, end := range map[string]func(c *testCluster, b *testBroker){
		"killed": func(_ *testCluster, b *testBroker) { b.kill() },
		"hangs": func(c *testCluster, b *testBroker) {
			before := c.lose
			c.lose = func(from, to id.Node, frame []byte) bool {
				return from == b.id || to == b.id || before != nil && before(from, to, frame)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 4, Limits{})
			p := id.Partition{Topic: c.create(c.brokers[0], "orders", 1, c.brokers[:3]...).ID}
			c.pass(5 * time.Second)
			left := c.leader(p)
			c.late = true
			var lost []*testBroker
			for _, b := range c.brokers[:3] {
				if b != left {
					lost = append(lost, b)
					end(c, b)
				}
			}
			c.pass(3 * time.Second)
			for _, queried := range []*testBroker{left, c.brokers[3]} {
				for _, b := range lost {
					if v := queried.seen(b.id); v.Alive || len(v.Problems) != 1 {
						t.Errorf("broker %d sees %+v", queried.id, v)
					}
				}
				if leader, _ := queried.node.Router().Leader(p); leader != 0 {
					t.Errorf("broker %d believes that broker %d leads", queried.id, leader)
				}
			}
			if all := left.node.Problems(); len(all) == 0 || !strings.HasPrefix(all[0], "2 of 4 brokers are down: ") {
				t.Errorf("the one that is left: %q", all)
			}
		})
	}
}

// A briefly slow broker does not count as down, and neither do brokers that share no partition.
func TestTheSlowAreNotDead(t *testing.T) {
	c := newCluster(t, 4, Limits{LeadersEvery: 1000})
	c.pass(5 * time.Second)
	all := func(when string) {
		for range 20 {
			c.pass(50 * time.Millisecond)
			for _, queried := range c.brokers {
				for _, other := range c.brokers {
					if v := queried.seen(other.id); !v.Alive {
						t.Fatalf("%s: broker %d sees %+v", when, queried.id, v)
					}
				}
			}
		}
	}
	c.pass(10 * time.Second)
	all("while nothing happens")
	c.hold = func(from, to id.Node, _ []byte) bool { return from == 4 || to == 4 }
	all("while one is slow")
	c.releaseHeld()
	all("when it is not any more")
	c.split(c.brokers[0], c.brokers[3], true)
	c.pass(500 * time.Millisecond)
	c.split(c.brokers[0], c.brokers[3], false)
	all("when a link was broken for a moment")
}

// A partition is not reported as leaderless during a leadership transfer.
func TestHandingOverIsNoProblem(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p := id.Partition{Topic: c.create(c.brokers[0], "orders", 1, c.brokers...).ID}
	c.pass(5 * time.Second)
	before := c.leader(p)
	c.delay = 20 * time.Millisecond
	before.node.Yield(func() {})
	for range 100 {
		c.pass(10 * time.Millisecond)
		for _, b := range c.brokers {
			if leader, _ := leaderOf(b, p); leader == 0 || len(b.node.Problems()) > 0 {
				t.Fatalf("broker %d takes %d for the leader, problems %q", b.id, leader, b.node.Problems())
			}
		}
	}
	if c.leader(p) == before {
		t.Error("nothing was handed over")
	}
}

// A new topic is not placed on an unresponsive broker if others can take it.
func TestTopicsAvoidWhoHangs(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	c.pass(5 * time.Second)
	c.lose = func(from, to id.Node, _ []byte) bool { return from == 3 || to == 3 }
	c.pass(3 * time.Second)
	c.leader(catalog.Partition())
	var topic *catalog.Topic
	c.brokers[0].node.Router().CreateTopic(catalog.CreateTopic{Name: "orders", Partitions: 6, Settings: map[string]string{"replicas": "1"}},
		func(created *catalog.Topic, err error) {
			topic = created
			if err != nil {
				t.Error(err)
			}
		})
	c.until("created", func() bool { return topic != nil })
	for n, a := range topic.Partitions {
		if a.Replicas[0].Node == 3 {
			t.Errorf("partition %d waits for the broker that hangs", n)
		}
	}
}

// A health report is bounded, and counts the problems that it omits.
func TestHealthIsBounded(t *testing.T) {
	var all []string
	for n := range 100 {
		all = append(all, fmt.Sprintf("topic t, partition %d: %s", n, strings.Repeat("x", 2*problemBytes)))
	}
	_, r, _ := openFrame(healthFrame(all))
	got, err := r.health()
	if err != nil || len(got) != maxProblems || !strings.HasPrefix(got[maxProblems-1], "and 37 more problems") || len(got[0]) != problemBytes {
		t.Errorf("%d problems, the last %q: %v", len(got), got[len(got)-1], err)
	}
	few := slices.Clone(all[:maxProblems])
	for i := range few {
		few[i] = few[i][:20]
	}
	_, r, _ = openFrame(healthFrame(few))
	if got, err = r.health(); err != nil || cmp.Diff(few, got) != "" {
		t.Errorf("%v: %s", err, cmp.Diff(few, got))
	}
}

func TestEndedLinkIsReportedAtOnce(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	queried, other := c.brokers[0], c.brokers[2]
	c.until("the first health report", func() bool { return queried.seen(3).AgeMillis >= 0 })
	for _, apart := range []bool{true, false} {
		c.split(queried, other, apart)
		if v := queried.seen(3); !v.Alive || v.Disconnected != apart || queried.seen(2).Disconnected {
			t.Errorf("link ended=%t: got %+v", apart, v)
		}
	}
}
