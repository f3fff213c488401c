package actors

import (
	"troupe/actors/internal/catchup"
	"troupe/actors/internal/compacting"
	"troupe/actors/internal/env"
	"troupe/actors/internal/keys"
	"troupe/actors/internal/queueing"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
)

// partitionFeatures holds a partition's features by value, so they need no allocation of their own.
type partitionFeatures struct {
	compaction   compacting.Runner
	transfer     segmentTransfer
	queues       queueing.Runner
	transactions transactionSender
	coordination coordination
	repair       logRepair
	tier         tierFeature
	lastCopy     lastCopyCheck
	backlogs     catchUpFeature
	keys         keys.Runner
	sleeper      sleepRunner
}

// features lists the features in the order in which the actor calls them.
func (f *partitionFeatures) features() [11]env.Feature {
	return [...]env.Feature{
		&f.compaction, &f.transfer, &f.queues, &f.transactions, &f.coordination, &f.repair, &f.tier, &f.lastCopy,
		&f.backlogs, &f.keys, &f.sleeper,
	}
}

// connectServices creates what the features of all partitions share.
func (s *shared) connectServices() {
	l := &s.limits
	s.compactions = compacting.NewServices(compacting.Config{
		Broker: brokerHost{s}, Router: s.router, Disk: spaceHost{s}, ClocksAgree: s.clocks.agrees,
		Limits: compacting.Limits{
			Compactions: l.Compactions, CompactionBytes: l.CompactionBytes, SmallPartitionBytes: l.SmallPartitionBytes,
			CompactionRetry: l.CompactionRetry, SpaceEvery: l.SpaceEvery, Delay: l.delay,
		},
	}, s.seams.Clock, s.send)
	s.queueing = &queueing.Services{Config: queueing.Config{
		Broker: brokerHost{s}, Router: s.router, CacheBytes: l.CacheBytes, Lend: s.inflate.lend, Elapsed: s.elapsed,
		CountRead: s.meter.Read,
	}}
	s.keyIndexes = keys.NewServices(keys.Config{
		Broker: brokerHost{s}, Limits: l.Keys, MemoryBytes: l.CacheBytes, Requests: l.Requests,
		Room: s.compactions.Room, Spent: spaceHost{s}.Spent, Pause: s.compactions.Pause, Delay: l.delay,
	})
}

// connectFeatures gives each feature its host, and the other features that it uses.
func (p *partition) connectFeatures() {
	base := featureBase{shared: p.shared, address: p.address}
	p.partitionFeatures = partitionFeatures{
		compaction:   p.compactions.NewRunner(partitionHost{p}, p.address.partition, p.address.replica, &p.compactionStall),
		transfer:     segmentTransfer{featureBase: base, host: p, compaction: &p.compaction},
		queues:       p.queueing.NewRunner(partitionHost{p}, p.address.partition, &p.queueState, &p.tier.runner),
		transactions: transactionSender{featureBase: base, host: p},
		coordination: coordination{featureBase: base, host: p, transactions: &p.transactions},
		repair:       logRepair{featureBase: base, host: p, transfer: &p.transfer},
		tier:         tierFeature{featureBase: base, host: partitionHost{p}},
		lastCopy:     lastCopyCheck{featureBase: base, host: p},
		backlogs:     catchUpFeature{base, catchup.NewSender(p.catchUp, p.address.partition, partitionHost{p})},
		keys:         p.keyIndexes.NewRunner(partitionHost{p}, p.address.partition, p.address.replica),
		sleeper:      sleepRunner{featureBase: base, host: p},
	}
	p.tier.Reset() // a partition may stop before it opens
}

// featureBase is embedded in the features of this package. It provides the broker's services and the
// partition's published state.
type featureBase struct {
	env.NoFeature
	*shared
	*address
}

// catchUpFeature runs a catchup.Sender.
type catchUpFeature struct {
	featureBase
	sender catchup.Sender
}

func (f *catchUpFeature) Tick() { f.sender.Tick() }
func (f *catchUpFeature) Stop() { f.sender.Stop() }

func (f *catchUpFeature) EndTurn() (needsTicks bool) {
	f.sender.EndTurn()
	return f.sender.NeedsTicks()
}

// tierFeature runs a tiering.Runner.
type tierFeature struct {
	featureBase
	host   partitionHost
	runner tiering.Runner
}

func (f *tierFeature) Reset() {
	f.runner = f.tiers.NewRunner(f.host, f.partition, f.replica, &f.tierStall)
}
func (f *tierFeature) Step()                         { f.runner.Step() }
func (f *tierFeature) Describe(s *partitions.Status) { f.runner.Describe(s) }
func (f *tierFeature) Stop()                         { f.runner.Stop() }

func (f *tierFeature) uploadEarly(m tiering.UploadEarly) {
	if f.host.p.serving() {
		f.runner.UploadEarly(m)
	}
}
