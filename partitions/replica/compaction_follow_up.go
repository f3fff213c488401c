package replica

import (
	"time"

	"troupe/partitions/id"
)

const (
	// followUpRollTime is how long the replicas get to close their active segments after a pass.
	followUpRollTime = 5 * time.Second
	// followUpGrace is how long consumers get to read the records that a follow-up pass compacts.
	followUpGrace = 20 * time.Second
)

// followUp schedules one more pass after a requested one. A replica closes its active segment after
// a pass. If records have arrived meanwhile, that segment stays, with the values that the pass has
// removed, until another pass covers them, which the dirty ratio could put off without bound.
//
// Only the leader that took the request knows of it. The zero value schedules nothing.
type followUp struct {
	through id.Offset     // the requested point
	end     id.Offset     // the closed segments end at or below it; 0 until through is settled
	settled time.Duration // when end was first set
}

// due advances the time, and returns the offset that a pass should cover now, or 0.
func (f *followUp) due(now time.Duration, a *applied, minLagMillis int64) id.Offset {
	if f.through == 0 || a.compaction.Settled < f.through {
		return 0
	}
	if f.end == 0 {
		f.settled = now
	}
	switch age := now - f.settled - followUpRollTime; {
	case age < 0:
		f.end = a.next
	case f.end <= max(a.compaction.Through, a.logStart):
		*f = followUp{}
	case (age-followUpGrace).Milliseconds() >= minLagMillis && f.end <= a.stable():
		return f.end
	}
	return 0
}
