package simulation

import (
	"errors"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
)

// Abandon sets a replica's log aside if the disk has real files, and otherwise deletes it.
func (d *logRecorder) Abandon(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		return disk.Abandon(p, r, now)
	}
	return "", d.Remove(p, r)
}

// RemoveUnregistered deletes what a failed creation has left, if the disk has real files.
func (d *logRecorder) RemoveUnregistered(p id.Partition, r id.Replica) error {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		return disk.RemoveUnregistered(p, r)
	}
	return nil
}

// HasAbandoned reports whether a log may have been set aside. Only then are the next two methods called.
func (d *logRecorder) HasAbandoned() bool {
	disk, ok := d.Logs.(*disk.RealDisk)
	return ok && disk.HasAbandoned()
}

// Abandoned lists the logs that were set aside.
func (d *logRecorder) Abandoned() ([]partitions.AbandonedLog, error) {
	return d.Logs.(*disk.RealDisk).Abandoned()
}

// DeleteAbandoned deletes one of them.
func (d *logRecorder) DeleteAbandoned(l partitions.AbandonedLog) error {
	return d.Logs.(*disk.RealDisk).DeleteAbandoned(l)
}

// Salvage opens a log for reading. Only wal can read what is left of a damaged one.
func (d *logRecorder) Salvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		return disk.Salvage(p, r)
	}
	log, err := d.Open(p, r)
	if err == nil && log.Recovered().Damage != nil {
		return nil, nil, errors.Join(partitions.ErrDamaged, log.Close())
	}
	return log, nil, err
}

// CompactRegister compacts the register if the disk has real files.
func (d *logRecorder) CompactRegister(below id.Replica) error {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		return disk.CompactRegister(below)
	}
	return nil
}

// LoadScrubProgress lets the scrub resume on real files. With the twin, each start begins a new pass.
func (d *logRecorder) LoadScrubProgress() partitions.ScrubProgress {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		return disk.LoadScrubProgress()
	}
	return partitions.ScrubProgress{}
}

// SaveScrubProgress stores what LoadScrubProgress returns.
func (d *logRecorder) SaveScrubProgress(p partitions.ScrubProgress) error {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		return disk.SaveScrubProgress(p)
	}
	return nil
}

// Congested reports whether the scrub must slow down.
func (d *logRecorder) Congested() bool {
	disk, ok := d.Logs.(*disk.RealDisk)
	return ok && disk.Congested()
}

// SetFeatureLevel implements actors.Disk.
func (d *logRecorder) SetFeatureLevel(level id.Level) {
	d.level = max(d.level, level)
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		disk.SetFeatureLevel(level)
	}
}

// UseJournal implements actors.Disk.
func (d *logRecorder) UseJournal(run func(job func()), report func(error)) {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		disk.UseJournal(run, report)
	}
}

// TickJournal implements actors.Disk.
func (d *logRecorder) TickJournal(now time.Duration) {
	if disk, ok := d.Logs.(*disk.RealDisk); ok {
		disk.TickJournal(now)
	}
}
