package actors

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// settled waits until no move is left and every broker knows that.
func (c *testCluster) settled(what string, condition func(*catalog.State) bool) {
	c.t.Helper()
	c.until(what, func() bool {
		for _, b := range c.brokers {
			if b.instance == nil {
				continue
			}
			s := b.node.Router().Catalog()
			if moving(s) || !condition(s) || slices.ContainsFunc(s.Doomed, func(d catalog.Doomed) bool { return c.broker(d.Node).instance != nil }) {
				return false
			}
		}
		return true
	})
}

// moving reports whether any partition is moving.
func moving(s *catalog.State) bool {
	return slices.ContainsFunc(s.Partitions(), func(at id.Partition) bool {
		a, _ := s.Assignment(at)
		return a.Moving()
	})
}

func nodesOf(replicas []partitions.Placed) []id.Node {
	nodes := make([]id.Node, len(replicas))
	for i, r := range replicas {
		nodes[i] = r.Node
	}
	return nodes
}

func holding(s *catalog.State, p id.Partition) string {
	a, _ := s.Assignment(p)
	return fmt.Sprint(nodesOf(a.Replicas))
}

func everywhere(n int) func(*catalog.State) bool {
	return func(s *catalog.State) bool {
		for _, at := range s.Partitions() {
			if a, _ := s.Assignment(at); len(a.Replicas) != n {
				return false
			}
		}
		return true
	}
}

// A new broker is enlisted, and each move follows the last, without waiting for the next round.
func TestPlansDoNotWaitForTheRound(t *testing.T) {
	c := newCluster(t, 3, Limits{RoundsEvery: 40 * time.Second})
	c.pass(30 * time.Second)
	for _, b := range c.brokers {
		if s := b.node.Router().Catalog(); len(s.Nodes) != 3 || !everywhere(3)(s) || moving(s) {
			t.Errorf("broker %d knows of %d brokers, the catalog is on %s", b.id, len(s.Nodes), holding(s, catalog.Partition()))
		}
	}
}

// A cluster that has grown to three brokers gives three replicas to its catalog, and to topics
// without an explicit replication factor.
func TestClusterGrowsByItself(t *testing.T) {
	c := newCluster(t, 1, Limits{})
	topic := c.create(c.brokers[0], "early", 2, c.brokers[0])
	p := id.Partition{Topic: topic.ID}
	c.brokers[0].produce(p, "before")
	for n := range 2 {
		b := &testBroker{cluster: c, id: id.Node(n + 2), disk: newMemoryDisk()}
		c.brokers = append(c.brokers, b)
		b.start()
	}
	c.settled("three replicas of everything", everywhere(3))
	c.leader(p).kill()
	c.leader(p)
	for _, b := range c.brokers {
		if b.instance != nil {
			if a := b.produce(p, "after"); a.Err != nil {
				t.Fatalf("broker %d: %v", b.id, a.Err)
			}
		}
	}
	if a := c.leader(p).fetch(p, 0); a.HighWatermark != 3 {
		t.Errorf("high watermark %d, error %v", a.HighWatermark, a.Err)
	}
}

func TestDrainedBrokerHoldsNothing(t *testing.T) {
	c := newCluster(t, 4, Limits{})
	topic := c.create(c.brokers[3], "t", 3, c.brokers[0], c.brokers[1], c.brokers[3])
	p := id.Partition{Topic: topic.ID, Number: 1}
	c.brokers[2].produce(p, "a")
	var done responses[error]
	admin.New(c.brokers[1].node.Router()).Drain(catalog.Drain{Node: 4, On: true}, done.take)
	c.until("drained", func() bool { return len(done.all) > 0 })
	if err := done.only(t); err != nil {
		t.Fatal(err)
	}
	c.settled("broker 4 empty", func(s *catalog.State) bool {
		for _, at := range s.Partitions() {
			a, _ := s.Assignment(at)
			for _, r := range a.All() {
				if r.Node == 4 {
					return false
				}
			}
		}
		return true
	})
	for number := range int32(3) {
		at := id.Partition{Topic: topic.ID, Number: number}
		if left := c.brokers[3].disk.Replicas(at); len(left) > 0 {
			t.Errorf("%v still has replicas %v on the drained broker", at, left)
		}
	}
	if a := c.brokers[3].fetch(p, 0); a.Err != nil || a.HighWatermark != 1 {
		t.Errorf("fetched through the drained broker: high watermark %d, %v", a.HighWatermark, a.Err)
	}
}

