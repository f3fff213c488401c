package transactions

import "troupe/partitions/id"

// Clock returns the newest time of a command.
func (f *StateMachine) Clock() id.Timestamp { return f.clock }

// Redate applies a partitions.EntryRedate: every id and open transaction ages from that time.
func (f *StateMachine) Redate(at id.Timestamp) {
	f.clock = at
	for _, r := range f.records { // any order: independent
		r.updated, r.last.started = at, min(r.last.started, at)
		if r.open.number != 0 {
			r.open.started = at
		}
	}
}
