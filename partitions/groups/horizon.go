package groups

import (
	"cmp"
	"slices"

	"troupe/partitions/codec"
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
	// purged is set if the group's commits all went with their topics, and no member has committed since. It tells
	// the group from one that never commits.
	purged bool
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

// keepHorizon stores a group's horizon, unless it is stored. began is the start of its run, or 0. A group
// without subscriptions gets none, because the cluster may be below feature level catalog.SafeDefaults.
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

// beforePurge keeps the horizon of a group whose commits are all in topics that are about to be removed.
func (f *StateMachine) beforePurge(g *Group, topics []id.TopicID) {
	if len(g.Commits) == 0 || slices.ContainsFunc(g.Commits, func(o Commit) bool { return !slices.Contains(topics, o.Partition.Topic) }) {
		return
	}
	f.keepHorizon(g, 0)
	if kept, found := f.horizons[g.Name]; found {
		f.horizons[g.Name] = keptHorizon{time: kept.time, purged: true}
	}
}

// codeHorizon codes a group's kept horizon in a snapshot. The time is 0 if it has none:
//
//	time varint | unless it is 0: committed u8 | purged u8
func (f *StateMachine) codeHorizon(c *codec.Coder, group string) {
	kept := f.horizons[group]
	if codec.Int(c, &kept.time); kept.time == 0 {
		return
	}
	c.Bool(&kept.committed)
	c.Bool(&kept.purged)
	if c.Reading() {
		f.horizons[group] = kept
	}
}