// A drain is rejected if it needs a broker that is down.
func TestDrainNeedsBrokersThatAreThere(t *testing.T) {
	c := newCluster(t, 4, Limits{})
	c.create(c.brokers[0], "t", 1, c.brokers[0], c.brokers[1], c.brokers[2])
	drain := func() error {
		var done responses[error]
		admin.New(c.brokers[0].node.Router()).Drain(catalog.Drain{Node: 3, On: true}, done.take)
		c.until("answered", func() bool { return len(done.all) > 0 })
		return done.only(t)
	}
	c.settled("enlisted", func(s *catalog.State) bool { return len(s.Nodes) == 4 })
	c.brokers[3].kill()
	if err := drain(); !errors.Is(err, catalog.ErrNodeInUse) || !strings.Contains(err.Error(), "only 2 brokers would remain, which is too few for the replication factor of t;") {
		t.Errorf("while broker 4 is away: %v", err)
	}
	c.brokers[3].start()
	if err := drain(); err != nil {
		t.Errorf("with broker 4: %v", err)
	}
}

// How long a broker has been down does not depend on changes of the wall clocks.
func TestAwayIsCountedWhateverTheClockSays(t *testing.T) {
	for name, skew := range map[string]id.Timestamp{"set back": -3_600_000, "set forward": 3_600_000} {
		c := newCluster(t, 4, Limits{ReplaceAfter: 10 * time.Second})
		p := at(c.create(c.brokers[0], "t", 1, c.brokers[0], c.brokers[1], c.brokers[2]), 0)
		c.settled("enlisted", func(s *catalog.State) bool { return len(s.Nodes) == 4 })
		c.brokers[2].kill()
		c.pass(4 * time.Second)
		for _, b := range c.brokers {
			b.skew = skew
		}
		moved := func() bool {
			a, _ := c.brokers[0].node.Router().Catalog().Assignment(p)
			return !slices.Contains(nodesOf(a.Replicas), 3)
		}
		c.pass(4 * time.Second)
		if moved() {
			t.Errorf("%s: replaced after eight seconds", name)
		}
		c.until(name+": replaced", moved)
	}
}

// A replica that has lost its log is reported, and replaced by one with a new ID on the same
// broker, which catches up.
func TestAmnesicReplicaIsReplaced(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[0], "t", 1, c.brokers...)
	p := id.Partition{Topic: topic.ID}
	c.settled("grown", everywhere(3))
	c.brokers[1].produce(p, "a", "b")
	victim := c.brokers[2]
	if c.leader(p) == victim {
		victim = c.brokers[1]
	}
	before := holding(victim.node.Router().Catalog(), p)
	old := victim.disk.Replicas(p)[0]
	victim.kill()
	victim.disk.onOpen = func(r id.Replica) error {
		if r == old {
			return fmt.Errorf("its directory is gone: %w", partitions.ErrDamaged)
		}
		return nil
	}
	victim.start()
	c.settled("replaced", func(s *catalog.State) bool {
		a, _ := s.Assignment(p)
		for _, r := range a.All() {
			if r.Replica == old {
				return false
			}
		}
		return true
	})
	if d := cmp.Diff(before, holding(victim.node.Router().Catalog(), p)); d != "" {
		t.Errorf("it moved to another broker (-before +after):\n%s", d)
	}
	c.until("refilled", func() bool {
		a := victim.node.router.find(p)
		return a != nil && a.replica != old && a.readProblem() == ""
	})
	for _, b := range c.brokers {
		if b != victim {
			b.kill()
			break
		}
	}
	if a := c.leader(p).fetch(p, 0); a.Err != nil || a.HighWatermark != 2 {
		t.Errorf("with one of the others gone: high watermark %d, %v", a.HighWatermark, a.Err)
	}
}

func TestDeadBrokersReplicasAreMadeAnew(t *testing.T) {
	c := newCluster(t, 4, Limits{ReplaceAfter: 3 * time.Second})
	topic := c.create(c.brokers[0], "t", 2, c.brokers[1], c.brokers[2], c.brokers[3])
	c.settled("grown", func(s *catalog.State) bool { return len(s.Nodes) == 4 })
	c.brokers[3].kill()
	c.settled("made anew", func(s *catalog.State) bool {
		for number := range int32(2) {
			a, _ := s.Assignment(id.Partition{Topic: topic.ID, Number: number})
			for _, r := range a.Replicas {
				if r.Node == 4 {
					return false
				}
			}
		}
		return true
	})
}

// A broker that was lost before it was registered cannot be decommissioned, so only the planner ends a move to it.
func TestMoveToUnregisteredBrokerIsCanceled(t *testing.T) {
	c := newCluster(t, 3, Limits{CancelAfter: 3 * time.Second})
	p := at(c.create(c.brokers[0], "t", 1, c.brokers[0], c.brokers[1], c.brokers[2]), 0)
	c.settled("registered", func(s *catalog.State) bool { return len(s.Nodes) == 3 })
	var done responses[error]
	admin.New(c.brokers[0].node.Router()).Assign(catalog.Assign{Partition: p, Nodes: []id.Node{1, 2, 9}, If: catalog.AnyVersion},
		func(_ *catalog.Topic, err error) { done.take(err) })
	c.until("assigned", func() bool { return len(done.all) > 0 })
	if err := done.only(t); err != nil {
		t.Fatal(err)
	}
	c.pass(2 * time.Second)
	if !moving(c.brokers[0].node.Router().Catalog()) {
		t.Fatal("the move was canceled before its target had time to appear")
	}
	c.until("canceled", func() bool {
		s := c.brokers[0].node.Router().Catalog()
		return !moving(s) && holding(s, p) == fmt.Sprint([]id.Node{1, 2, 3})
	})
}

