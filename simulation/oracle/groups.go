package oracle

import (
	"cmp"
	"maps"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// This file checks consumer groups: no two members of a group own a partition at the same time, and
// committed offsets never decrease.

// shared is a partition that a group reads.
type shared struct {
	group     string
	partition id.Partition
}

func (s shared) compare(other shared) int {
	return cmp.Or(cmp.Compare(s.group, other.group), s.partition.Compare(other.partition))
}

// owners checks that no partition is assigned to a member while another still owns it.
func (o *Oracle) owners() *Violation {
	all := map[shared][]*Tenure{}
	for _, t := range o.history.Tenures {
		if t.Until > t.From {
			s := shared{t.Group, t.Partition}
			all[s] = append(all[s], t)
		}
	}
	for _, s := range slices.SortedFunc(maps.Keys(all), shared.compare) {
		tenures := all[s] // ordered by start time
		last := tenures[0]
		for _, t := range tenures[1:] {
			if t.From < last.Until && t.Member != last.Member {
				return NewViolation("two-owners",
					"%v was consumed by two members of group %s at once: %s (from %s to %s) and %s (from %s to %s)",
					s.partition, s.group,
					last.Member, Moment(last.From), Moment(last.Until), t.Member, Moment(t.From), Moment(t.Until))
			}
			if t.Until > last.Until {
				last = t
			}
		}
	}
	return nil
}

// lateCommits returns the commits with an unknown outcome that alone explain a fetched offset. Such
// a commit may have reached the coordinator after later ones of its member, through another broker.
func (o *Oracle) lateCommits() []*GroupCommit {
	type position struct {
		shared
		at id.Offset
	}
	unexplained := map[position]bool{}
	for _, a := range o.history.Offsets {
		unexplained[position{shared{a.Group, a.Partition}, a.Offset}] = true
	}
	for _, c := range o.history.Commits {
		if c.Completed != Never {
			delete(unexplained, position{shared{c.Group, c.Partition}, c.Offset})
		}
	}
	return slices.DeleteFunc(slices.Clone(o.history.Commits), func(c *GroupCommit) bool {
		return !unexplained[position{shared{c.Group, c.Partition}, c.Offset}]
	})
}

// committed checks that every offset that a group fetched was committed for that topic ID, and that
// the offsets never decrease.
func (o *Oracle) committed() *Violation {
	wanted, observed := map[shared]map[id.Offset]bool{}, map[shared][]observation{}
	late := o.lateCommits()
	for _, c := range o.history.Commits {
		s := shared{c.Group, c.Partition}
		if wanted[s] == nil {
			wanted[s] = map[id.Offset]bool{protocol.NoOffset: true}
		}
		wanted[s][c.Offset] = true
		overwrites := func(l *GroupCommit) bool {
			return shared{l.Group, l.Partition} == s && l.Member == c.Member && l.Invoked < c.Invoked
		}
		if c.Completed != Never && !slices.ContainsFunc(late, overwrites) {
			observed[s] = append(observed[s], observation{invoked: c.Invoked, completed: c.Completed, at: c.Offset})
		}
	}
	for _, a := range o.history.Offsets {
		s := shared{a.Group, a.Partition}
		if a.Offset != protocol.NoOffset && !wanted[s][a.Offset] {
			return NewViolation("commit-invented",
				"group %s fetched offset %d for %v at %s, but that offset was never committed",
				s.group, a.Offset, s.partition, Moment(a.Completed))
		}
		observed[s] = append(observed[s], observation{invoked: a.Invoked, completed: a.Completed, at: max(a.Offset, 0)})
	}
	for _, s := range slices.SortedFunc(maps.Keys(observed), shared.compare) {
		if q, floor := lower(observed[s], 0, func(observation) bool { return true }); q != nil && !o.Harmed[s.partition].Excuses() {
			return NewViolation("commit-fell",
				"group %s had committed offset %d for %v, but the lower offset %d was returned for a later request, "+
					"sent at %s",
				s.group, floor, s.partition, q.at, Moment(q.invoked))
		}
	}
	return nil
}
