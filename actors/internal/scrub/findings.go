package scrub

import (
	"slices"

	"troupe/partitions"
)

// recheckTurn marks the scrub of an earlier finding. No step of a pass has it.
const recheckTurn = 0

// recheck verifies the findings from before the start, each once its partition has opened. A damaged
// replica would otherwise look healthy until a pass reaches that segment again.
func (s *scrubber[R]) recheck() {
	s.unchecked = slices.DeleteFunc(s.unchecked, func(f partitions.ScrubFinding) bool {
		_, left := s.split(f.Partition)
		if len(left) == 0 || left[0].Partition() != f.Partition {
			return true
		}
		if left[0].Opening() {
			return false
		}
		s.broker.Send(left[0].Actor(), Request{to: s.self, turn: recheckTurn, place: f})
		return true
	})
}

// updateFindings saves a segment that has failed, or forgets one that verifies again.
func (s *scrubber[R]) updateFindings(m scrubbed) {
	all := s.progress.Findings[:]
	i := slices.IndexFunc(all, func(f partitions.ScrubFinding) bool { return f.Partition == m.place.Partition })
	switch {
	case m.skipped || s.state.stopping.Load():
		return
	case m.failed && i >= 0:
		all[i] = m.place
	case m.failed:
		copy(all[1:], all)
		all[0] = m.place
	case i >= 0 && all[i] == m.place:
		copy(all[i:], all[i+1:])
		all[len(all)-1] = partitions.ScrubFinding{}
	default:
		return
	}
	s.save()
}
