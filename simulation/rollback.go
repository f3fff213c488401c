package simulation

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/actors/admin"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// rollback is the last phase of some runs, in which disks lose data that they had made durable:
//
//	load, faults and snapshots ──► loss ──► load and faults ──► heal ──► one broker dies ──► read
//
// The loss can fork a partition's history, and an index and a term then no longer identify an entry.
// The checkers of the earlier phases rely on that, so this one has its own, for records
// (rollback_load.go), replicas (rollback_checker.go) and purges (rollback_deleted.go). The disks keep
// all earlier topics.
type rollback struct {
	world   *World
	random  *rand.Rand
	brokers []*Broker // in random order; a fault of one disk hits the first
	load    *rollbackLoad
	logs    *forkChecker
	deleted *rollbackDeletions
	tiered  bool // the phase's topics are
	// together is set if all brokers are restored as the manual says, so that the newest logs win.
	together bool
	// readmitted has the marker that `troupe cluster readmit` leaves in a data directory.
	readmitted map[*Broker]actors.Readmission
	wrapDisk   func(*forkDisk) actors.Disk // may be nil
	mayExit    func(error) bool            // reports whether a loss explains a broker's exit; may be nil
}

const (
	// rollbackPercent of the runs with several brokers end with a rollback, if their cluster is whole.
	rollbackPercent = 50
	// rollbackLoadTime is the duration of the load before the loss, and of that after it.
	rollbackLoadTime = 5 * time.Second
	// restoreWait is how long restored replicas wait for a voter that a reassignment has removed.
	restoreWait = 2 * time.Minute
)

// testRollback runs the phase, if the seed has it.
func (w *World) testRollback() {
	random := w.streams.Named("rollback")
	kind := []Fault{fault.Rollback, fault.Rollback, fault.Restore, fault.Restore, fault.TornDamage}[random.IntN(5)]
	if w.over() || !engine.Chance(random, rollbackPercent) || len(w.cluster.present()) < rollbackReplicas || !w.isWhole() ||
		!w.plan.Strike(kind, "in the last phase") {
		return
	}
	together := kind == fault.Restore && engine.Chance(random, 40)
	x := newRollback(w, random)
	x.together, x.tiered = together, w.operator.catalog().TierBucket() != ""
	w.trace.Event("run", "rollback", "%s", kind.Meaning())
	if x.setUp() && x.inject(kind) && x.recover() && x.takeOver() {
		x.failOver()
	}
}

func newRollback(w *World, random *rand.Rand) *rollback {
	x := &rollback{world: w, random: random, brokers: w.cluster.present(), readmitted: map[*Broker]actors.Readmission{}}
	random.Shuffle(len(x.brokers), func(i, j int) { x.brokers[i], x.brokers[j] = x.brokers[j], x.brokers[i] })
	x.load, x.logs, x.deleted = newRollbackLoad(x), newForkChecker(x), &rollbackDeletions{phase: x, world: w}
	return x
}

// isWhole reports whether the cluster has all its brokers and replicas, as a last phase needs at its start.
func (w *World) isWhole() bool {
	s := w.operator.catalog()
	damaged := func(p id.Partition) bool { return w.damageMap.unhealthy(p) > 0 }
	return w.long == nil && s != nil && len(w.cluster.lostNodes(s)) == 0 &&
		w.operator.activeBrokers() == len(w.cluster.present()) && !slices.ContainsFunc(w.livePartitions(), damaged)
}

