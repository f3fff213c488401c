package groups

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/codec"
)

// A static member of a heartbeat or streams group stops with EpochAway, and keeps its place until its
// session ends. It reads nothing meanwhile, so whatever is revoked from it is free at once, and another
// client may take its instance id. Any other heartbeat of the member ends its absence.
//
// From feature level catalog.SafeDefaults on, that is stored in Member.Away. Below it, the member releases
// only what was revoked when it left, and a new coordinator takes it for running.
//
// A command, response or snapshot with such a member has its own kind or version. It has the racks of
// consumers, and ends with one byte for each member, which is 1 if it is away:
//
//	+--------------+------------------------+--------------+-----+-------------+
//	| other fields | racks (rack_codec.go)  | first member | ... | last member |
//	+--------------+------------------------+--------------+-----+-------------+
//
// In a snapshot, these bytes of all groups follow everything else. testdata/away.txt pins the bytes.

func hasAway(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.Away })
}

func codeAway(c *codec.Coder, members []Member) {
	for i := range members {
		c.Bool(&members[i].Away)
	}
}

// isRunning reports whether the group has a member that is not away.
func (g *Group) isRunning() bool {
	return slices.ContainsFunc(g.Members, func(m Member) bool { return !m.Away })
}

// stepAway adds a member's temporary leave to a revision, unless it has sent another heartbeat since.
func (c *Coordinator) stepAway(g *activeGroup, r *revision, m *Member) {
	if a := g.members[m.ID]; a == nil || !a.reader.away {
		return
	}
	if !m.Away && c.atLevel(catalog.SafeDefaults) {
		m = r.edit(m)
		m.Away = true
	}
	r.releaseRevoked(m)
}

// releaseAway frees what the revision revokes from members that are away.
func (r *revision) releaseAway() {
	for _, m := range r.put { // any order: members are independent
		if m.Away {
			r.releaseRevoked(m)
		}
	}
}

// releaseRevoked frees all that a member has yet to release.
func (r *revision) releaseRevoked(m *Member) {
	if m.numRevoking() == 0 {
		return
	}
	if m = r.edit(m); m.Thread != nil {
		m.Thread.disown(m.Thread.Active.revoking(), m.Thread.standbys().revoking())
	} else {
		m.disown(m.revoking())
	}
	r.released = append(r.released, m.ID)
}

// awayResponse confirms a temporary leave.
func (q *report) awayResponse() Answer {
	if q.thread != nil {
		return &StreamsBeaten{Epoch: EpochAway}
	}
	return &Beaten{Member: q.Member, Epoch: EpochAway}
}
