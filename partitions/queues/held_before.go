package queues

import (
	"math"

	"troupe/partitions/id"
)

// HeldBefore is Held for a retention that deletes only records with timestamps below cutoff. It ignores the
// zones in which no such record waits, and so does not hold the finished records at their beginning.
func (s *State) HeldBefore(cutoff id.Timestamp) id.Offset {
	rest := *s
	for len(rest.Zones) > 0 && rest.Zones[0].Cursor.Time >= cutoff {
		rest.Zones = rest.Zones[1:]
	}
	return rest.Held()
}

// HeldBefore is State.HeldBefore after the uncommitted updates. A queue that has no state holds nothing.
func (l *Leader) HeldBefore(q ID, cutoff id.Timestamp) id.Offset {
	if i, ok := l.find(q); ok {
		return l.queues[i].State.HeldBefore(cutoff)
	}
	return math.MaxInt64
}
