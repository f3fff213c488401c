package membership

import (
	"cmp"
	"slices"
)

const (
	// minRate is the write rate, in bytes per second, below which a partition is not worth a transfer.
	minRate = 64 << 10
	// trafficMargin is the hysteresis for write rates. A site gives traffic away only if what it keeps
	// exceeds what the receiver had by 1/trafficMargin of its own. Rates must change by about twice
	// that before the opposite transfer qualifies.
	trafficMargin = 5
)

// traffic changes preferred leaders so that sites lead similar write rates. It leaves the leaders of
// each topic, and their totals, as even as they are.
type traffic struct {
	*layout
	rates []int64     // for each site, of the partitions that it leads
	leads [][]*placed // for each site, the movable partitions that it led at the start
}

// spreadTraffic tries to pass on each busy partition, the busiest first. It reports whether any moved.
func (l *layout) spreadTraffic(movable []*placed) bool {
	busy := slices.DeleteFunc(slices.Clone(movable), func(p *placed) bool { return p.given.WriteRate < minRate })
	if len(busy) == 0 {
		return false
	}
	slices.SortFunc(busy, func(p, q *placed) int {
		return cmp.Or(cmp.Compare(q.given.WriteRate, p.given.WriteRate), p.index-q.index)
	})
	t := traffic{layout: l, rates: make([]int64, len(l.sites)), leads: l.bySite(movable, asLeader)}
	for _, p := range l.placed {
		for _, site := range p.sitesIn(asLeader) {
			t.rates[site] += p.given.WriteRate
		}
	}
	before := l.left
	var targets []int
	for _, p := range busy {
		targets = append(targets[:0], p.at[1:]...)
		slices.SortFunc(targets, func(a, b int) int { return cmp.Or(cmp.Compare(t.rates[a], t.rates[b]), a-b) })
		for _, to := range targets {
			if l.left <= 0 || t.offer(p, p.at[0], to) {
				break
			}
		}
	}
	return l.left < before
}

// offer transfers a leadership if that helps, alone or in exchange for one with at most half its rate.
func (t *traffic) offer(p *placed, from, to int) bool {
	rate, limit := p.given.WriteRate, t.rates[from]-t.rates[to]-t.rates[from]/trafficMargin
	if rate/2 > limit || t.sites[from].Down || t.sites[to].Down {
		return false
	}
	staysEven := func(p *placed, from, to int) bool { return p.topic.on(from, asLeader) > p.topic.on(to, asLeader) }
	if rate <= limit && staysEven(p, from, to) && t.totals[from][asLeader] > t.totals[to][asLeader] {
		t.transfer(p, from, to)
		return true
	}
	var back *placed
	for _, q := range t.leads[to] {
		switch other := q.given.WriteRate; {
		case other > rate/2 || rate-other > limit || q.at[0] != to || !slices.Contains(q.at, from):
		case q.topic != p.topic && (!staysEven(p, from, to) || !staysEven(q, to, from)):
		case back == nil || other < back.given.WriteRate:
			back = q
		}
	}
	if back != nil {
		t.transfer(p, from, to)
		t.transfer(back, to, from)
	}
	return back != nil
}

func (t *traffic) transfer(p *placed, from, to int) {
	t.move(p, asLeader, from, to, AimTraffic)
	t.rates[from] -= p.given.WriteRate
	t.rates[to] += p.given.WriteRate
	t.left--
}
