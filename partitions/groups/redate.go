package groups

import "troupe/partitions/id"

// Clock returns the newest time of a command.
func (f *StateMachine) Clock() id.Timestamp { return f.clock }

// Redate applies a partitions.EntryRedate: every empty group ages from that time.
func (f *StateMachine) Redate(at id.Timestamp) {
	f.clock = at
	for _, g := range f.groups { // any order: independent
		if len(g.Members) == 0 {
			g.Emptied = at
		}
	}
	for _, all := range f.subscriptions { // any order: independent
		redateSubscriptions(all, at)
	}
	for name, horizon := range f.horizons { // any order: independent
		horizon.time, horizon.began, horizon.unread = min(horizon.time, at), min(horizon.began, at), min(horizon.unread, at)
		f.horizons[name] = horizon
	}
	for i, former := range f.former {
		f.former[i].horizon, f.former[i].deleted = min(former.horizon, at), at
		redateSubscriptions(former.subscriptions, at)
	}
	for _, t := range f.pending.transactions { // any order: independent
		t.Started = min(t.Started, at)
	}
}

func redateSubscriptions(all []Subscription, at id.Timestamp) {
	for i := range all {
		all[i].Since = min(all[i].Since, at)
		for n, d := range all[i].Deletions {
			all[i].Deletions[n].At = min(d.At, at)
		}
	}
}
