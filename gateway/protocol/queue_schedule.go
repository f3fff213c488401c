package protocol

import (
	"encoding/binary"

	"troupe/partitions/id"
)

// QueueSchedule describes the records that a scheduled queue holds back in one partition.
type QueueSchedule struct {
	// Scheduled counts the records that are not due yet. The due ones count as QueuePartition.Waiting.
	Scheduled int64
	// NextDue is the earliest due time among the records that are held back, or 0 if there is none. If it
	// has passed, OverdueMillis says by how much.
	NextDue       id.Timestamp
	OverdueMillis int64
	// HeldBytes estimates the size of the log that retention by age cannot delete because of them.
	HeldBytes int64
	// Blocked says why due records cannot be delivered. It is usually empty.
	Blocked string
	// Zones locates the records, if the request asked for that.
	Zones []QueueZone
}

// QueueZone is a part of the log with scheduled records. Of the records from First to below Next, those
// wait whose timestamp and offset, compared in that order, are at least Time and Offset.
type QueueZone struct {
	First, Next id.Offset
	Count       int64 // of the waiting records; an upper bound will do
	Time        id.Timestamp
	Offset      id.Offset
	Latest      id.Timestamp // an upper bound of their timestamps
}

func (s *QueueSchedule) layout() []field {
	return []field{
		intField("scheduled", &s.Scheduled, 0), intField("next_due", &s.NextDue, 0),
		intField("overdue_ms", &s.OverdueMillis, 0), intField("held_bytes", &s.HeldBytes, 0),
		textField("blocked", &s.Blocked), zonesField(&s.Zones),
	}
}

// zoneBytes is the encoded size of a QueueZone: its fields in order, as big-endian 64-bit integers.
const zoneBytes = 6 * 8

func (z *QueueZone) numbers() [6]*int64 {
	return [...]*int64{
		(*int64)(&z.First), (*int64)(&z.Next), &z.Count, (*int64)(&z.Time), (*int64)(&z.Offset), (*int64)(&z.Latest),
	}
}

// zonesField is a list of zones in one bin, which is left out if the list is empty. As maps, the zones
// of a large queue would exceed MaxElements.
func zonesField(v *[]QueueZone) field {
	return field{
		key:  "zones",
		omit: func() bool { return len(*v) == 0 },
		write: func(w *writer) {
			b := make([]byte, 0, zoneBytes*len(*v))
			for i := range *v {
				for _, n := range (*v)[i].numbers() {
					b = binary.BigEndian.AppendUint64(b, uint64(*n))
				}
			}
			w.copied(b)
		},
		read: func(r *reader) {
			b := r.bin()
			if *v = nil; len(b)%zoneBytes != 0 {
				r.fail("want a multiple of %d bytes, got %d", zoneBytes, len(b))
				return
			}
			for len(b) > 0 {
				var z QueueZone
				for _, n := range z.numbers() {
					*n, b = int64(binary.BigEndian.Uint64(b)), b[8:]
				}
				*v = append(*v, z)
			}
		},
	}
}
