package queues

import "troupe/partitions/id"

// Held returns the lowest offset that the queue still needs, which may lie below the log start. Inherited
// retention deletes nothing from there on. It covers the backlog, the unfinished records, including those
// that await their dead letter, the kept records and the zones.
func (s *State) Held() id.Offset {
	held := s.start()
	if len(s.Zones) > 0 {
		held = min(held, s.Zones[0].First)
	}
	if len(s.Kept) > 0 {
		held = min(held, s.Kept[0].First)
	}
	return held
}
