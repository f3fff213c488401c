package simulation

import (
	"errors"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Abandon sets a replica's log aside if the disk has real files, and otherwise deletes it.
func (d *logRecorder) Abandon(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		return disk.Abandon(p, r, now)
	}
	return "", d.Remove(p, r)
}

// HasAbandoned reports whether a log may have been set aside. Only then are the next two methods called.
func (d *logRecorder) HasAbandoned() bool {
	disk, ok := d.brokerDisk.(*RealDisk)
	return ok && disk.HasAbandoned()
}

// Abandoned lists the logs that were set aside.
func (d *logRecorder) Abandoned() ([]partitions.AbandonedLog, error) {
	return d.brokerDisk.(*RealDisk).Abandoned()
}

// DeleteAbandoned deletes one of them.
func (d *logRecorder) DeleteAbandoned(l partitions.AbandonedLog) error {
	return d.brokerDisk.(*RealDisk).DeleteAbandoned(l)
}

// Salvage opens a log for reading. Only wal can read what is left of a damaged one.
func (d *logRecorder) Salvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		return disk.Salvage(p, r)
	}
	log, err := d.Open(p, r)
	if err == nil && log.Recovered().Damage != nil {
		return nil, nil, errors.Join(partitions.ErrDamaged, log.Close())
	}
	return log, nil, err
}
