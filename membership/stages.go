package membership

import (
	"cmp"
	"math"
	"slices"

	"troupe/partitions/id"
)

// complete gives every partition its number of replicas.
func (l *layout) complete() {
	for _, p := range l.placed {
		l.keep(p)
	}
	l.fillAll()
}

// fillAll adds all missing replicas. Room goes to lost ones first, then to drains, and then to growth.
// It evens out what costs no further copy: where the new replicas go, which of too many remain, and
// the leaders of those partitions.
func (l *layout) fillAll() {
	short := l.filter(func(p *placed) bool { return !p.busy && len(p.at) < p.want })
	for _, lost := range []bool{true, false} {
		for _, p := range short {
			if l.hasLost(p) == lost {
				l.fill(p, min(p.replicas, len(p.given.Nodes)))
			}
		}
	}
	for _, p := range short {
		l.grow(p)
		l.chooseFirstLeader(p)
	}
	for _, p := range l.placed {
		if !p.busy && (!slices.Equal(p.at, p.was) || len(p.given.Nodes) > min(len(p.at)+len(p.draining), p.replicas)) {
			l.mark(p, AimReplicas)
		}
	}
	l.changed = l.filter(func(p *placed) bool { return p.aim != 0 })
	l.left = math.MaxInt
	balance{layout: l, role: asReplica, exact: true}.settle(l.changed)
	l.leadChanged()
}

// keep leaves a partition's replicas in place. Of too many, it keeps those that racks permit.
func (l *layout) keep(p *placed) {
	if len(p.was) > p.want {
		for _, site := range p.was {
			if len(p.at) < p.want && l.inRack(p, site) < p.maxPerRack && !l.sites[site].Down {
				p.at = append(p.at, site)
			}
		}
	}
	for _, site := range p.was {
		if len(p.at) < p.want && !slices.Contains(p.at, site) {
			p.at = append(p.at, site)
		}
	}
	l.tally(p, 1)
}

// hasLost reports whether a partition has a replica that is lost, or on a draining node that is down.
func (l *layout) hasLost(p *placed) bool {
	return len(p.was)+len(p.draining) < len(p.given.Nodes) ||
		slices.ContainsFunc(p.draining, func(n id.Node) bool { return slices.Contains(l.stranded, n) })
}

// fill adds replicas until a partition has the given number. One in the wrong rack is better than none.
func (l *layout) fill(p *placed, replicas int) {
	l.resize(p, replicas)
	for len(p.at) < p.want {
		to := l.bestSite(p, -1, func(site int) bool { return l.accepts(p, site, requiredPercent) })
		if to < 0 {
			for site, s := range l.sites {
				l.lacksRoom[site] = l.lacksRoom[site] || !s.Full && !slices.Contains(p.at, site)
			}
			return
		}
		if l.inRack(p, to) >= p.maxPerRack && l.waitsForRack(p) {
			return
		}
		l.tally(p, -1)
		p.at = append(p.at, to)
		l.tally(p, 1)
	}
}

// grow adds the replicas that a partition should have beyond its previous number.
func (l *layout) grow(p *placed) {
	before := p.replicas
	l.fill(p, max(p.given.Replicas, 1))
	if !l.oddGrowth || len(p.at) == p.want {
		return
	}
	if len(p.at) > before && len(p.at)%2 == 0 {
		l.tally(p, -1)
		p.at = p.at[:len(p.at)-1]
		l.tally(p, 1)
	}
	l.resize(p, max(len(p.at), before))
}

// chooseFirstLeader gives a partition without data the leader that leads the fewest.
func (l *layout) chooseFirstLeader(p *placed) {
	if len(p.was) == 0 && len(p.at) > 0 {
		l.move(p, asLeader, p.at[0], slices.MinFunc(p.at, func(a, b int) int {
			own := count(a == p.at[0]) - count(b == p.at[0]) // the counts include p
			return cmp.Or(count(l.sites[a].Down)-count(l.sites[b].Down),
				p.topic.on(a, asLeader)-p.topic.on(b, asLeader)-own, l.totals[a][asLeader]-l.totals[b][asLeader]-own)
		}), AimReplicas)
	}
}

// bestSite returns the site for a new replica that serves the aims best, or -1 if none satisfies fit.
// from is the site of the replica that it replaces, or -1.
func (l *layout) bestSite(p *placed, from int, fit func(site int) bool) int {
	best, bestRank := -1, [4]int{}
	for site := range l.sites {
		if !fit(site) {
			continue
		}
		rank := [4]int{
			max(l.inRack(p, site)+count(from < 0 || l.racks[from] != l.racks[site]), p.maxPerRack), l.pressure(p, site),
			p.topic.on(site, asReplica), l.totals[site][asReplica],
		}
		order := slices.Compare(rank[:], bestRank[:])
		if at := p.given.Partition; best < 0 || order < 0 || order == 0 && l.ring.distance(at, site) < l.ring.distance(at, best) {
			best, bestRank = site, rank
		}
	}
	return best
}

// moveReplicas makes the moves that copy data.
func (l *layout) moveReplicas() {
	movable := l.filter(func(p *placed) bool { return !p.given.Pinned })
	l.left = cmp.Or(l.scope.Limit, math.MaxInt)
	l.separateRacks(movable)
	l.freeSpace(movable)
	balance{layout: l, role: asReplica, copies: true}.settle(movable)
	l.leadChanged()
}

// leadChanged chooses the preferred leaders of the partitions whose assignments change anyway.
func (l *layout) leadChanged() {
	l.left = math.MaxInt
	changed := l.filter(func(p *placed) bool { return p.aim != 0 && !p.busy && !p.given.Pinned })
	balance{layout: l, role: asLeader, exact: true}.settle(changed)
}

// moveLeaders changes preferred leaders. The newest assignment may be an operator's transfer, so it
// changes only if evenness cannot be restored without it.
func (l *layout) moveLeaders() {
	l.left = cmp.Or(l.scope.Limit, math.MaxInt)
	movable := l.filter(func(p *placed) bool { return !p.busy && !p.given.Pinned && len(p.at) > 1 })
	older, b := withoutNewest(movable), balance{layout: l, role: asLeader}
	for again := true; again; again = l.spreadTraffic(older) {
		if len(older) < len(movable) {
			b.settle(older)
		}
		b.settle(movable)
	}
}

// withoutNewest leaves out the partition whose version is higher than all others, if there is one.
func withoutNewest(all []*placed) []*placed {
	newest, alone := 0, false
	for i, p := range all {
		if v := all[newest].given.Version; p.given.Version >= v {
			newest, alone = i, i == 0 || p.given.Version > v
		}
	}
	if !alone {
		return all
	}
	return slices.Concat(all[:newest], all[newest+1:])
}
