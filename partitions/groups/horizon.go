package groups

import (
	"cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// A group's horizon is the time from which a topic is new to it: shortly before the last commit of its previous
// run, or else the start of its first one. A run lasts while the group has members.

// discoveryMillis is how long a running consumer may take to notice a new topic: twice the default age of
// the clients' metadata.
const discoveryMillis = 10 * 60 * 1000

// keptHorizon is a stored horizon. It lasts at least as long as its group, so resets, deletions of offsets and purges
// cannot move it.
type keptHorizon struct {
	time id.Timestamp
	// committed is set once the current run has committed. Its end then advances the horizon.
	committed bool
	// resumes is set once the group has run with commits, or has lost some with their topic. It tells a group
	// whose commits are gone from one that never commits.
	resumes bool
	// imported is set from when a group arrives with a restore or a migration until the end of its first run that commits.
	// The times of this cluster do not say which of the copied topics it had seen.
	imported bool
	// began is the start of the current run, or 0. A new coordinator could not tell it from the sessions.
	began id.Timestamp
	// unread is the time from which records count while the group has no commits, or 0. A run may have had nothing to commit,
	// or have failed too soon, so only one that lasts for discoveryMillis moves it: to that long before its end.
	unread id.Timestamp
}

// horizon returns a group's horizon, or 0 if it has none.
func (f *StateMachine) horizon(g *Group) id.Timestamp {
	return cmp.Or(f.horizons[g.Name].time, horizonOfCommits(g))
}

func horizonOfCommits(g *Group) (horizon id.Timestamp) {
	for i := range g.Commits {
		horizon = max(horizon, g.Commits[i].At-discoveryMillis, 1)
	}
	return horizon
}

// resumes reports whether a group is known to commit its offsets.
func (f *StateMachine) resumes(g *Group) bool {
	return len(g.Commits) > 0 || f.horizons[g.Name].resumes
}

// keepHorizon stores a group's horizon before its commits change, or when it starts to run. began is the start of
// its run, or 0. A group without subscriptions gets none, because the cluster may be below feature level
// catalog.SafeDefaults.
func (f *StateMachine) keepHorizon(g *Group, began id.Timestamp) {
	kept, found := f.horizons[g.Name]
	if !found {
		kept.time = cmp.Or(horizonOfCommits(g), began)
		if kept.time == 0 || f.subscriptions[g.Name] == nil {
			return
		}
	}
	ran := len(g.Members) > 0 || !found && g.Kind != Offsets
	kept.resumes = kept.resumes || ran && len(g.Commits) > 0
	kept.began, kept.unread = cmp.Or(kept.began, began), cmp.Or(kept.unread, began)
	f.horizons[g.Name] = kept
}

// keepRun is keepHorizon for a running group, in a command that needs feature level catalog.SafeDefaults.
func (f *StateMachine) keepRun(g *Group, began id.Timestamp) {
	if _, found := f.horizons[g.Name]; !found && began != 0 {
		f.horizons[g.Name] = keptHorizon{time: cmp.Or(horizonOfCommits(g), began)}
	}
	f.keepHorizon(g, began)
}

// beforeCommit prepares a group's horizon for a commit. One without a member, such as a reset, must not move it.
func (f *StateMachine) beforeCommit(g *Group) {
	if len(g.Members) == 0 {
		f.keepHorizon(g, 0)
		f.inheritFormer(g)
	} else if kept, found := f.horizons[g.Name]; found && !kept.committed {
		kept.committed, kept.resumes = true, true
		f.horizons[g.Name] = kept
	}
}

// markImported sets keptHorizon.imported.
func (f *StateMachine) markImported(g *Group) {
	f.keepHorizon(g, 0)
	if kept, found := f.horizons[g.Name]; found {
		kept.imported = true
		f.horizons[g.Name] = kept
	}
}

// storeRun proposes the start of a group's run, unless that is stored or on its way.
func (c *Coordinator) storeRun(g *Group) {
	if g == nil || len(g.Members) == 0 || g.Kind == Share || c.machine.horizons[g.Name].began != 0 ||
		c.term == 0 || !c.atLevel(catalog.SafeDefaults) {
		return
	}
	if active, oldest := c.groups[g.Name], c.oldestSession(g, anyMember); oldest != nil && !active.storingRun {
		active.storingRun = true
		c.propose(&subscribe{Group: g.Name, Began: oldest.began}, func(error) { active.storingRun = false })
	}
}

// endRun is called when a group's last member has left. It advances the horizon if the run committed.
func (f *StateMachine) endRun(g *Group, at id.Timestamp) {
	if kept, found := f.horizons[g.Name]; kept.committed {
		f.horizons[g.Name] = keptHorizon{time: cmp.Or(horizonOfCommits(g), kept.time), resumes: true}
	} else if found {
		if kept.began != 0 && kept.began <= at-discoveryMillis {
			kept.unread = at - discoveryMillis
		}
		kept.began = 0
		f.horizons[g.Name] = kept
	}
}

// beforePurge keeps the horizon of a group that is about to lose commits with their topic.
func (f *StateMachine) beforePurge(g *Group) {
	f.keepHorizon(g, 0)
	if kept, found := f.horizons[g.Name]; found {
		kept.resumes = true
		f.horizons[g.Name] = kept
	}
}

// codeHorizon codes a group's kept horizon in a snapshot. The time is 0 if it has none:
//
//	time varint | unless it is 0: committed u8 | resumes u8 | imported u8 | began varint | unread varint
func (f *StateMachine) codeHorizon(c *codec.Coder, group string) {
	kept := f.horizons[group]
	if codec.Int(c, &kept.time); kept.time == 0 {
		return
	}
	c.Bool(&kept.committed)
	c.Bool(&kept.resumes)
	c.Bool(&kept.imported)
	codec.Int(c, &kept.began)
	codec.Int(c, &kept.unread)
	if c.Reading() {
		f.horizons[group] = kept
	}
}
