package membership

import (
	"slices"

	"troupe/partitions/id"
)

// Load is what a site already holds: its replicas, and the partitions that prefer it as their
// leader.
type Load struct{ Replicas, Leaders int }

// Extend places new partitions and leaves existing ones where they are. It needs only each site's
// load, so its cost does not grow with the number of existing partitions.
//
// Each new replica goes to the site with the fewest, and the preferred leader is the replica whose
// site leads the fewest. The ring breaks ties. Racks, draining sites and full sites are treated as
// in Place. Place does not move what Extend has placed, as long as no site is added or removed.
func Extend(sites []Site, held func(id.Node) Load, partitions []Assignment) []Assignment {
	l := newLayout(sites, partitions)
	replicas, leaders := make([]int, len(l.sites)), make([]int, len(l.sites))
	for i, s := range l.sites {
		load := held(s.Node)
		replicas[i], leaders[i] = load.Replicas, load.Leaders
	}
	for i := range l.placed {
		p := &l.placed[i]
		for len(p.at) < p.want {
			site := l.lightest(p, replicas, func(site int) bool { return l.permits(p, site) })
			l.put(i, site)
			replicas[site]++
		}
		if len(p.at) > 0 {
			first := l.lightest(p, leaders, func(site int) bool { return slices.Contains(p.at, site) })
			toFront(p.at, slices.Index(p.at, first))
			leaders[first]++
		}
	}
	return l.assignments()
}

// lightest returns the least loaded site that satisfies fit. Ties go to the first in the
// partition's ring order.
func (l *layout) lightest(p *placed, load []int, fit func(site int) bool) int {
	best := -1
	for _, site := range p.order {
		if fit(site) && (best < 0 || load[site] < load[best]) {
			best = site
		}
	}
	return best
}
