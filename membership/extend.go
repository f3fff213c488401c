package membership

import "troupe/partitions/id"

// Load is what a site already holds: its replicas, and the partitions that prefer it as their
// leader.
type Load struct{ Replicas, Leaders int }

// Extend places new partitions with the aims of Plan, and leaves existing ones where they are. It
// needs only each site's load, so its cost does not grow with the number of existing partitions.
//
// To add to a topic, include its existing partitions, marked as Busy. held must count them too.
func Extend(sites []Site, held func(id.Node) Load, partitions []Assignment) []Assignment {
	l := newLayout(sites, partitions)
	for _, p := range l.placed {
		if !p.busy {
			p.was = nil
		}
		l.keep(p)
	}
	for i, s := range l.sites {
		load := held(s.Node)
		l.totals[i] = [2]int{asReplica: load.Replicas, asLeader: load.Leaders}
	}
	l.fillAll()
	return l.assignments()
}
