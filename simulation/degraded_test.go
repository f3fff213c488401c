package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/testenv"
)

// degradedCluster is a cluster with production's limits and a light load, whose brokers have warmed up.
type degradedCluster struct {
	*testing.T
	script *script
	world  *World
}

func newDegradedCluster(t *testing.T, brokers int, prepare func(*World)) *degradedCluster {
	text := fmt.Sprintf("brokers %d\ntopic orders partitions 3 replicas 3\ntopic single replicas 1\n0s heal", brokers)
	s, err := ParseScenario("x", text)
	must(t, err)
	w := newWorld(s.config(nil))
	t.Cleanup(w.cluster.close)
	t.Cleanup(w.takeRandomness())
	weather := w.options.Weather
	weather.Latency = time.Millisecond
	w.cluster.network.SetWeather(weather)
	w.adapt = func(o *actors.Options) { o.Check, o.Limits = false, actors.Limits{} }
	if prepare != nil {
		prepare(w)
	}
	c := &degradedCluster{T: t, script: s.newScript(w), world: w}
	if !c.script.setUp() {
		t.Fatal(w.broken)
	}
	c.do("produce orders every 1s")
	c.run(20 * time.Second)
	return c
}

func (c *degradedCluster) do(lines ...string) {
	c.Helper()
	for _, l := range lines {
		if err := c.script.do(l); err != nil || c.world.over() {
			c.Fatalf("%s: %v %v", l, err, c.world.broken)
		}
	}
}

func (c *degradedCluster) run(d time.Duration) {
	c.Helper()
	if c.world.scheduler.Run(c.world.scheduler.Now()+d, c.world.over); c.world.over() {
		c.Fatal(c.world.broken)
	}
}

func (c *degradedCluster) demotions() int {
	return c.world.marks[MarkDemotedSlow] + c.world.marks[MarkLinkBroken]
}

func (c *degradedCluster) elections() (n int) {
	for _, count := range c.world.replicas.deposed {
		n += count
	}
	return n
}

func (c *degradedCluster) leads(broker int) (n int) {
	for _, p := range c.world.livePartitions() {
		if b, _ := c.world.cluster.leads(p); b != nil && b.number == broker {
			n++
		}
	}
	return n
}

func TestSlowBrokerIsDemotedAndReturns(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	for _, fault := range []string{"disk 50ms", "disk 1s", "link 150ms", "link 300ms", "process 80ms", "process 500ms"} {
		for _, brokers := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s, %d brokers", fault, brokers), func(t *testing.T) {
				c := newDegradedCluster(t, brokers, nil)
				victim, _ := c.world.cluster.leads(id.Partition{Topic: c.script.topics["orders"].ID})
				slow := "slow " + engine.Letter(victim.number) + " "
				c.do(slow + fault)
				c.run(20 * time.Second)
				before := c.elections()
				c.run(time.Minute)
				single, _ := c.world.cluster.leads(id.Partition{Topic: c.script.topics["single"].ID})
				if led := c.leads(victim.number); led > 1 || led == 1 && single != victim || c.elections() != before {
					t.Fatalf("the slow broker leads %d partitions, after %d late elections", led, c.elections()-before)
				}
				c.do(slow+strings.Fields(fault)[0]+" 0s", "expect leader orders is not "+engine.Letter(victim.number)+" for 25s",
					"expect leader orders is "+engine.Letter(victim.number)+" within 20s")
				if c.demotions() != 1 {
					t.Errorf("%d demotions, want 1", c.demotions())
				}
			})
		}
	}
}

func TestEvenOrBriefSlownessDemotesNobody(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	for _, lines := range [][]string{
		{"slow all disk 100ms"}, {"slow all link 35ms"}, {"slow all process 80ms"}, {"slow a,b disk 100ms"},
		{"pause a for 2s"}, {"pause a for 10s"}, {"slow a disk 2s for 1s"}, {"isolate a for 10s"}, {"unplug a for 10s"},
		{"restart a", "expect up all within 5s", "restart b", "expect up all within 5s", "restart c"},
	} {
		t.Run(lines[0], func(t *testing.T) {
			c := newDegradedCluster(t, 3, nil)
			c.do(lines...)
			if c.run(time.Minute); c.demotions() != 0 {
				t.Errorf("%d demotions", c.demotions())
			}
		})
	}
}

func TestAnHourHasFewDemotions(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	// Both faults end with each demotion, and come back as early as they can.
	for name, slow := range map[string]func(b, leader *Broker) bool{
		"a fault that comes and goes": func(b, leader *Broker) bool { return b == leader && b.number == 0 },
		"a hot partition":             func(b, leader *Broker) bool { return b == leader },
	} {
		t.Run(name, func(t *testing.T) {
			c := newDegradedCluster(t, 3, nil)
			for range 3600 {
				leader, _ := c.world.cluster.leads(id.Partition{Topic: c.script.topics["orders"].ID})
				for _, b := range c.world.cluster.brokers {
					if b.speedUp(); slow(b, leader) {
						b.slowDown(fault.DegradedDisk, 100*time.Millisecond)
					}
				}
				c.run(time.Second)
			}
			if t.Logf("%d demotions", c.demotions()); c.demotions() < 2 || c.demotions() > 8 {
				t.Error("want 2 to 8")
			}
		})
	}
}

func TestBrokenLinkIsNamedAndAvoided(t *testing.T) {
	testenv.Long(t)
	for _, cut := range []string{"partition a from b", "partition a to b"} {
		t.Run(cut, func(t *testing.T) {
			c := newDegradedCluster(t, 3, nil)
			brokers := c.world.cluster.brokers
			off := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.AutoDemotionEnable: "false"}}
			brokers[0].router().AlterSettings(off, func(err error) { must(t, err) })
			c.do("demote c", "assign single a", "expect leader single is a within 10s", cut)
			c.run(15 * time.Second)
			if c.leads(0) != 1 || c.leads(1) != 0 {
				t.Errorf("the link's ends lead %d and %d partitions, want 1 and 0", c.leads(0), c.leads(1))
			}
			link := partitions.BrokenLink{A: brokers[0].identity, B: brokers[1].identity, Via: brokers[2].identity}
			for _, b := range brokers {
				down, _ := b.node.Router().Down()
				if got := b.node.Cluster().BrokenLinks; down != 0 || !slices.Equal(got, []partitions.BrokenLink{link}) {
					t.Errorf("%s sees %d brokers down, and the links %v", b.name, down, got)
				}
			}
			var err error
			brokers[1].node.Router().Fetch(id.Partition{Topic: c.script.topics["single"].ID}, partitions.Fetch{},
				func(a partitions.FetchAnswer) { err = a.Err })
			if err == nil || !strings.Contains(err.Error(), link.String()) {
				t.Errorf("a fetch across the link returned %v", err)
			}
			c.do("promote c", "restart b", "expect leader orders/1 is c for 20s")
		})
	}
}

func TestFailoverBesideASlowBroker(t *testing.T) {
	testenv.Long(t)
	for _, fault := range []string{"disk 100ms", "link 300ms", "process 300ms"} {
		for phase := range time.Duration(10) {
			t.Run(fault, func(t *testing.T) {
				c := newDegradedCluster(t, 3, nil)
				c.do("slow a " + fault)
				c.run(15*time.Second + phase*170*time.Millisecond)
				c.do("kill b")
				// A write then takes another round trip to the slow broker.
				if c.run(4 * time.Second); c.leads(2) != len(c.world.livePartitions()) {
					t.Errorf("the healthy broker leads %d partitions, and the slow one %d", c.leads(2), c.leads(0))
				}
			})
		}
	}
}
