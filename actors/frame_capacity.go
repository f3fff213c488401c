package actors

import (
	"troupe/actors/internal/capacity"
	"troupe/partitions/id"
)

// The parts of a capacity.Report, which brokers send each other as changes: see frame_changes.go.
//
//	disk      measured u8 | opening u8 | file system u64 | free i64 | copy rate i64
//	replica   partition | replica u64 | bytes i64 | write rate i64 | incoming u8
//
// No i64 is negative.
const (
	capacityDiskBytes    = 2 + 3*8
	capacityReplicaBytes = partitionBytes + 3*8 + 1
)

func appendCapacityDisk(b []byte, r *capacity.Report) []byte {
	return appendNumbers(appendBool(appendBool(b, r.Measured), r.Opening), int64(r.FileSystem), r.Free, r.CopyRate)
}

func appendCapacityReplica(b []byte, r capacity.Replica) []byte {
	return appendBool(appendNumbers(appendPartition(b, r.Partition), int64(r.ID), r.Bytes, r.WriteRate), r.Incoming)
}

// capacityDisk reads a report up to its replicas.
func (r *frameReader) capacityDisk() *capacity.Report {
	report := &capacity.Report{
		Measured: r.bool(), Opening: r.bool(), FileSystem: r.u64(), Free: int64(r.u64()), CopyRate: int64(r.u64()),
	}
	r.short = r.short || min(report.Free, report.CopyRate) < 0
	return report
}

func (r *frameReader) capacityReplica() capacity.Replica {
	one := capacity.Replica{
		Partition: r.partition(), ID: id.Replica(r.u64()),
		Bytes: int64(r.u64()), WriteRate: int64(r.u64()), Incoming: r.bool(),
	}
	r.short = r.short || min(one.Bytes, one.WriteRate) < 0
	return one
}
