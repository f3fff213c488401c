package actors

import (
	"cmp"
	"encoding/binary"

	"troupe/actors/internal/capacity"
	"troupe/actors/internal/delta"
)

// A broker sends its periodic lists as changes to the ones that it sent before.
//
//	23 leader changes     changes of { partition | term u64 }, as in frame 5, ordered by partition
//	24 capacity changes   disk | changes of replica, ordered by replica ID: see frame_capacity.go
//	25 resend             kind u8, 23 or 24: such a frame did not fit the sender's copy
//
//	changes   from u64 | to u64 | count u32, count × removed position u32 |
//	          count u32, count × item
//
// from and to are the digests of the list before and after: see delta.List. If from is 0, the items
// are the whole list. Otherwise each one is new, or replaces the one with its partition or replica.
const changesHeader = 2*8 + 2*4

var (
	ledFormat = delta.Format[led]{
		Compare: func(a, b led) int { return comparePartitions(a.partition, b.partition) },
		Append:  appendLed,
	}
	capacityFormat = delta.Format[capacity.Replica]{
		Compare: func(a, b capacity.Replica) int { return cmp.Compare(a.ID, b.ID) },
		Append:  appendCapacityReplica,
	}
)

func changesBytes[T comparable](c delta.Changes[T], itemBytes int) int {
	return changesHeader + 4*len(c.Removed) + itemBytes*len(c.Put)
}

func appendChanges[T comparable](b []byte, f delta.Format[T], c delta.Changes[T]) []byte {
	b = binary.LittleEndian.AppendUint32(appendNumbers(b, int64(c.From), int64(c.To)), uint32(len(c.Removed)))
	for _, position := range c.Removed {
		b = binary.LittleEndian.AppendUint32(b, position)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(c.Put)))
	for _, item := range c.Put {
		b = f.Append(b, item)
	}
	return b
}

func readChanges[T comparable](r *frameReader, itemBytes int, readItem func() T) delta.Changes[T] {
	c := delta.Changes[T]{From: r.u64(), To: r.u64()}
	c.Removed = make([]uint32, r.count(4))
	for i := range c.Removed {
		c.Removed[i] = r.u32()
	}
	c.Put = make([]T, r.count(itemBytes))
	for i := range c.Put {
		c.Put[i] = readItem()
	}
	return c
}

func leaderChangesFrame(c delta.Changes[led]) []byte {
	return appendChanges(startFrame(frameLeaderChanges, changesBytes(c, leaderBytes)), ledFormat, c)
}

func (r *frameReader) leaderChanges() (delta.Changes[led], error) {
	c := readChanges(r, leaderBytes, r.led)
	return c, r.end("leader changes")
}

// capacityChangesFrame encodes a report with changes in place of its replicas.
func capacityChangesFrame(report *capacity.Report, c delta.Changes[capacity.Replica]) []byte {
	b := startFrame(frameCapacityChanges, capacityDiskBytes+changesBytes(c, capacityReplicaBytes))
	return appendChanges(appendCapacityDisk(b, report), capacityFormat, c)
}

// capacityChanges returns a report without replicas, and their changes.
func (r *frameReader) capacityChanges() (*capacity.Report, delta.Changes[capacity.Replica], error) {
	report := r.capacityDisk()
	c := readChanges(r, capacityReplicaBytes, r.capacityReplica)
	return report, c, r.end("capacity changes")
}

func resendFrame(kind byte) []byte { return append(startFrame(frameResend, 1), kind) }

func (r *frameReader) resend() (kind byte, err error) {
	kind = r.u8()
	r.short = r.short || kind != frameLeaderChanges && kind != frameCapacityChanges
	return kind, r.end("resend")
}
