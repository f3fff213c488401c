package actors

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// submit sends a request to a group's coordinator and waits for the response.
func submit[A groups.Answer](b *testBroker, q groups.Request) A {
	b.cluster.t.Helper()
	got, _ := b.coordinate(q)
	b.cluster.until("answered", func() bool { return len(got.all) > 0 })
	a, is := got.only(b.cluster.t).(A)
	if !is {
		b.cluster.t.Fatalf("%T is answered with %#v", q, got.all[0])
	}
	return a
}

// newGroupsCluster starts three brokers that know groups, with a topic of two partitions.
func newGroupsCluster(t *testing.T) (*testCluster, *catalog.Topic) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)
	return c, c.create(c.brokers[0], "orders", 2, c.brokers...)
}

func commitTo(group string, topic *catalog.Topic, offset id.Offset) *groups.CommitOffsets {
	return &groups.CommitOffsets{Group: group, Epoch: -1, Offsets: []groups.Commit{{Partition: at(topic, 0), Offset: offset, LeaderEpoch: -1}}}
}

func (b *testBroker) committed(group string) id.Offset {
	b.cluster.t.Helper()
	var a *groups.Fetched
	b.cluster.until("what is committed can be told", func() bool {
		a = submit[*groups.Fetched](b, &groups.FetchOffsets{Group: group, All: true})
		return !errors.Is(a.Err, partitions.ErrNotReady) && !errors.Is(a.Err, partitions.ErrNotLeader)
	})
	if a.Err != nil || len(a.Offsets) != 1 {
		b.cluster.t.Fatalf("what group %q has committed: %+v", group, a)
	}
	return a.Offsets[0].Offset
}

// TestCommitsOutliveTheirCoordinator commits through every broker, and repeatedly kills the group's
// coordinator.
func TestCommitsOutliveTheirCoordinator(t *testing.T) {
	c, topic := newGroupsCluster(t)
	place := groups.PartitionOf("g")
	for i := id.Offset(1); i <= 12; i++ {
		through := c.brokers[i%3]
		c.until("committed", func() bool { return submit[*groups.Committed](through, commitTo("g", topic, i)).Err == nil })
		if i%4 == 0 {
			dead := c.leader(place)
			dead.kill()
			for _, b := range c.brokers {
				if b != dead && b.committed("g") != i {
					t.Fatalf("after the coordinator's death %d is committed, want %d", b.committed("g"), i)
				}
			}
			dead.start()
			c.until("it is back", func() bool { return len(dead.ready) == 1 })
		}
	}
	for _, b := range c.brokers {
		if got := b.committed("g"); got != 12 {
			t.Errorf("broker %d tells %d", b.id, got)
		}
	}
	if err := submit[*groups.Described](c.brokers[0], &groups.Describe{Group: "nobody's"}).Err; !errors.Is(err, groups.ErrUnknownGroup) {
		t.Errorf("of a group that is not there: %v", err)
	}
}

func join(member string) *groups.ClassicJoin {
	return &groups.ClassicJoin{
		Group: "g", Member: member, Client: "c", Host: "h", Session: 10_000, Rebalance: 60_000, Type: "other", Protocols: []groups.Protocol{{Name: "range"}},
	}
}

// begin makes members join through different brokers, as new members if they have no ID, and makes
// the first assign. It returns their IDs and the epoch.
func (c *testCluster) begin(members ...string) ([]string, int32) {
	c.t.Helper()
	var joins []*responses[groups.Answer]
	for i, m := range members {
		got, _ := c.brokers[i%len(c.brokers)].coordinate(join(m))
		joins = append(joins, got)
	}
	return c.sync(joins)
}