// setUp ends the earlier clients, restarts the brokers with the phase's checkers and creates its topics.
func (x *rollback) setUp() bool {
	w := x.world
	w.scheduler.DropAll()
	w.rollback, w.hooks = x, hooks{}
	w.hooks.describe.add(func() string { return "; " + x.logs.behind() + "; " + x.load.waiting() })
	for _, b := range x.brokers {
		for _, wire := range b.wires {
			wire.client.End() // it would reconnect
		}
		b.dark = false
		x.powerOff(b)
	}
	w.cluster.network.Heal()
	w.sleep.start()
	for _, b := range x.brokers {
		x.startWithin(b, time.Millisecond)
	}
	x.load.setUp()
	if !x.reach("rollback setup", x.converged) {
		return false
	}
	if w.undeleter != nil {
		x.deleted.topic, x.load.topics = x.load.topics[0].partition.Topic, x.load.topics[1:]
	}
	return true
}

func (x *rollback) converged() bool { return x.load.waiting() == "" && x.logs.behind() == "" }

// adapt changes the options of a broker that starts during the phase.
func (x *rollback) adapt(b *Broker, o *actors.Options) {
	disk := x.logs.attach(b)
	o.Seams.Disk, o.Watch = disk, disk.watch
	if x.wrapDisk != nil {
		o.Seams.Disk = x.wrapDisk(disk)
	}
	o.Limits.CancelAfter, o.Limits.ReplaceAfter = 0, 0 // the defaults
	o.Readmission, o.Rejoined = x.readmitted[b], func() { delete(x.readmitted, b) }
	instance := b.instance
	o.Restart = func(error) { x.world.scheduler.At(instance, 0, func() { b.end(false) }) }
}

// inject runs the load before the loss, and then causes it.
func (x *rollback) inject(kind Fault) bool {
	w, hit := x.world, x.brokers[:1]
	if kind == fault.Restore {
		hit = x.brokers
	}
	x.trouble()
	x.load.start()
	x.deleted.start()
	restores := map[*Broker]func(){}
	for _, b := range hit {
		x.within(rollbackLoadTime-time.Millisecond, func() {
			if kind != fault.TornDamage {
				w.trace.Event(b.name, "snapshot", "of its disk")
				restores[b] = b.snapshot()
				x.load.countCopies(b, false)
			}
		})
	}
	// The worst case for one disk: it forms a majority with a broker that was down, while the others are.
	outvoted := kind != fault.Restore && engine.Chance(x.random, 50)
	if outvoted {
		x.within(rollbackLoadTime/2, func() { x.powerOff(x.brokers[1]) })
	}
	if !x.run(rollbackLoadTime + time.Second/2) {
		return false
	}
	for i, b := range x.brokers {
		if i >= len(hit) {
			x.load.countCopies(b, !outvoted)
		}
		if i < len(hit) || outvoted {
			x.powerOff(b)
			downtime := maxDowntime
			if i >= 2 && engine.Chance(x.random, 60) {
				downtime = rollbackLoadTime
			}
			x.startWithin(b, downtime)
		}
	}
	x.logs.scanRunning()
	for _, b := range hit {
		x.lose(b, restores[b])
	}
	x.deleted.lostAt = w.scheduler.Now()
	x.load.restart()
	return true
}

// lose restores a broker's snapshot and readmits it. Without one, it tears the logs that are written to.
func (x *rollback) lose(b *Broker, restore func()) {
	x.logs.rolledBack(b)
	if restore == nil {
		b.cutPower() // it may have been killed, with its page cache intact
		for _, t := range x.load.topics {
			b.tear(t.partition)
		}
		return
	}
	restore()
	x.readmitted[b] = actors.ReadmittedAlone
	if x.together {
		x.readmitted[b] = actors.ReadmittedWithAll
	}
	x.world.trace.Event(b.name, "rolled back", "to its snapshot; readmitted with all brokers: %t", x.together)
}