// A move to a broker that fails is canceled, long before that broker's own replicas would be
// replaced.
func TestMoveToABrokerThatDiesIsTakenBack(t *testing.T) {
	c := newCluster(t, 4, Limits{CancelAfter: 3 * time.Second})
	topic := c.create(c.brokers[0], "t", 1, c.brokers[0], c.brokers[1], c.brokers[2])
	p := id.Partition{Topic: topic.ID}
	c.settled("grown", func(s *catalog.State) bool { return len(s.Nodes) == 4 })
	c.brokers[0].produce(p, "before")
	held := holding(c.brokers[0].node.Router().Catalog(), p)
	c.split(c.brokers[3], c.leader(p), true) // or it would have arrived by then
	var done responses[error]
	admin.New(c.brokers[0].node.Router()).Assign(catalog.Assign{Partition: p, Nodes: []id.Node{4, 1, 2}, If: catalog.AnyVersion},
		func(_ *catalog.Topic, err error) { done.take(err) })
	c.until("assigned", func() bool { return len(done.all) > 0 })
	if err := done.only(t); err != nil {
		t.Fatal(err)
	}
	c.brokers[3].kill()
	c.settled("back", func(s *catalog.State) bool { return holding(s, p) != fmt.Sprint([]id.Node{4, 1, 2}) })
	sorted := func(s *catalog.State) []id.Node {
		a, _ := s.Assignment(p)
		return slices.Sorted(slices.Values(nodesOf(a.Replicas)))
	}
	if d := cmp.Diff([]id.Node{1, 2, 3}, sorted(c.brokers[0].node.Router().Catalog())); d != "" {
		t.Errorf("it lived on %s (-want +got):\n%s", held, d)
	}
	if a := c.leader(p).produce(p, "after"); a.Err != nil {
		t.Fatal(a.Err)
	}
	clear(c.cut)
	c.brokers[3].start()
	c.settled("the broker's replica erased", func(*catalog.State) bool { return true })
}

func TestSoleReplicaWithoutItsBaseSaysWhyItCannotMove(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	victim := c.brokers[1]
	p := at(c.create(c.brokers[0], "t", 1, victim), 0)
	c.brokers[0].produce(p, "a")
	victim.kill()
	victim.memoryOf(p).baseDamaged = true
	victim.start()
	c.pass(3 * time.Second)
	for _, node := range []id.Node{1, 2} {
		command := catalog.Assign{Partition: p, Nodes: []id.Node{node}, If: catalog.AnyVersion}
		var moved responses[error]
		admin.New(victim.node.Router()).Assign(command, func(_ *catalog.Topic, err error) { moved.take(err) })
		c.pass(3 * time.Second)
		if got := fmt.Sprint(victim.node.Problems()); strings.Contains(got, immovableProblem) != (node != victim.id) {
			t.Errorf("after a move to broker %d (%v): %s", node, moved.all, got)
		}
	}
}

// A leader whose base checkpoint is damaged keeps serving, and transfers leadership when a new
// replica needs that checkpoint.
func TestLeaderWithoutItsBaseHandsOver(t *testing.T) {
	c := newCluster(t, 4, Limits{})
	victim := c.brokers[1]
	p := at(c.create(c.brokers[0], "t", 1, victim, c.brokers[0], c.brokers[2]), 0)
	c.settled("enlisted", func(s *catalog.State) bool { return len(s.Nodes) == 4 })
	c.brokers[0].produce(p, "a", "b")
	victim.kill()
	victim.disk.replicas[victim.disk.Replicas(p)[0]].baseDamaged = true
	victim.start()
	c.until("the preferred leader leads again", func() bool { return c.leader(p) == victim })
	if problems := fmt.Sprint(victim.node.Problems()); !strings.Contains(problems, "base checkpoint is damaged") {
		t.Errorf("problems: %s", problems)
	}
	nodes := []id.Node{2, 1, 4}
	moved := &responses[error]{}
	admin.New(victim.node.Router()).Assign(catalog.Assign{Partition: p, Nodes: nodes, If: catalog.AnyVersion}, func(_ *catalog.Topic, err error) { moved.take(err) })
	c.settled("moved", func(s *catalog.State) bool { return strings.Contains(holding(s, p), "0004") })
	if err := moved.only(t); err != nil {
		t.Error(err)
	}
	if a := c.leader(p).fetch(p, 0); a.HighWatermark != 2 {
		t.Errorf("high watermark %d, error %v", a.HighWatermark, a.Err)
	}
}
