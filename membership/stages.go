package membership

import (
	"cmp"
	"math"
	"slices"
)

// complete gives every partition its number of replicas.
func (l *layout) complete() {
	for _, p := range l.placed {
		l.keep(p)
	}
	l.fillAll()
}

// fillAll adds all missing replicas. It evens out what costs no further copy: where the new replicas
// go, which of too many remain, and who leads those partitions.
func (l *layout) fillAll() {
	for _, p := range l.placed {
		if !p.busy {
			l.fill(p)
		}
	}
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

// fill adds a partition's missing replicas. A replica in the wrong rack is better than none.
func (l *layout) fill(p *placed) {
	for len(p.at) < p.want {
		to := l.bestSite(p, -1, func(site int) bool { return l.accepts(p, site, requiredPercent) })
		if to < 0 {
			for site, s := range l.sites {
				l.lacksRoom[site] = l.lacksRoom[site] || !s.Full && !slices.Contains(p.at, site)
			}
			break
		}
		l.tally(p, -1)
		p.at = append(p.at, to)
		l.tally(p, 1)
	}
	if !slices.Equal(p.at, p.was) || len(p.given.Nodes) > min(len(p.at)+len(p.draining), p.given.Replicas) {
		l.mark(p, AimReplicas)
	}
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
	if !l.scope.TotalsOnly {
		l.freeSpace(movable)
	}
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
	for again := true; again; again = !l.scope.TotalsOnly && l.spreadTraffic(older) {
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
