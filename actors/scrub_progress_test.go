package actors

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// progressDisk is a memoryDisk that implements Disk.
type progressDisk struct {
	*memoryDisk
	progress  partitions.ScrubProgress
	congested bool
}

func (d *progressDisk) LoadScrubProgress() partitions.ScrubProgress { return d.progress }
func (d *progressDisk) Congested() bool                             { return d.congested }

func (d *progressDisk) SaveScrubProgress(p partitions.ScrubProgress) error {
	d.progress = p
	return nil
}

// scrubWorld is a broker with a topic of two partitions, each with 20 closed segments of 100 bytes.
type scrubWorld struct {
	*testWorld
	stored *progressDisk
	limits Limits
	topic  *catalog.Topic
}

func newScrubWorld(t *testing.T, limits Limits) *scrubWorld {
	w := &scrubWorld{testWorld: &testWorld{t: t, disk: newMemoryDisk(), now: 1_000_000}, limits: limits}
	w.stored = &progressDisk{memoryDisk: w.disk}
	w.start()
	w.topic = w.create("orders", 2)
	for i := range int32(40) {
		w.produce(at(w.topic, i%2), "a record of some thirty bytes")
	}
	return w
}

func (w *scrubWorld) start() {
	err := w.boot(func(o *Options) { o.Seams.Disk, o.Limits = w.stored, w.limits })
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *scrubWorld) completed() bool {
	completed, _ := w.node.ScrubStatus()
	return completed != 0
}

// No run is long enough for a whole partition.
func TestScrubResumes(t *testing.T) {
	for name, end := range map[string]func(*scrubWorld){
		"crash": func(w *scrubWorld) { w.disk.powerLoss() },
		"stop":  (*scrubWorld).stop,
	} {
		t.Run(name, func(t *testing.T) {
			w := newScrubWorld(t, Limits{ScrubBytes: 100})
			for runs := 0; w.stored.progress.Completed == 0; runs++ {
				if runs == 8 {
					t.Fatalf("the pass is only at %+v", w.stored.progress)
				}
				w.pass(DefaultLimits.RestAfter + 10*time.Second)
				end(w)
				w.start()
			}
			for n := range 2 {
				got := w.memory(w.topic, n).scrubs
				for i := 1; i < 20; i++ {
					if i >= len(got) || got[i] != id.Index(i+2) {
						t.Fatalf("partition %d was scrubbed from %v, want each segment once", n, got)
					}
				}
			}
		})
	}
}

func TestScrubFindingsOutlastRestarts(t *testing.T) {
	w := newScrubWorld(t, Limits{ScrubBytes: 100})
	w.memory(w.topic, 0).bad[10], w.memory(w.topic, 1).bad[10] = true, true
	w.pass(DefaultLimits.RestAfter + 40*time.Second)
	for repaired, want := range []int{2, 1, 0} {
		w.stop()
		w.start()
		if w.pass(DefaultLimits.RestAfter + time.Second); len(w.node.Problems()) != want {
			t.Fatalf("after %d repairs: %q", repaired, w.node.Problems())
		}
		clear(w.memory(w.topic, repaired%2).bad)
	}
	if left := w.stored.progress.Findings[0]; left != (partitions.ScrubFinding{}) {
		t.Errorf("a repaired segment is still listed: %+v", left)
	}
}

func TestAutomaticScrubRunsByItself(t *testing.T) {
	w := newScrubWorld(t, Limits{ScrubBytes: -1})
	if w.pass(DefaultLimits.RestAfter + time.Second); !w.completed() || !w.node.shared.limits.ScrubAuto {
		t.Errorf("the pass is only at %+v", w.stored.progress)
	}
}

func TestScrubWaitsForAnOpeningPartition(t *testing.T) {
	w := newScrubWorld(t, Limits{ScrubBytes: 1000})
	all := w.node.routing.published.Load().addresses()
	all[len(all)-1].opens.Store(1)
	if w.pass(time.Minute); w.completed() {
		t.Fatal("the pass did not wait")
	}
	if w.pass(10 * time.Minute); !w.completed() {
		t.Fatal("the pass waits without a limit")
	}
}

func TestScrubDoesNotChaseAGrowingLog(t *testing.T) {
	w := newScrubWorld(t, Limits{ScrubBytes: 100})
	for range 300 {
		w.produce(at(w.topic, 0), "x")
		w.pass(time.Second / 2)
	}
	if !w.completed() {
		t.Errorf("the pass is only at %+v", w.stored.progress)
	}
}

func TestScrubFitsItsPeriod(t *testing.T) {
	const period = 4 * time.Minute // a quarter of what the lowest rate needs
	w := newScrubWorld(t, Limits{ScrubBytes: 5, ScrubAuto: true, ScrubEvery: period})
	if w.pass(DefaultLimits.RestAfter + period/2); w.completed() {
		t.Error("the pass was faster than necessary")
	}
	if w.pass(period / 2); !w.completed() {
		t.Errorf("the pass is only at %+v", w.stored.progress)
	}
}

func TestOverdueScrubIsReported(t *testing.T) {
	w := newScrubWorld(t, Limits{ScrubBytes: 100, ScrubEvery: 20 * time.Second})
	expect := func(when string, want bool) {
		_, overdue := w.node.ScrubStatus()
		sent := slices.ContainsFunc(w.node.shared.nearLimits(), func(u partitions.LimitUsage) bool {
			return u.Limit == partitions.LimitScrubSeconds
		})
		if overdue > 0 != want || sent != want {
			t.Errorf("%s: overdue by %v, reported: %t", when, overdue, sent)
		}
	}
	w.pass(DefaultLimits.RestAfter + 19*time.Second)
	expect("within the period", false)
	w.stop()
	w.start()
	w.pass(DefaultLimits.RestAfter + 5*time.Second)
	expect("after the period, over two runs", true)
	w.pass(30 * time.Second)
	expect("after the pass", false)
}

// The release that wrote the directory must be able to open it, unless the level has been raised.
func TestScrubWaitsForTheMinLevel(t *testing.T) {
	for _, holds := range []bool{false, true} {
		c := newStoppedCluster(t, Limits{ScrubBytes: 100, ScrubEvery: time.Second}, catalog.NewestLevel)
		b := c.brokers[0]
		stored := &progressDisk{memoryDisk: b.disk}
		c.configure = func(_ *testBroker, o *Options) { o.Seams.Disk, o.Level = stored, catalog.SteadyState-1 }
		b.holds = holds
		b.start()
		c.pass(DefaultLimits.RestAfter + 10*time.Second)
		if saved := stored.progress != (partitions.ScrubProgress{}); saved == holds {
			t.Errorf("the level is held: %v; progress was saved: %v", holds, saved)
		}
	}
}

func TestScrubYieldsToABusyDisk(t *testing.T) {
	const read, observed = 100 * time.Millisecond, 2 * time.Second
	for congested, want := range map[bool]int{false: 10, true: 1} {
		w := newScrubWorld(t, Limits{ScrubBytes: 1 << 30})
		w.stored.congested = congested
		log := w.memory(w.topic, 0)
		log.onScrub = func() error {
			w.now += id.Timestamp(read.Milliseconds())
			return nil
		}
		if w.pass(DefaultLimits.RestAfter + observed); len(log.scrubs) != want {
			t.Errorf("congested: %t: %d reads, want %d", congested, len(log.scrubs), want)
		}
	}
}
