package planner

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// modelCluster models a cluster: a catalog to which the planner's commands are applied, and which
// brokers are up.
type modelCluster struct {
	t       testing.TB
	fold    *catalog.StateMachine
	next    id.Offset
	now     id.Timestamp
	members map[id.Node]membership.Member
	away    map[id.Node]id.Timestamp
	lost    map[id.Replica]bool
	disks   map[id.Node]DiskFull
	unheard map[id.Node]bool // gossip has them alive, and there is no link
	planner Planner
	off     bool          // balancing
	measure func() *Usage // may be nil
}

func newModelCluster(t testing.TB, brokers ...id.Node) *modelCluster {
	w := &modelCluster{
		t: t, fold: catalog.NewStateMachine(), members: map[id.Node]membership.Member{}, away: map[id.Node]id.Timestamp{},
		lost: map[id.Replica]bool{}, disks: map[id.Node]DiskFull{}, unheard: map[id.Node]bool{},
		planner: Planner{Moves: 4, CancelAfter: 15 * time.Second, ReplaceAfter: time.Minute},
	}
	w.apply(catalog.Bootstrap{Cluster: 1, Node: brokers[0]})
	w.apply(catalog.Raise{Level: catalog.MinLevel})
	w.bringUp(brokers...)
	return w
}

func (w *modelCluster) bringUp(brokers ...id.Node) {
	for _, n := range brokers {
		w.members[n] = membership.Member{Node: n, Alive: true, Level: catalog.NewestLevel}
		delete(w.away, n)
		delete(w.unheard, n)
	}
}

// takeDown takes a broker down in both gossip and links.
func (w *modelCluster) takeDown(broker id.Node) {
	w.cutLink(broker)
	w.members[broker] = membership.Member{Node: broker}
	w.away[broker] = w.now
}

// cutLink takes a broker down before gossip has noticed.
func (w *modelCluster) cutLink(broker id.Node) { w.unheard[broker] = true }

func (w *modelCluster) apply(c catalog.Command) catalog.Result {
	result := w.fold.Apply(w.next, catalog.Batch(c, w.now)).(catalog.Result)
	w.next++
	return result
}

func (w *modelCluster) input() *Input {
	var members []membership.Member
	for _, m := range w.members {
		members = append(members, m)
	}
	away := map[id.Node]time.Duration{}
	for n, since := range w.away {
		away[n] = time.Duration(w.now-since) * time.Millisecond
	}
	var usage *Usage
	if w.measure != nil {
		usage = w.measure()
	}
	return &Input{State: w.fold.State(), View: membership.NewView(1, members), Away: away, Disks: w.disks, Lost: w.lost,
		Usage: usage, BalancingOff: w.off, Linked: func(n id.Node) bool { return !w.unheard[n] }}
}

func (w *modelCluster) create(name id.Topic, partitions int32, settings map[string]string) {
	w.t.Helper()
	c := catalog.CreateTopic{Name: name, Partitions: partitions, Settings: settings, At: w.now}
	places, err := w.input().PlaceTopic(c)
	if err != nil {
		w.t.Fatal(err)
	}
	c.Placements = places
	if r := w.apply(c); r.Err != nil {
		w.t.Fatal(r.Err)
	}
}

// arrive completes every assignment whose brokers are reachable.
func (w *modelCluster) arrive() {
	for at, a := range (&Input{State: w.fold.State()}).assignments {
		if a.Moving() && !slices.ContainsFunc(nodesOf(a.Replicas), func(n id.Node) bool { return !w.input().available(n) }) {
			w.apply(a.Moved(at))
		}
	}
}

func countMoving(s *catalog.State) (n int) {
	for _, a := range (&Input{State: s}).assignments {
		if a.Moving() {
			n++
		}
	}
	return n
}

