package actors

import (
	"strconv"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const testLeaderDelay = 30 * time.Second

// startupOf returns what b knows of a broker's startup.
func (b *testBroker) startupOf(other *testBroker) partitions.Startup {
	return b.node.Cluster().Nodes[other.id-1].Startup
}

// newDelayCluster returns three brokers, and a partition whose preferred leader, the last, has just restarted.
func newDelayCluster(t *testing.T, replicas int) (*testCluster, *testBroker, id.Partition) {
	c := newCluster(t, 3, Limits{LeaderDelay: testLeaderDelay})
	last := c.brokers[2]
	router := c.brokers[0].node.Router()
	router.CreateTopic(catalog.CreateTopic{
		Name: "t", Partitions: 1, Settings: map[string]string{"replicas": strconv.Itoa(replicas)},
		Placements: catalog.PlaceOn(1, []id.Node{3, 2, 1}[:replicas]...),
	}, func(_ *catalog.Topic, err error) {
		if err != nil {
			t.Error(err)
		}
	})
	c.pass(5 * time.Second)
	p := id.Partition{Topic: router.Catalog().Topic("t").ID}
	for _, b := range c.brokers {
		if b.startupOf(b).Delayed {
			t.Fatalf("broker %d is delayed, although all started together", b.id)
		}
	}
	last.kill()
	c.pass(3 * time.Second)
	last.start()
	if !c.brokers[0].startupOf(last).Unlisted {
		t.Error("the broker is listed before its first report")
	}
	return c, last, p
}

func TestDelayedBrokerDoesNotLead(t *testing.T) {
	for name, event := range map[string]func(leader *testBroker){
		"preferred leader": func(*testBroker) {},
		"graceful stop":    func(b *testBroker) { b.node.Yield(func() {}); b.cluster.pass(200 * time.Millisecond); b.kill() },
		"crash":            (*testBroker).kill,
	} {
		t.Run(name, func(t *testing.T) {
			c, delayed, p := newDelayCluster(t, 3)
			c.pass(3 * time.Second)
			event(c.leader(p))
			for range 20 * time.Second / tickTime {
				if c.pass(tickTime); delayed.node.router.find(p).leading() {
					t.Fatal("the broker leads during its delay")
				}
			}
			if s := c.leader(p).startupOf(delayed); !s.Unlisted {
				t.Errorf("the leader knows %+v", s)
			}
			c.until("led by the preferred leader", func() bool { return delayed.node.router.find(p).leading() })
		})
	}
}

func TestDelayedBrokerLeadsItsSoleReplica(t *testing.T) {
	c, delayed, p := newDelayCluster(t, 1)
	c.pass(4 * time.Second)
	if s := c.brokers[0].startupOf(delayed); !s.Delayed || s.Unlisted || !delayed.node.router.find(p).leading() {
		t.Errorf("the broker must lead and be listed: %+v", s)
	}
}

func TestDelayedBrokerLeadsIfOnlyItsLogIsComplete(t *testing.T) {
	c, delayed, p := newDelayCluster(t, 3)
	c.pass(3 * time.Second)
	leader := c.leader(p)
	c.lose = func(from, to id.Node, _ []byte) bool { return from == leader.id && to != delayed.id }
	if a := leader.produce(p, "x"); a.Err != nil {
		t.Fatal(a.Err)
	}
	leader.kill()
	c.until("led by the delayed broker", func() bool { return delayed.node.router.find(p).leading() })
	c.pass(3 * time.Second)
	if c.leader(p) == delayed || !delayed.startupOf(delayed).Unlisted {
		t.Errorf("it must pass the leadership on, and stay unlisted: %+v", delayed.startupOf(delayed))
	}
}
