package health

import (
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// WorkLeft says how much a plan has left to copy, how long that takes, and how many moves it hides.
// It returns "" if the plan copies and hides nothing.
func WorkLeft(plan *protocol.PlanMovesResponse) string {
	var parts []string
	if left := bytesToCopy(plan.Moving) + bytesToCopy(plan.Next); left > 0 {
		parts = append(parts, display.BytesText(left)+" left to copy, "+timeLeft(plan.SecondsLeft))
	}
	if held := bytesToCopy(plan.Held); held > 0 {
		parts = append(parts, display.BytesText(held)+" deferred")
	}
	if plan.Hidden > 0 {
		parts = append(parts, display.Plural(plan.Hidden, "reassignment")+" not shown, of topics that you may not describe")
	}
	return strings.Join(parts, "; ")
}

func bytesToCopy(moves []protocol.PlannedMove) (bytes int64) {
	for _, m := range moves {
		bytes += m.Bytes
	}
	return bytes
}

func timeLeft(seconds int64) string {
	unit, name := int64(1), "second"
	switch {
	case seconds <= 0:
		return "time left unknown until the copies make progress"
	case seconds >= 3*3600:
		unit, name = 3600, "hour"
	case seconds >= 2*60:
		unit, name = 60, "minute"
	}
	return "about " + display.Plural((seconds+unit/2)/unit, name) + " at the current rate"
}