// settle plans and completes moves until nothing is left to do, and returns the number of
// assignments. It checks the limit on concurrent moves.
func (w *modelCluster) settle() (assigned int) {
	w.t.Helper()
	for range 1000 {
		intents := w.planner.Next(w.input())
		if len(intents) == 0 && countMoving(w.fold.State()) == 0 {
			return assigned
		}
		for _, i := range intents {
			if r := w.apply(i.Command); r.Err != nil {
				w.t.Fatalf("%s: %v", i.Why, r.Err)
			}
			if _, ok := i.Command.(catalog.Assign); ok {
				assigned++
			}
		}
		if n := countMoving(w.fold.State()); n > w.planner.Moves+1 {
			w.t.Fatalf("%d partitions are on the move", n)
		}
		w.arrive()
	}
	w.t.Fatal("it never settles")
	return assigned
}

// holds counts each node's replicas, except the catalog's, and the partitions that prefer it as
// their leader.
func (w *modelCluster) holds() (replicas, leaders map[id.Node]int) {
	replicas, leaders = map[id.Node]int{}, map[id.Node]int{}
	for _, at := range w.fold.State().Partitions() {
		a, _ := w.fold.State().Assignment(at)
		leaders[a.Replicas[0].Node]++
		if at.Topic < catalog.FirstUserTopic {
			continue
		}
		for _, r := range a.Replicas {
			replicas[r.Node]++
		}
	}
	return replicas, leaders
}

func (w *modelCluster) catalogHas() int {
	a, _ := w.fold.State().Assignment(catalog.Partition())
	return len(a.Replicas)
}

func TestClusterGrowsAndShrinksAgain(t *testing.T) {
	w := newModelCluster(t, 1)
	w.settle()
	w.create("early", 6, nil)
	w.bringUp(2)
	w.settle()
	if n := w.catalogHas(); n != 1 {
		t.Errorf("two brokers have %d replicas of the catalog", n)
	}
	w.bringUp(3)
	w.settle()
	replicas, leaders := w.holds()
	if d := cmp.Diff(map[id.Node]int{1: 6, 2: 6, 3: 6}, replicas); d != "" || w.catalogHas() != 3 {
		t.Errorf("catalog has %d replicas, brokers hold (-want +got):\n%s", w.catalogHas(), d)
	}
	for n, led := range leaders {
		if led < 2 || led > 3 {
			t.Errorf("of 7 partitions broker %v leads %d", n, led)
		}
	}
	w.bringUp(4, 5)
	w.settle()
	replicas, _ = w.holds()
	for n, held := range replicas {
		if held < 3 || held > 4 {
			t.Errorf("of 18 replicas broker %v has %d", n, held)
		}
	}
	if w.catalogHas() != 5 {
		t.Errorf("five brokers have %d replicas of the catalog", w.catalogHas())
	}
	for _, n := range []id.Node{1, 4} {
		if r := w.apply(catalog.Drain{Node: n, On: true}); r.Err != nil {
			t.Fatal(r.Err)
		}
		w.settle()
		if r := w.apply(catalog.Dismiss{Node: n}); r.Err != nil {
			t.Fatalf("broker %v is not empty: %v", n, r.Err)
		}
	}
	replicas, _ = w.holds()
	if d := cmp.Diff(map[id.Node]int{2: 6, 3: 6, 5: 6}, replicas); d != "" || w.catalogHas() != 3 {
		t.Errorf("catalog has %d replicas, brokers hold (-want +got):\n%s", w.catalogHas(), d)
	}
}

func TestDeadBrokerIsReplacedAfterAWhile(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	w.create("t", 8, nil)
	w.settle()
	w.now += 1000
	w.takeDown(3)
	if n := w.settle(); n != 0 {
		t.Errorf("%d assignments at once", n)
	}
	w.now += 59_000
	if n := w.settle(); n != 0 {
		t.Errorf("%d assignments before its time", n)
	}
	w.now += 1000
	w.settle()
	replicas, _ := w.holds()
	if d := cmp.Diff(map[id.Node]int{1: 8, 2: 8, 4: 8}, replicas); d != "" {
		t.Errorf("brokers hold (-want +got):\n%s", d)
	}
	w.bringUp(3)
	if w.settle() == 0 {
		t.Error("who comes back gets nothing")
	}
}