// sync waits for joins, and has the group's leader assign.
func (c *testCluster) sync(joins []*responses[groups.Answer]) (members []string, epoch int32) {
	c.t.Helper()
	var leads *groups.ClassicJoined
	for _, got := range joins {
		c.until("joined", func() bool { return len(got.all) > 0 })
		a := got.only(c.t).(*groups.ClassicJoined)
		if a.Err != nil {
			c.t.Fatalf("a join: %v", a.Err)
		}
		members = append(members, a.Member)
		if a.Leader == a.Member {
			leads = a
		}
	}
	if leads == nil || len(leads.Members) != len(joins) {
		c.t.Fatalf("the group's leader is %+v, of %d members", leads, len(joins))
	}
	if err := submit[*groups.ClassicSynced](c.brokers[0], &groups.ClassicSync{Group: "g", Member: leads.Member, Epoch: leads.Epoch}).Err; err != nil {
		c.t.Fatal(err)
	}
	return members, leads.Epoch
}

// TestMembersFollowTheirCoordinator transfers the coordinator's leadership, as before a stop, while
// a member waits for others. The member continues to wait at the new coordinator, and none leaves
// the group.
func TestMembersFollowTheirCoordinator(t *testing.T) {
	c, _ := newGroupsCluster(t)
	members, epoch := c.begin("", "")
	place := groups.PartitionOf("g")
	first := c.leader(place)
	elsewhere := c.brokers[first.id%3]
	here, _ := first.coordinate(join(""))
	there, _ := elsewhere.coordinate(join(""))
	c.pass(time.Second)
	yielded := false
	first.node.Yield(func() { yielded = true })
	c.until("another broker coordinates", func() bool { return yielded && c.leader(place) != first })
	if len(here.all)+len(there.all) > 0 {
		t.Fatalf("who waits was answered: %v", append(here.all, there.all...)[0].Refused())
	}
	joins := []*responses[groups.Answer]{here, there}
	for i, m := range members {
		if err := submit[*groups.Done](c.brokers[i], &groups.ClassicBeat{Group: "g", Member: m, Epoch: epoch}).Err; !errors.Is(err, groups.ErrRebalancing) {
			t.Fatalf("the heartbeat of %s at the next coordinator: %v", m, err)
		}
		got, _ := c.brokers[i].coordinate(join(m))
		joins = append(joins, got)
	}
	if all, next := c.sync(joins); len(all) != 4 || next != epoch+1 {
		t.Errorf("members %q in epoch %d, which follows %d", all, next, epoch)
	}
}

// TestWhoGivesUpIsAnswered ends the wait of a member at a coordinator on another broker.
func TestWhoGivesUpIsAnswered(t *testing.T) {
	c, _ := newGroupsCluster(t)
	c.begin("")
	leader := c.leader(groups.PartitionOf("g"))
	for _, b := range c.brokers {
		got, giveUp := b.coordinate(join(""))
		c.pass(time.Second)
		if len(got.all) > 0 {
			t.Fatalf("a join did not wait: %+v", got.all[0])
		}
		giveUp()
		giveUp()
		c.run()
		if got.only(t).Refused() == nil {
			t.Errorf("broker %d, coordinated by %d: %+v", b.id, leader.id, got.all[0])
		}
	}
}

