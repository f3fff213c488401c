package membership

import "slices"

// minRackLimit returns the lowest per-rack limit with which all replicas still fit.
func minRackLimit(sizes []int, replicas int) int {
	for limit := 1; ; limit++ {
		capacity := 0
		for _, size := range sizes {
			capacity += min(size, limit)
		}
		if capacity >= replicas {
			return limit
		}
	}
}

// inRack counts a partition's replicas in the rack of a site.
func (l *layout) inRack(p *placed, site int) (n int) {
	for _, other := range p.at {
		n += count(l.racks[other] == l.racks[site])
	}
	return n
}

// racksPermit reports whether a replica can move without exceeding the limit of another rack.
func (l *layout) racksPermit(p *placed, from, to int) bool {
	return l.racks[from] == l.racks[to] || l.inRack(p, to) < p.maxPerRack
}

// waitsForRack reports whether a drain should wait instead of using the wrong rack. It does if no
// replica is lost, and a site in the right rack is only down or stalled.
func (l *layout) waitsForRack(p *placed) bool {
	if len(p.draining) == 0 || l.hasLost(p) {
		return false
	}
	for site, s := range l.sites {
		returns := s.Down || s.Full && s.Size > 0 && !s.Crowded()
		if returns && s.Fits(p.given.Bytes) && !slices.Contains(p.at, site) && l.inRack(p, site) < p.maxPerRack {
			return true
		}
	}
	return false
}

// separateRacks moves replicas out of racks that have too many of one partition.
func (l *layout) separateRacks(movable []*placed) {
	for _, p := range movable {
		excess := func(site int) bool { return l.inRack(p, site) > p.maxPerRack }
		for slices.ContainsFunc(p.at, excess) {
			to := l.bestSite(p, -1, func(site int) bool {
				return l.inRack(p, site) < p.maxPerRack && l.accepts(p, site, requiredPercent)
			})
			if to < 0 {
				break
			}
			from := -1
			for _, site := range p.at {
				if excess(site) && (from < 0 || p.topic.on(site, asReplica) >= p.topic.on(from, asReplica)) {
					from = site
				}
			}
			l.move(p, asReplica, from, to, AimRacks)
		}
	}
}