func TestNothingIsRebuiltWhileATooLargePartIsGone(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 8, nil)
	w.settle()
	w.takeDown(4)
	w.now += 60_000 - 1
	w.takeDown(5) // so that 4 alone has been away for long enough a moment later
	w.now++
	if intents := w.planner.Next(w.input()); len(intents) != 0 {
		t.Errorf("two of five are gone, one of them for a moment, and it plans %v", intents)
	}
	w.now += 3_600_000
	if intents := w.planner.Next(w.input()); len(intents) != 0 {
		t.Errorf("two of five are gone, and it plans %v", intents)
	}
}

// The groups topic has no replication setting. It gets three replicas as soon as there are three
// brokers, keeps them while one is dead, and goes back to one when an operator has drained a
// broker.
func TestGroupsGrowAndShrinkWithTheCluster(t *testing.T) {
	w := newModelCluster(t, 1)
	w.settle()
	placements, err := w.input().Place(groups.TopicName, groups.TopicID, 0, groups.Partitions, 0)
	if err != nil {
		t.Fatal(err)
	}
	w.apply(catalog.CreateInternal{Topic: groups.TopicID, Name: groups.TopicName, Partitions: groups.Partitions, Placements: placements})
	copies := func(want int) {
		t.Helper()
		w.settle()
		for _, a := range w.fold.State().Topics.At(groups.TopicID).Partitions {
			if len(a.Replicas) != want {
				t.Fatalf("%d replicas, want %d: %v", len(a.Replicas), want, a.Replicas)
			}
		}
	}
	copies(1)
	w.bringUp(2, 3)
	copies(3)
	w.takeDown(3)
	w.now += 2 * id.Timestamp(w.planner.ReplaceAfter.Milliseconds())
	copies(3)
	w.bringUp(3)
	if r := w.apply(catalog.Drain{Node: 2, On: true}); r.Err != nil {
		t.Fatal(r.Err)
	}
	copies(1)
	if r := w.apply(catalog.Dismiss{Node: 2}); r.Err != nil {
		t.Fatal(r.Err)
	}
}

// No two replicas of a partition are in one rack, even after a broker has moved to another rack.
func TestRacksAreKeptApart(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5, 6)
	stand := func(racks map[id.Node]string) {
		for n, rack := range racks {
			w.members[n] = membership.Member{Node: n, Alive: true, Level: catalog.NewestLevel, Rack: rack}
		}
	}
	apart := func(when string) {
		t.Helper()
		w.settle()
		for _, at := range w.fold.State().Partitions() {
			a, _ := w.fold.State().Assignment(at)
			held := map[string]int{}
			for _, n := range nodesOf(a.Replicas) {
				rack := w.members[n].Rack
				held[rack]++
				if at.Topic >= catalog.FirstUserTopic && held[rack] > 1 {
					t.Errorf("%s: %v has two replicas in rack %s, of %v", when, at, rack, nodesOf(a.Replicas))
				}
			}
		}
	}
	stand(map[id.Node]string{1: "a", 2: "a", 3: "b", 4: "b", 5: "c", 6: "c"})
	w.settle()
	w.create("t", 12, nil)
	apart("at first")
	stand(map[id.Node]string{2: "b", 3: "a"})
	apart("after two brokers have changed places")
	if got := w.fold.State().Nodes[2].Rack; got != "b" {
		t.Errorf("the catalog has broker 2 in rack %q", got)
	}
}

func TestLostReplicaIsReplacedOnItsNode(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3)
	w.settle()
	w.create("t", 1, nil)
	w.settle()
	before, _ := w.fold.State().Assignment(id.Partition{Topic: catalog.FirstUserTopic})
	w.lost[before.Replicas[1].Replica] = true
	w.settle()
	after, _ := w.fold.State().Assignment(id.Partition{Topic: catalog.FirstUserTopic})
	if after.Replicas[1].Node != before.Replicas[1].Node || after.Replicas[1].Replica == before.Replicas[1].Replica {
		t.Errorf("from %v to %v", before.Replicas, after.Replicas)
	}
	w.lost[after.Replicas[0].Replica], w.lost[after.Replicas[2].Replica] = true, true
	if intents := w.planner.Next(w.input()); len(intents) != 0 {
		t.Errorf("a majority has forgotten, and it plans %v: nobody can know what was acknowledged", intents)
	}
}

