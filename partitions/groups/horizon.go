package groups

import (
	"cmp"

	"troupe/partitions/id"
)

// A group's horizon is the time from which a topic is new to it: shortly before the last commit of its previous
// run, or else the start of its first one. A run lasts while the group has members.

// discoveryMillis is how long a running consumer may take to notice a new topic: twice the default age of
// the clients' metadata.
const discoveryMillis = 10 * 60 * 1000

// keptHorizon is a horizon that was stored before new commits could hide it.
type keptHorizon struct {
	time id.Timestamp
	// committed is set once the current run has committed. Its end then removes the horizon.
	committed bool
}

// horizon returns a group's horizon, or 0 if it has none.
func (f *StateMachine) horizon(g *Group) (horizon id.Timestamp) {
	if kept, found := f.horizons[g.Name]; found {
		return kept.time
	}
	for i := range g.Commits {
		horizon = max(horizon, g.Commits[i].At-discoveryMillis, 1)
	}
	return horizon
}

// keepHorizon stores a group's horizon, unless it is stored. began is the start of its run, or 0.
func (f *StateMachine) keepHorizon(g *Group, began id.Timestamp) {
	if _, found := f.horizons[g.Name]; found || f.subscriptions[g.Name] == nil {
		return
	}
	if horizon := cmp.Or(f.horizon(g), began); horizon != 0 {
		f.horizons[g.Name] = keptHorizon{time: horizon}
	}
}

// beforeCommit prepares a group's horizon for a commit. One without a member, such as a reset, must not move it.
func (f *StateMachine) beforeCommit(g *Group) {
	if len(g.Members) == 0 {
		f.keepHorizon(g, 0)
	} else if kept, found := f.horizons[g.Name]; found && !kept.committed {
		f.horizons[g.Name] = keptHorizon{time: kept.time, committed: true}
	}
}
