package protocol

import (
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

func (z *QueueZone) numbers() []*int64 {
	return []*int64{
		(*int64)(&z.First), (*int64)(&z.Next), &z.Count, (*int64)(&z.Time), (*int64)(&z.Offset), (*int64)(&z.Latest),
	}
}

func zonesField(v *[]QueueZone) field { return packedField("zones", v, (*QueueZone).numbers) }