func TestPlanIsTheSameWhoeverPlans(t *testing.T) {
	plan := func() string {
		w := newModelCluster(t, 5, 3, 9, 1)
		w.settle()
		w.create("a", 7, nil)
		w.create("b", 5, map[string]string{"replicas": "1"})
		w.bringUp(11)
		s := ""
		for _, i := range w.planner.Next(w.input()) {
			s += fmt.Sprintf("%+v %s\n", i.Command, i.Why)
		}
		return s
	}
	first := plan()
	for range 20 {
		if d := cmp.Diff(first, plan()); d != "" {
			t.Fatalf("two plans differ:\n%s", d)
		}
	}
}

// A decision that needs dead brokers waits for them. No replica is discarded that a majority needs,
// or that is the only one.
func TestLostMajorityWaits(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5, 6, 7)
	w.settle()
	w.create("single", 14, map[string]string{"replicas": "1"})
	w.create("three", 14, map[string]string{"replicas": "3"})
	w.settle()
	before := w.fold.State()
	dead := []id.Node{6, 7}
	for _, n := range dead {
		w.takeDown(n)
	}
	w.now += id.Timestamp(2 * w.planner.ReplaceAfter / time.Millisecond)
	w.settle()
	waiting, replaced := 0, 0
	for _, at := range before.Partitions() {
		was, _ := before.Assignment(at)
		is, _ := w.fold.State().Assignment(at)
		gone := 0
		for _, r := range was.Replicas {
			if slices.Contains(dead, r.Node) {
				gone++
			}
		}
		switch {
		case 2*gone >= len(was.Replicas):
			waiting++
			if d := cmp.Diff(was, is); d != "" {
				t.Errorf("%v, of which %d replicas are dead (-before +after):\n%s", at, gone, d)
			}
		case gone > 0:
			replaced++
		}
	}
	if waiting == 0 || replaced == 0 {
		t.Errorf("%d wait, %d were replaced: nothing is tested", waiting, replaced)
	}
}

// A replica is not replaced while another one that its majority needs is away, because the first
// may come back.
func TestNothingIsWrittenOffWithoutAMajorityHere(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 1, nil)
	w.settle()
	w.assign(1, 2, 3)
	w.arrive()
	w.takeDown(3)
	w.now += id.Timestamp(w.planner.ReplaceAfter.Milliseconds())
	w.cutLink(2)
	w.round()
	if w.places() != "1 2 3" {
		t.Fatalf("with 2 and 3 away it moves to %s", w.places())
	}
	w.bringUp(2)
	w.round()
	if slices.Contains(nodesOf(w.at().Replicas), 3) {
		t.Errorf("with 2 back it is still on %s", w.places())
	}
}

// A drain moves replicas to available brokers, even if placement prefers a new broker that is away.
func TestDrainDoesNotWaitForWhoIsAway(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 6)
	w.settle()
	w.create("t", 12, nil)
	w.settle()
	for _, c := range []catalog.Command{catalog.Enlist{Node: 5, Level: catalog.NewestLevel}, catalog.Drain{Node: 6, On: true}} {
		if r := w.apply(c); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	w.takeDown(5)
	for range 40 {
		w.round()
		w.arrive()
	}
	if after, _ := w.holds(); after[6] != 0 || after[5] != 0 {
		t.Errorf("the drained broker holds %d replicas, the one that is away %d", after[6], after[5])
	}
	w.bringUp(5)
	w.settle()
}

// A drain also avoids a dead broker, and does not wait for it.
func TestDrainBesideADeadBroker(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 6, 7, 8)
	w.settle()
	w.create("t", 24, map[string]string{"replicas": "3"})
	w.settle()
	for _, c := range []catalog.Command{catalog.Enlist{Node: 5, Level: catalog.NewestLevel}, catalog.Drain{Node: 2, On: true}} {
		if r := w.apply(c); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	w.takeDown(3)
	w.now += id.Timestamp(w.planner.ReplaceAfter.Milliseconds())
	w.takeDown(5)
	for range 40 {
		w.round()
		w.arrive()
	}
	if after, _ := w.holds(); after[2] != 0 || after[3] != 0 || after[5] != 0 {
		t.Errorf("the drained broker holds %d replicas, the dead one %d, the one that is away %d", after[2], after[3], after[5])
	}
}
