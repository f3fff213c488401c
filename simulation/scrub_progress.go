package simulation

import "troupe/partitions"

// LoadScrubProgress lets the scrub resume on real files. With the twin, each start begins a new pass.
func (d *logRecorder) LoadScrubProgress() partitions.ScrubProgress {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		return disk.LoadScrubProgress()
	}
	return partitions.ScrubProgress{}
}

// SaveScrubProgress stores what LoadScrubProgress returns.
func (d *logRecorder) SaveScrubProgress(p partitions.ScrubProgress) error {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		return disk.SaveScrubProgress(p)
	}
	return nil
}

// Congested reports whether the scrub must slow down.
func (d *logRecorder) Congested() bool {
	disk, ok := d.brokerDisk.(*RealDisk)
	return ok && disk.Congested()
}
