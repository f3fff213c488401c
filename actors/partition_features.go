package actors

import (
	"troupe/actors/internal/catchup"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
)

// feature is a part of a partition's actor that has its own state and logic, such as compaction. It
// reaches the partition only through a host interface (partition_host.go). All methods run in the
// actor. Those that run in every turn must not allocate.
type feature interface {
	// reset clears the state of the previous instance, before the next one opens.
	reset()
	// start is called once the log has opened with a replica, and not in quarantine.
	start()
	// handle receives each message that the partition itself does not know, in any phase.
	handle(message any)
	// tick is called after the replica's Tick.
	tick()
	// step is called in every turn, after the replica's outbox was carried out. It may give the
	// replica more work. The instance may have failed earlier in the turn.
	step()
	// endTurn is called at the end of a turn if the replica is still running. It starts background
	// work and publishes state, and reports whether the feature needs ticks.
	endTurn() (needsTicks bool)
	// describe adds to the status of a running replica.
	describe(s *partitions.Status)
	// stop is called when the instance ends, even if start was not. Jobs may still be on the pool,
	// and their completions run later.
	stop()
}

// partitionFeatures holds a partition's features by value, so they need no allocation of their own.
type partitionFeatures struct {
	compaction   compactionRunner
	transfer     segmentTransfer
	queues       queueRunner
	transactions transactionSender
	coordination coordination
	repair       logRepair
	tier         tierFeature
	lastCopy     lastCopyCheck
	backlogs     catchUpFeature
	sleeper      sleepRunner
}

// features lists the features in the order in which the actor calls them.
func (f *partitionFeatures) features() [10]feature {
	return [...]feature{
		&f.compaction, &f.transfer, &f.queues, &f.transactions, &f.coordination, &f.repair, &f.tier, &f.lastCopy,
		&f.backlogs, &f.sleeper,
	}
}

// connectFeatures gives each feature its host, and the other features that it uses.
func (p *partition) connectFeatures() {
	base := featureBase{p.shared, p.address}
	p.partitionFeatures = partitionFeatures{
		compaction:   compactionRunner{featureBase: base, host: p},
		transfer:     segmentTransfer{featureBase: base, host: p, compaction: &p.compaction},
		queues:       queueRunner{featureBase: base, host: p, tier: &p.tier.runner, scheduled: scheduleRunner{featureBase: base}},
		transactions: transactionSender{featureBase: base, host: p},
		coordination: coordination{featureBase: base, host: p, transactions: &p.transactions},
		repair:       logRepair{featureBase: base, host: p, transfer: &p.transfer},
		tier:         tierFeature{featureBase: base, host: partitionHost{p}},
		lastCopy:     lastCopyCheck{featureBase: base, host: p},
		backlogs:     catchUpFeature{base, catchup.NewSender(p.catchUp, p.address.partition, partitionHost{p})},
		sleeper:      sleepRunner{featureBase: base, host: p},
	}
	p.tier.reset() // a partition may stop before it opens
}

// featureBase is embedded in every feature. It provides the broker's services, the partition's
// published state, and an empty default for each method of feature.
type featureBase struct {
	*shared
	*address
}

func (*featureBase) reset()                      {}
func (*featureBase) start()                      {}
func (*featureBase) handle(any)                  {}
func (*featureBase) tick()                       {}
func (*featureBase) step()                       {}
func (*featureBase) endTurn() (needsTicks bool)  { return false }
func (*featureBase) describe(*partitions.Status) {}
func (*featureBase) stop()                       {}

// catchUpFeature runs a catchup.Sender.
type catchUpFeature struct {
	featureBase
	sender catchup.Sender
}

func (f *catchUpFeature) tick() { f.sender.Tick() }
func (f *catchUpFeature) stop() { f.sender.Stop() }

func (f *catchUpFeature) endTurn() (needsTicks bool) {
	f.sender.EndTurn()
	return f.sender.NeedsTicks()
}

// tierFeature runs a tiering.Runner.
type tierFeature struct {
	featureBase
	host   partitionHost
	runner tiering.Runner
}

func (f *tierFeature) reset() {
	f.runner = f.tiers.NewRunner(f.host, f.partition, f.replica, &f.tierStall)
}
func (f *tierFeature) step()                         { f.runner.Step() }
func (f *tierFeature) describe(s *partitions.Status) { f.runner.Describe(s) }
func (f *tierFeature) stop()                         { f.runner.Stop() }

func (f *tierFeature) uploadEarly(m tiering.UploadEarly) {
	if f.host.p.serving() {
		f.runner.UploadEarly(m)
	}
}
