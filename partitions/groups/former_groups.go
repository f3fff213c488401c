package groups

import (
	"slices"

	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// The deletion or expiry of a group is undone by setting its offsets again. Those do not say where the group
// would have started in other partitions, or in topics that it was yet to read. So its subscriptions and its horizon
// outlive it, and return with the first offsets that a tool sets. A member that just starts a new group of the name
// is not affected.

// formerGroup is what remains of a deleted group.
type formerGroup struct {
	name          string
	deleted       id.Timestamp
	horizon       id.Timestamp // not 0
	subscriptions []Subscription
}

// These limit the size of a state machine's former groups, apart from the newest, and their age. Changing one changes
// the result of replicated commands.
const (
	maxFormerBytes  = 128 << 10
	maxFormerMillis = 7 * 24 * 3600 * 1000
)

func (g *formerGroup) size() int {
	entries := 1 + len(g.subscriptions)
	for i := range g.subscriptions {
		entries += len(g.subscriptions[i].Deletions)
	}
	return len(g.name) + entries*subscriptionBytes
}

// keepFormer is called before a group is deleted.
func (f *StateMachine) keepFormer(g *Group) {
	f.keepHorizon(g, 0)
	if _, found := f.horizons[g.Name]; !found || !f.resumes(g) {
		return
	}
	f.inheritFormer(g)
	for i := range g.Commits { // a partition that an undo leaves out must start over
		f.noteDeletion(g.Name, g.Commits[i].Partition, Unread)
	}
	f.former = append(f.former, formerGroup{g.Name, f.clock, f.horizons[g.Name].time, f.subscriptions[g.Name]})
	first := len(f.former) - 1
	for size := 0; first > 0; first-- {
		if size += f.former[first-1].size(); size > maxFormerBytes {
			break
		}
	}
	f.former = slices.Delete(f.former, 0, first)
}

// hasOldFormer reports whether a former group is beyond its age at some time.
func (f *StateMachine) hasOldFormer(at id.Timestamp) bool {
	return len(f.former) > 0 && at-f.former[0].deleted > maxFormerMillis
}

// dropOldFormer precedes every command.
func (f *StateMachine) dropOldFormer() {
	for f.hasOldFormer(f.clock) {
		f.former = slices.Delete(f.former, 0, 1)
	}
}

// inheritFormer gives a group without members what remains of a deleted one of its name. That is older than
// what the group has, so it skips less.
func (f *StateMachine) inheritFormer(g *Group) {
	n := slices.IndexFunc(f.former, func(former formerGroup) bool { return former.name == g.Name })
	if n < 0 {
		return
	}
	f.horizons[g.Name] = keptHorizon{time: f.former[n].horizon, resumes: true}
	for i, s := range f.subscriptions[g.Name] { // the deleted group might have read these topics from their creation
		f.subscriptions[g.Name][i] = Subscription{Topic: s.Topic}
	}
	for _, s := range f.former[n].subscriptions {
		if i, found := FindSubscription(f.subscriptions[g.Name], s.Topic); found {
			f.subscriptions[g.Name][i] = s
		} else {
			f.subscriptions[g.Name] = slices.Insert(f.subscriptions[g.Name], i, s)
		}
	}
	f.former = slices.Delete(f.former, n, n+1)
}

// codeFormer codes a part of a snapshot. A subscription is as in codeSubscriptions:
//
//	count uvarint | count × { name text | deleted varint | horizon varint | count uvarint | count × subscription }
func (f *StateMachine) codeFormer(c *codec.Coder) {
	codec.List(c, &f.former, func(g *formerGroup) {
		codec.Text(c, &g.name)
		codec.Int(c, &g.deleted)
		if codec.Int(c, &g.horizon); g.horizon == 0 {
			c.Refuse()
		}
		codec.List(c, &g.subscriptions, func(s *Subscription) { s.code(c) })
	})
}
