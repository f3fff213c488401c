package simulation

import "troupe/partitions/id"

// CompactRegister compacts the register if the disk has real files.
func (d *logRecorder) CompactRegister(below id.Replica) error {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		return disk.registering(disk.CompactRegister(below))
	}
	return nil
}
