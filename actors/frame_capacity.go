package actors

import (
	"encoding/binary"

	"troupe/actors/internal/capacity"
	"troupe/partitions/id"
)

// From feature level 22 on, brokers send each other a capacity.Report.
//
//	16 capacity   measured u8 | opening u8 | file system u64 | free i64 | copy rate i64 |
//	              count u32, count × { partition | replica u64 | bytes i64 | write rate i64 | incoming u8 }
//
// No i64 is negative.
const (
	capacityHeader       = 2 + 3*8 + 4
	capacityReplicaBytes = partitionBytes + 3*8 + 1
)

func capacityFrame(r *capacity.Report) []byte {
	b := appendBool(startFrame(frameCapacity, capacityHeader+len(r.Replicas)*capacityReplicaBytes), r.Measured)
	b = appendNumbers(appendBool(b, r.Opening), int64(r.FileSystem), r.Free, r.CopyRate)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(r.Replicas)))
	for _, one := range r.Replicas {
		b = appendPartition(b, one.Partition)
		b = appendBool(appendNumbers(b, int64(one.ID), one.Bytes, one.WriteRate), one.Incoming)
	}
	return b
}

func (r *frameReader) capacity() (*capacity.Report, error) {
	report := &capacity.Report{
		Measured: r.bool(), Opening: r.bool(), FileSystem: r.u64(), Free: int64(r.u64()), CopyRate: int64(r.u64()),
	}
	report.Replicas = make([]capacity.Replica, r.count(capacityReplicaBytes))
	lowest := min(report.Free, report.CopyRate)
	for i := range report.Replicas {
		one := capacity.Replica{
			Partition: r.partition(), ID: id.Replica(r.u64()),
			Bytes: int64(r.u64()), WriteRate: int64(r.u64()), Incoming: r.bool(),
		}
		report.Replicas[i], lowest = one, min(lowest, one.Bytes, one.WriteRate)
	}
	r.short = r.short || lowest < 0
	return report, r.end("capacity")
}

func (n *Node) receiveCapacity(from *peer, body *frameReader) error {
	report, err := body.capacity()
	if err == nil {
		n.shared.capacities.put(from.node, report, n.shared.seams.Clock.Now().Elapsed)
	}
	return err
}
