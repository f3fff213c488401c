package native

import (
	"fmt"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// errZonesUnknown stops a backup or a standby of an earlier release, which would take the scheduled
// records for finished.
var errZonesUnknown = fmt.Errorf("the queue has scheduled records, which this client cannot export; "+
	"use a newer troupe command or client: %w", queues.ErrInvalid)

// queueSchedule converts a status, which may be nil.
func queueSchedule(s *queues.ScheduleStatus, now id.Timestamp) *protocol.QueueSchedule {
	if s == nil {
		return nil
	}
	p := &protocol.QueueSchedule{Scheduled: s.Scheduled, NextDue: s.NextDue, HeldBytes: s.HeldBytes, Blocked: s.Blocked}
	if s.NextDue != 0 {
		p.OverdueMillis = int64(max(now-s.NextDue, 0))
	}
	for _, z := range s.Zones {
		p.Zones = append(p.Zones, protocol.QueueZone{
			First: z.First, Next: z.Next, Count: z.Count, Time: z.Cursor.Time, Offset: z.Cursor.Offset, Latest: z.Latest,
		})
	}
	return p
}

func queueZones(zones []protocol.QueueZone) (all []queues.Zone) {
	for _, z := range zones {
		all = append(all, queues.Zone{
			Span: queues.Span{First: z.First, Next: z.Next}, Count: z.Count,
			Cursor: queues.Cursor{Time: z.Time, Offset: z.Offset}, Latest: z.Latest,
		})
	}
	return all
}
