package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// sizedDisk has room for a number of bytes above its reserve. Other files take most of it.
type sizedDisk struct {
	*memoryDisk
	room     int64
	perInode int64
}

func (d *sizedDisk) Space() (partitions.Space, error) {
	free := d.room
	for _, m := range d.replicas {
		for _, e := range m.entries {
			free -= int64(len(e.Payload))
		}
	}
	return partitions.Space{Free: partitions.DefaultReserve(1<<30) + free, Total: 1 << 30, PerInode: d.perInode}, nil
}

// planPool holds back the planner's jobs while its cluster says so.
type planPool struct {
	Pool
	c *sizedCluster
}

func (p planPool) Run(kind Work, job func()) {
	if kind == env.WorkPlan && p.c.stallsPlans {
		p.c.stalled = append(p.c.stalled, func() { p.Pool.Run(kind, job) })
		return
	}
	p.Pool.Run(kind, job)
}

// sizedCluster has a balanced topic of eight partitions, each with a little over testPartitionBytes.
type sizedCluster struct {
	*testCluster
	disks       map[id.Node]*sizedDisk
	topic       *catalog.Topic
	stallsPlans bool
	stalled     []func()
}

const testPartitionBytes = 100_000

func newSizedCluster(t *testing.T, brokers int) *sizedCluster {
	programs := slices.Repeat([]id.Level{catalog.NewestLevel}, brokers)
	c := &sizedCluster{testCluster: newStoppedCluster(t, Limits{}, programs...), disks: map[id.Node]*sizedDisk{}}
	c.configure = func(b *testBroker, o *Options) {
		c.disks[b.id] = &sizedDisk{memoryDisk: b.disk, room: 100 * testPartitionBytes}
		o.Level, o.Seams.Disk, o.Seams.Pool = catalog.NewestLevel, c.disks[b.id], planPool{o.Seams.Pool, c}
	}
	c.startAll()
	c.topic = c.create(c.brokers[0], "t", 8, c.brokers[:3]...)
	c.pass(8 * time.Second)
	for n := range int32(8) {
		if a := c.leader(at(c.topic, n)).produce(at(c.topic, n), strings.Repeat("x", testPartitionBytes)); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	c.pass(3 * time.Second)
	return c
}

func (c *sizedCluster) replicasOn(n id.Node) (count int64) {
	for _, a := range c.brokers[0].node.Router().Catalog().Topics.At(c.topic.ID).Partitions {
		if slices.Contains(nodesOf(a.Replicas), n) {
			count++
		}
	}
	return count
}

// crowd shrinks a disk so that it is 90 % full, and returns its number of replicas.
func (c *sizedCluster) crowd(n id.Node) int64 {
	c.disks[n].room = c.replicasOn(n) * testPartitionBytes * 10 / 9
	return c.replicasOn(n)
}

func (c *sizedCluster) setBalancing(value string) {
	c.t.Helper()
	var got responses[error]
	set := map[string]string{catalog.AutoBalanceEnable: value}
	admin.New(c.brokers[0].node.Router()).AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set}, got.take)
	c.until("altered", func() bool { return len(got.all) > 0 })
	if err := got.only(c.t); err != nil {
		c.t.Fatal(err)
	}
}

func (c *sizedCluster) expectReplicas(n id.Node, low, high int64) {
	c.t.Helper()
	c.pass(8 * time.Second)
	if got := c.replicasOn(n); got < low || got > high {
		c.t.Fatalf("broker %d has %d replicas, want %d to %d", n, got, low, high)
	}
}

func TestBalancingOffDefersMovesForSpace(t *testing.T) {
	c := newSizedCluster(t, 4)
	c.setBalancing("false")
	before := c.crowd(4)
	c.expectReplicas(4, before, before)
	for _, b := range c.brokers {
		var plan partitions.MovePlan
		b.node.Router().Plan(func(p partitions.MovePlan, _ error) { plan = p })
		c.run()
		sized := slices.ContainsFunc(plan.Held, func(m partitions.Move) bool { return m.Bytes/testPartitionBytes == 1 })
		if d := b.node.Cluster().FillingDisks; !sized || len(d) != 1 || d[0].Node != 4 || !d[0].Deferred {
			t.Errorf("broker %d has the plan %+v and the filling disks %+v", b.id, plan, d)
		}
	}
	c.setBalancing("true")
	c.expectReplicas(4, before-2, before-1)
	if d := c.brokers[1].node.Cluster().FillingDisks; len(d) > 0 {
		t.Errorf("still filling: %+v", d)
	}
}

func TestFillingDiskThatNoMoveHelps(t *testing.T) {
	c := newSizedCluster(t, 3)
	c.crowd(2)
	c.expectReplicas(2, 8, 8)
	for _, b := range c.brokers {
		if d := b.node.Cluster().FillingDisks; len(d) != 1 || d[0].Node != 2 || d[0].Deferred || d[0].Percent/5 != 18 {
			t.Errorf("broker %d sees %+v", b.id, d)
		}
	}
}

// The targets' disks may have filled since their last reports.
func TestOldReportsHoldBackBalancing(t *testing.T) {
	c := newSizedCluster(t, 4)
	c.lose = func(from, _ id.Node, frame []byte) bool { return from != 4 && isCapacity(frame) }
	c.pass(5 * time.Second)
	before := c.crowd(4)
	c.expectReplicas(4, before, before)
	c.lose = nil
	c.expectReplicas(4, before-2, before-1)
}

func TestPlanningDoesNotHoldUpTheCatalog(t *testing.T) {
	c := newSizedCluster(t, 4)
	c.setBalancing("false")
	before := c.crowd(4)
	c.pass(3 * time.Second)
	c.stallsPlans = true
	c.setBalancing("true")
	c.pass(3 * time.Second)
	jobs, plans := len(c.stalled), 0
	for range 10 {
		c.brokers[0].node.Router().Plan(func(partitions.MovePlan, error) { plans++ })
	}
	c.setBalancing("false") // the stalled run is now outdated
	if plans > 0 || len(c.stalled) > jobs+1 {
		t.Fatalf("%d plans were made in the actor, and %d jobs started", plans, len(c.stalled)-jobs)
	}
	c.stallsPlans = false
	for _, run := range c.stalled {
		run()
	}
	if c.expectReplicas(4, before, before); plans != 10 {
		t.Errorf("%d of 10 plans", plans)
	}
}
