package groups

import (
	"cmp"
	"slices"

	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// The deletion or expiry of a group is undone by setting its offsets again. No list of offsets names the topics
// that the group was yet to read, so the horizon outlives the group, and returns with the first offsets that a
// tool sets. A member that just starts a new group of the name is not affected.

// formerHorizon is the horizon of a deleted group.
type formerHorizon struct {
	group string
	time  id.Timestamp
}

// maxFormerHorizons is how many a state machine keeps. Changing it changes the result of replicated commands.
const maxFormerHorizons = 1000

// rememberHorizon is called before a group is deleted. An earlier horizon of the name stays, if there is one.
func (f *StateMachine) rememberHorizon(g *Group) {
	f.keepHorizon(g, 0)
	kept, found := f.horizons[g.Name]
	if !found || !f.resumes(g) {
		return
	}
	former := formerHorizon{g.Name, cmp.Or(f.takeFormerHorizon(g.Name), kept.time)}
	if len(f.formerHorizons) >= maxFormerHorizons {
		f.formerHorizons = slices.Delete(f.formerHorizons, 0, 1)
	}
	f.formerHorizons = append(f.formerHorizons, former)
}

// inheritHorizon gives a group without members the horizon of a deleted one of its name, if there is one.
func (f *StateMachine) inheritHorizon(g *Group) {
	if time := f.takeFormerHorizon(g.Name); time != 0 {
		f.horizons[g.Name] = keptHorizon{time: time, resumes: true}
	}
}

// takeFormerHorizon removes and returns the horizon of a deleted group, or returns 0.
func (f *StateMachine) takeFormerHorizon(group string) id.Timestamp {
	i := slices.IndexFunc(f.formerHorizons, func(h formerHorizon) bool { return h.group == group })
	if i < 0 {
		return 0
	}
	time := f.formerHorizons[i].time
	f.formerHorizons = slices.Delete(f.formerHorizons, i, i+1)
	return time
}

// codeFormerHorizons codes a part of a snapshot:
//
//	count uvarint | count × { group text | time varint }
func (f *StateMachine) codeFormerHorizons(c *codec.Coder) {
	codec.List(c, &f.formerHorizons, func(h *formerHorizon) {
		codec.Text(c, &h.group)
		if codec.Int(c, &h.time); h.time == 0 {
			c.Refuse()
		}
	})
}