// TestGroupsLogStaysSmall commits until the log is trimmed while a replica is down. That replica
// then catches up from a snapshot, and takes over as coordinator.
func TestGroupsLogStaysSmall(t *testing.T) {
	c, topic := newGroupsCluster(t)
	place := groups.PartitionOf("g")
	note := strings.Repeat("x", 4000)
	commits := func(through *testBroker, from, to id.Offset) {
		t.Helper()
		for i := from; i < to; i += 50 {
			var all []*responses[groups.Answer]
			for k := i; k < i+50; k++ {
				q := commitTo("g", topic, k)
				q.Offsets[0].Metadata = note
				q.Offsets = append(q.Offsets, groups.Commit{Partition: at(topic, 1), Offset: k, LeaderEpoch: -1, Metadata: note})
				got, _ := through.coordinate(q)
				all = append(all, got)
			}
			c.pass(50 * time.Millisecond)
			for _, got := range all {
				if err := got.only(t).Refused(); err != nil {
					t.Fatalf("commit %d: %v", i, err)
				}
			}
		}
		c.pass(2 * time.Second)
	}
	commits(c.brokers[0], 0, 100)
	away := c.brokers[c.leader(place).id%3]
	through := c.leader(place)
	away.kill()
	commits(through, 100, 3600)
	for _, b := range c.brokers {
		if m := b.memoryOf(place); b != away && (m.base.NextOffset < 1000 || len(m.base.Fold) == 0) {
			t.Errorf("broker %d: the log holds everything from offset %d on", b.id, m.base.NextOffset)
		}
	}
	away.start()
	c.until("the one that was away is level", func() bool {
		var here, there partitions.Status
		away.node.Observe(func(o Observation) { here = of(o, place) })
		through.node.Observe(func(o Observation) { there = of(o, place) })
		c.run()
		return here.HighWatermark == there.HighWatermark && here.Counts.SnapshotsInstalled > 0
	})
	for leader := c.leader(place); leader != away; leader = c.leader(place) {
		leader.kill()
		c.leader(place)
		leader.start()
	}
	seen := Observation{}
	away.node.Observe(func(o Observation) { seen = o })
	c.run()
	if s := of(seen, place); s.Groups != 1 || s.Members != 0 {
		t.Errorf("%d groups with %d members are coordinated", s.Groups, s.Members)
	}
	if got := submit[*groups.Fetched](away, &groups.FetchOffsets{Group: "g", All: true}); len(got.Offsets) != 2 || got.Offsets[1].Offset != 3599 {
		t.Errorf("committed is %v: %+v", got.Err, got.Offsets)
	}
}

func of(o Observation, p id.Partition) partitions.Status {
	i := slices.IndexFunc(o.Partitions, func(s partitions.Status) bool { return s.Partition == p })
	return o.Partitions[i]
}

// coordinate sends a request to a single broker, and advances time until it responds.
func (w *testWorld) coordinate(q groups.Request) groups.Answer {
	w.t.Helper()
	got := &responses[groups.Answer]{}
	w.node.Router().Coordinate(q, got.take)
	w.pass(time.Second)
	return got.only(w.t)
}

// TestGroupsOfOneBroker checks a single broker's coordinator across power losses, with a full disk,
// and during a stop.
func TestGroupsOfOneBroker(t *testing.T) {
	y := &tally{}
	w := &testWorld{t: t, disk: newMemoryDisk(), now: 1_000_000}
	boot := func(o *Options) { o.Level, o.Meter = catalog.NewestLevel, y }
	if err := w.boot(boot); err != nil {
		t.Fatal(err)
	}
	topic := w.create("orders", 1)
	for i := range id.Offset(3) {
		if err := w.coordinate(commitTo("g", topic, i)).Refused(); err != nil {
			t.Fatal(err)
		}
		w.disk.powerLoss()
		if err := w.boot(boot); err != nil {
			t.Fatal(err)
		}
		if a := w.coordinate(&groups.FetchOffsets{Group: "g", All: true}).(*groups.Fetched); a.Err != nil || a.Offsets[0].Offset != i {
			t.Fatalf("after a loss of power: %+v", a)
		}
	}
	w.setFreeMiB(49)
	if err := w.coordinate(commitTo("g", topic, 9)).Refused(); !errors.Is(err, partitions.ErrDiskFull) {
		t.Errorf("with a full disk: %v", err)
	}
	w.setFreeMiB(900)
	first := w.coordinate(join("")).(*groups.ClassicJoined)
	if first.Err != nil {
		t.Fatal(first.Err)
	}
	if want := (groups.Counts{Rebalances: 1, Commits: 3}); y.coordinated != want {
		t.Errorf("counted %+v, want %+v", y.coordinated, want)
	}
	waits, stopped := &responses[groups.Answer]{}, 0
	w.node.Router().Coordinate(join(""), waits.take)
	w.pass(time.Second)
	w.node.Stop(func() { stopped++ })
	w.run()
	if err := waits.only(t).Refused(); err == nil || stopped != 1 {
		t.Errorf("who waits is told %v; stopped %d times without a wait", err, stopped)
	}
}