// recover runs the load after the loss, ends the faults and checks that the replicas converge.
func (x *rollback) recover() bool {
	w := x.world
	if !x.run(rollbackLoadTime + time.Second) {
		return false
	}
	w.injecting = false
	w.trace.Event("run", "settle", "no more faults are injected")
	w.cluster.Heal()
	x.load.stop()
	if x.together && len(x.logs.moved) > 0 {
		end := w.scheduler.Now() + restoreWait
		if x.logs.moved[catalog.Partition()] { // the others begin to wait when it has a leader
			end += restoreWait
		}
		for w.scheduler.Now() < end && !x.converged() && !w.over() {
			x.run(time.Second)
		}
	}
	deadlocked := func() bool { return x.logs.deadlocked(catalog.Partition()) }
	if !x.reach("convergence", func() bool { return x.converged() || deadlocked() }) || deadlocked() {
		return false
	}
	x.logs.check()
	return !w.over() && x.resolveDeadlocks() && x.recoverMissedMoves()
}

// failOver takes a broker away, and checks that the others accept writes and have every safe record.
func (x *rollback) failOver() {
	done := func() bool { return x.load.waiting() == "" }
	x.powerOff(x.brokers[x.random.IntN(len(x.brokers))])
	x.load.probe()
	if x.reach("write after a rollback", done) {
		x.load.readAll()
		x.reach("read after a rollback", done)
	}
}

// trouble starts the faults of processes, disks and the network.
func (x *rollback) trouble() {
	w, c := x.world, x.world.cluster
	w.injecting = true
	c.repeat(w.options.CrashEvery, func() { c.any().crash("at a random moment") })
	if engine.Chance(x.random, 50) {
		c.network.Trouble(c.repeat, leadersOf(c))
	}
}

func (x *rollback) powerOff(b *Broker) {
	b.staysDown = true
	b.losePower("until it is started again")
}

func (x *rollback) startWithin(b *Broker, limit time.Duration) {
	x.within(limit, func() {
		if b.staysDown = false; b.instance.Over() {
			b.Start()
		}
	})
}

func (x *rollback) within(limit time.Duration, f func()) {
	x.world.scheduler.At(x.world.cluster.scope, time.Duration(x.random.Int64N(int64(limit))), f)
}

// run lets time pass, and reports whether all invariants have held.
func (x *rollback) run(d time.Duration) bool {
	w := x.world
	w.scheduler.Run(w.scheduler.Now()+d, w.over)
	return !w.over()
}

// reach is World.reach for a condition that is too slow to evaluate after every step.
func (x *rollback) reach(phase string, settled func() bool) bool {
	reached, next := false, time.Duration(0)
	return x.world.reach(phase, func() bool {
		if now := x.world.scheduler.Now(); now >= next {
			reached, next = settled(), now+pollInterval
		}
		return reached
	})
}

var errRepairRuns = errors.New("the repair has not ended")

// tieredSettings returns the settings of a topic of the rollback phase.
func (x *rollback) tieredSettings() map[string]string {
	if !x.tiered {
		return nil
	}
	return map[string]string{catalog.RemoteStorageEnable: "true", localMillis: "200", "segment.ms": "300"}
}

// takeOver does what `troupe tier takeover --keep local` does, because clients have written since
// the loss. It reports whether that has left no problem.
func (x *rollback) takeOver() bool {
	if !x.tiered {
		return true
	}
	l := x.load
	l.call("take over the bucket in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		admin.New(r).ChangeBucket(partitions.BucketChange{Takeover: true}, func(err error) { accept(err) })
	})
	if !x.reach("takeover", x.converged) {
		return false
	}
	for _, t := range l.topics {
		if x.world.operator.catalog().Topics.At(t.partition.Topic) == nil {
			continue
		}
		request := partitions.TierRepair{ID: 1, Action: partitions.TierKeepLocal}
		l.call("adopt the uploads of", t.partition, func(r *actors.Router, accept func(error) bool) {
			r.RepairTier(t.partition, request, func(a partitions.TierRepairAnswer) {
				switch {
				case a.Err != nil:
				case !a.Done:
					a.Err = errRepairRuns
				case a.Problem != "":
					a.Err = errors.New(a.Problem)
					request.ID++
				}
				accept(a.Err)
			})
		})
	}
	return x.reach("adoption", x.converged)
}
