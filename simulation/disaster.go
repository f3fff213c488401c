package simulation

import (
	"fmt"
	"time"

	"troupe/actors/admin"

	"troupe/actors"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// disaster is the last phase of the runs without a rollback. It injects losses without asking whether
// the cluster can survive them (disaster_faults.go), and then judges the outcome by what they have hit:
//
//	load ──► load, moves and losses ──► transient faults end ──► judge replicas ──► write ──► read
//
// A partition with an intact majority must recover, and for any other, status must say why it does not
// (disaster_checker.go). No partition may serve a wrong or deleted record, or skip one (disaster_load.go).
// Lost brokers stay lost, and small disks stay small.
type disaster struct {
	*rollback // restarts the brokers without the earlier checkers, which need a surviving history
	topics    []*disasterTopic
	before    *catalog.State // before the first loss

	lost    map[id.Node]*Broker         // dead for good, or wiped
	damaged map[id.Replica]id.Partition // ever, even if repaired since
	torn    map[id.Partition]bool       // some of its damage can look like a torn write
	sizes   map[*Broker]int64           // the bytes of logs that fit on a small disk

	// A single broker does not start with a damaged catalog, which leaves little to judge. So most of its runs
	// spare that.
	sparesCatalog bool
	refused       bool // it has refused to start, and has named the damage
}

const (
	disasterWarmUp = time.Second
	disasterTime   = 4 * time.Second
)

// testDisaster runs the phase, if the seed has it.
func (w *World) testDisaster() {
	// With two brokers the catalog has one replica. If that is torn, it reuses IDs that the other broker still has.
	tooFew := w.several() && len(w.cluster.present()) < rollbackReplicas
	if w.over() || w.rollback != nil || tooFew || !w.isWhole() || !w.plan.Strike(fault.Disaster, "in the last phase") {
		return
	}
	x := &disaster{
		rollback: newRollback(w, w.streams.Named("disaster")),
		lost:     map[id.Node]*Broker{}, damaged: map[id.Replica]id.Partition{}, sizes: map[*Broker]int64{},
		torn: map[id.Partition]bool{},
	}
	w.trace.Event("run", "disaster", "%s", fault.Disaster.Meaning())
	x.wrapDisk = func(d *forkDisk) actors.Disk { return smallDisk{d, x.sizes} }
	x.mayExit = x.explainsExit
	if x.prepare() && x.strike() {
		x.judge()
	}
}

func (x *disaster) prepare() bool {
	if !x.setUp() {
		return false
	}
	balancing := fmt.Sprint(engine.Chance(x.random, 50))
	x.world.trace.Event("operator", "balancing", "%s", balancing)
	command := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.AutoBalanceEnable: balancing}}
	x.load.call("change a setting in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		admin.New(r).AlterSettings(command, func(err error) { accept(err) })
	})
	for n, replicas := range []int{1, 3, 3, catalog.MaxReplicas} {
		x.createTopic(fmt.Sprintf("exposed-%d", n), min(replicas, maxReplicas(len(x.brokers))))
	}
	if !x.reach("disaster setup", x.converged) {
		return false
	}
	x.before, x.load.running = x.world.operator.catalog(), true
	for _, t := range x.topics {
		t.operate()
	}
	return x.run(disasterWarmUp)
}

// strike injects the losses, ends the other faults, and leaves time for transient problems to pass.
func (x *disaster) strike() bool {
	w := x.world
	x.trouble()
	if engine.Chance(x.random, 40) {
		x.shrinkDisks()
	}
	faults := []func(*Broker){x.corrupt, x.corrupt, x.corrupt, x.corruptJournal, x.loseBroker, x.move, x.drain}
	if !w.several() {
		faults, x.sparesCatalog = faults[:4], engine.Chance(x.random, 70) // the other faults need a second broker
	}
	for range engine.Between(x.random, 1, 8) {
		b, fault := x.brokers[x.random.IntN(len(x.brokers))], faults[x.random.IntN(len(faults))]
		x.within(disasterTime, func() { fault(b) })
	}
	if !x.run(disasterTime + time.Second) {
		return false
	}
	w.injecting, x.load.running = false, false
	w.trace.Event("run", "settle", "no more faults are injected")
	w.cluster.Heal()
	return x.run(settleTime)
}

func (x *disaster) judge() {
	x.world.hooks.describe = hook[func() string]{func() string { return "; " + x.unexplained() }}
	explained := func() bool { return x.unexplained() == "" }
	if !x.reach("recovery after a disaster", explained) {
		return
	}
	for _, t := range x.topics {
		t.probe()
	}
	// Even the partitions that need not serve get time to respond.
	if x.run(commandTimeout) && x.reach("service after a disaster", explained) {
		x.countOutcomes()
	}
}
