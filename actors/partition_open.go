package actors

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"troupe/actors/internal/keys"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/replica"
)

// replicaSpec describes how to open a partition's replica, according to the catalog. It is
// immutable, and is read on the pool.
type replicaSpec struct {
	address  *address
	founders []partitions.Placed
	settings partitions.Settings
	// assignment is the partition's assignment in the catalog, or zero while that is unknown.
	assignment      replica.Assignment
	limits          replica.Limits
	newStateMachine func() partitions.StateMachine // nil for ordinary partitions
	// survivor is the replica on this node whose log this replica inherits, or 0.
	survivor id.Replica
	// create allows creating the log if the replica has never existed here.
	create bool
}

// replicaInstance is one run of a partition's replica: everything that ends at a restart. Either
// replica or quarantine is set.
type replicaInstance struct {
	log        partitions.Log // nil in quarantine when there is nothing to read from
	replica    *replica.Replica
	quarantine *replica.Quarantine
	keys       keyindex.Index // as it was loaded, until the feature takes it
}

// openLog opens the replica's log, and creates it first if the replica is new. It returns
// partitions.ErrDamaged if nothing of the log can be read.
func (p *replicaSpec) openLog(s *shared) (partitions.Log, error) {
	if p.survivor != 0 {
		return p.inherit(s)
	}
	at, replica := p.address.partition, p.address.replica
	if !s.seams.Disk.Registered(replica) {
		if err := p.createLog(s); err != nil {
			return nil, err
		}
	}
	log, err := s.seams.Disk.Open(at, replica)
	if err != nil && s.quarantines.reused(at, replica) {
		return nil, fmt.Errorf("the restored catalog lists a log that this broker does not have: %w", partitions.ErrDamaged)
	}
	return log, err
}

// createLog creates the log of a new replica. A founder gets an initial checkpoint; any other
// replica starts empty.
func (p *replicaSpec) createLog(s *shared) error {
	at, r := p.address.partition, p.address.replica
	if !p.create {
		return fmt.Errorf("this data directory has no log for replica %d: %w", r, partitions.ErrUnavailable)
	}
	var initial *partitions.Checkpoint // nil if everything comes with the first snapshot
	var state partitions.HardState
	if slices.Contains(p.founders, partitions.Placed{Replica: r, Node: s.node}) {
		var c partitions.Checkpoint
		c, state = replica.Birth(p.founders)
		initial = &c
	}
	if err := s.seams.Disk.Create(at, r, initial, state); err != nil {
		return fmt.Errorf("cannot create replica %d: %w", r, err)
	}
	return nil
}

// start creates a replica for an open log, or a quarantine if the log is damaged.
func (p *replicaSpec) start(s *shared, log partitions.Log, o openRequest) (*replicaInstance, error) {
	l := &replicaInstance{log: log}
	if err := s.quarantines.save(p.address.partition, p.address.replica); err != nil {
		return nil, err
	}
	stored, err := s.quarantines.load(p.address.partition, p.address.replica)
	if err != nil {
		return nil, err
	}
	if damage := cmp.Or(stored.Err(), o.damage); damage != nil {
		l.quarantine = replica.NewQuarantine(log, damage)
		return l, nil
	}
	// The catalog's replica opens before the levelGate, so its formats depend on the level.
	l.replica, err = replica.New(replica.Options{
		Partition: p.address.partition, Replica: p.address.replica, Node: s.node,
		Log: log, Fold: p.newStateMachine, Settings: p.settings, Limits: p.limits, CatchUp: s.catchUp.QuotaOf(p.address.partition), Full: s.fullRecently,
		Prove: o.afterFailure, Congested: s.congested, Buffers: s.entryBuffers(), SerialWrites: true, Queues: s.queueConfig,
		ExtendCheckpoints: func() bool { return s.level() >= catalog.GapCounts }, FollowerReads: s.followerReads,
		Demoted: s.demoted, MayCheckpoint: s.checkpoints.allow, RoundTrip: s.roundTrip, WriteTime: s.peerWriteTime,
		Clock: s.clocks.status, ScheduleCacheBytes: s.queueing.ScheduleCacheBytes,
		Integrity: func() bool { return s.level() >= catalog.Integrity }, Restored: s.restored(p.address.partition),
		ExtendMessages: func() bool { return s.level() >= catalog.Maintenance },
		Readmitted:     !s.readmission.withAll && s.readmission.active.Load(),
		AfterTermSkip:  s.afterTermSkip(p.address.partition), BackgroundReads: true,
		FullNow: s.fullFor(p.address.partition), Contact: s.contactFor(p.address), MaySleep: s.sleeps,
		Holders: func() []partitions.Holder { return s.router.Catalog().Holders(p.address.partition.Topic) },
		Refusal: p.address.heldGauge.refuses, DatesRecords: func() bool { return s.level() >= catalog.SafeDefaults },
	}, s.seams.Clock.Now())
	if errors.Is(err, partitions.ErrDamaged) {
		l.replica, l.quarantine = nil, replica.NewQuarantine(log, err)
		return l, nil
	}
	if err == nil {
		l.keys, err = keys.Load(log, l.replica, p.address.replica)
	}
	return l, err
}
