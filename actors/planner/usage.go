package planner

import "troupe/partitions/id"

// Usage is what brokers have measured. It is immutable: a new measurement is a new Usage.
type Usage struct {
	// Disks lacks the brokers that have not reported. They count as having room.
	Disks map[id.Node]DiskSpace
	// Partitions lacks the partitions that are not measured. They count as empty and idle.
	Partitions map[id.Partition]PartitionUsage
	// Copied has the bytes that the new replicas of moving partitions already hold. The rest of the
	// partition's size is reserved on their disks.
	Copied map[id.Replica]int64
}

// DiskSpace is the size and the free space of a broker's disk in bytes, both without its reserve.
type DiskSpace struct{ Total, Free int64 }

// PartitionUsage is the size and the traffic of a partition.
type PartitionUsage struct {
	Bytes     int64 // on the local disk of its largest replica
	WriteRate int64 // bytes per second, averaged over minutes
}

// Crowded reports whether the disk is so full that replicas should leave it.
func (d DiskSpace) Crowded() bool { return d.Total > 0 && 5*d.Free < d.Total }
