package actors

import (
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// plainDisk is the base of fake disks: it has no journal, and stores only quarantines beside the logs.
type plainDisk struct {
	quarantines  sync.Map
	onScrubStart func() // may be nil
}

func (*plainDisk) RemoveUnregistered(id.Partition, id.Replica) error { return nil }
func (*plainDisk) CompactRegister(id.Replica) error                  { return nil }
func (*plainDisk) HasAbandoned() bool                                { return false }
func (*plainDisk) Abandoned() ([]partitions.AbandonedLog, error)     { return nil, nil }
func (*plainDisk) DeleteAbandoned(partitions.AbandonedLog) error     { return nil }
func (*plainDisk) Diverged() ([]string, error)                       { return nil, nil }
func (*plainDisk) SetFeatureLevel(id.Level)                          {}
func (*plainDisk) UseJournal(func(func()), func(error))              {}
func (*plainDisk) TickJournal(time.Duration)                         {}
func (*plainDisk) SaveScrubProgress(partitions.ScrubProgress) error  { return nil }
func (*plainDisk) Congested() bool                                   { return false }

func (d *plainDisk) LoadScrubProgress() partitions.ScrubProgress {
	if d.onScrubStart != nil {
		d.onScrubStart()
	}
	return partitions.ScrubProgress{}
}

func (d *plainDisk) SaveQuarantine(_ id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	d.quarantines.Store(r, q)
	return nil
}

func (d *plainDisk) LoadQuarantine(_ id.Partition, r id.Replica) (partitions.StoredQuarantine, error) {
	stored, _ := d.quarantines.Load(r)
	q, _ := stored.(partitions.StoredQuarantine)
	return q, nil
}

// The null disk never loses a replica.

func (*nullDisk) Abandon(id.Partition, id.Replica, id.Timestamp) (string, error)      { return "", nil }
func (*nullDisk) KeepDiverged(id.Partition, id.Replica, id.Timestamp) (string, error) { return "", nil }

func (d *nullDisk) Salvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	log, err := d.Open(p, r)
	return log, nil, err
}

// The memory disk deletes the logs that a real one would keep.

func (d *memoryDisk) Abandon(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	return "", d.Remove(p, r)
}

func (d *memoryDisk) KeepDiverged(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	return "", d.Remove(p, r)
}
