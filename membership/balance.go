package membership

import (
	"cmp"
	"math/bits"
	"slices"
)

// balance evens out one role, first within each topic and then in total. Each shift takes one unit
// of load from a site to one that has at least two fewer, and makes no topic less even. So it ends.
//
// A shift that copies data is a single move, which helps even if no other is carried out. Other
// shifts may be chains of moves (chain.go).
type balance struct {
	*layout
	role   role
	copies bool // replicas that have data may move
	exact  bool // the partitions change anyway, so there is no reason to tolerate a difference

	topic *topicLoad  // whose counts are the load; nil for the totals
	units [][]*placed // for each site, what it could give away
	done  []bool      // for each site, whether it was found unable to give anything away
}

// settle shifts load by moving the given partitions, which are in order, until no shift helps.
func (b balance) settle(movable []*placed) {
	if len(movable) == 0 || len(b.sites) == 0 {
		return
	}
	topics := byTopic(movable)
	for before := 0; b.left != before && b.left > 0; {
		before = b.left
		for _, ofTopic := range topics {
			if b.topic = ofTopic[0].topic; b.topic.counts != nil {
				b.level(ofTopic)
			}
		}
		b.topic = nil
		b.level(movable)
	}
}

func (b *balance) load(site int) int {
	if b.topic != nil {
		return b.topic.on(site, b.role)
	}
	return b.totals[site][b.role]
}

// compare orders sites by load, and then by their totals.
func (b *balance) compare(x, y int) int {
	return cmp.Or(b.load(x)-b.load(y), b.totals[x][b.role]-b.totals[y][b.role], x-y)
}

// manySites is the number of sites above which no data is copied between totals that differ by two.
// Among so many, a join often leaves such a pair, and evening it out would add much to a small share.
const manySites = 10

// uneven reports whether two loads differ by enough for a shift.
func (b *balance) uneven(high, low int) bool {
	tolerance := low / 20
	switch {
	case b.topic != nil || b.exact:
		tolerance = 0
	case b.copies && low > 0 && len(b.sites) > manySites:
		tolerance = max(tolerance, 1)
	}
	return high-low > 1+tolerance
}

// level makes shifts for the current load, each from the most loaded site that can give.
func (b *balance) level(movable []*placed) {
	b.units, b.done = nil, make([]bool, len(b.sites))
	blocked := map[[2]int]bool{}
	for b.left > 0 {
		from, lowest := -1, b.load(0)
		for site := range b.sites {
			lowest = min(lowest, b.load(site))
			if !b.done[site] && (from < 0 || b.compare(site, from) > 0) {
				from = site
			}
		}
		if from < 0 || !b.uneven(b.load(from), lowest) {
			return
		}
		if b.units == nil {
			b.units = b.bySite(movable, b.role)
		}
		if b.copies {
			b.shiftReplica(from, blocked)
		} else {
			b.shiftChain(b.load(from))
		}
	}
}

// shiftReplica moves a site's cheapest replica to the least loaded site that can take one. blocked
// remembers the pairs of sites for which a long search found none.
func (b *balance) shiftReplica(from int, blocked map[[2]int]bool) {
	var targets []int
	for to := range b.sites {
		if b.uneven(b.load(from), b.load(to)) && !blocked[[2]int{from, to}] {
			targets = append(targets, to)
		}
	}
	slices.SortFunc(targets, b.compare)
	var closedRacks []int // those to which none of the site's replicas may move
	for _, to := range targets {
		if slices.Contains(closedRacks, b.racks[to]) || b.sites[to].Full || !b.sites[to].within(0, evenPercent) {
			continue
		}
		if !slices.ContainsFunc(b.units[from], func(p *placed) bool { return b.racksPermit(p, from, to) }) {
			closedRacks = append(closedRacks, b.racks[to])
			continue
		}
		var best *placed
		for _, p := range b.units[from] {
			if b.permits(p, from, to) && p.topic.on(from, b.role) > p.topic.on(to, b.role) && b.cheaper(p, best, from, to) {
				best = p
			}
		}
		if best != nil {
			b.pass(best, from, to)
			return
		}
		if len(b.units[from]) > len(b.sites) {
			blocked[[2]int{from, to}] = true
		}
	}
	b.done[from] = true
}

// permits reports whether the aims before evenness allow a move.
func (b *balance) permits(p *placed, from, to int) bool {
	if b.role == asLeader {
		return to != from && !b.sites[to].Down
	}
	if !b.copies && p.had(from) && !p.had(to) {
		return false
	}
	return b.racksPermit(p, from, to) && b.accepts(p, to, evenPercent)
}

// pass makes one move.
func (b *balance) pass(p *placed, from, to int) {
	aim := AimTotals
	if b.topic != nil {
		aim = AimTopic
	}
	b.move(p, b.role, from, to, aim)
	i := slices.Index(b.units[from], p)
	b.units[from], b.units[to] = slices.Delete(b.units[from], i, i+1), append(b.units[to], p)
	b.left--
}

// cheaper reports whether p should move instead of q, which may be nil. The ring breaks ties.
func (b *balance) cheaper(p, q *placed, from, to int) bool {
	if q == nil {
		return true
	}
	x, y := b.cost(p, from, to), b.cost(q, from, to)
	if order := slices.Compare(x[:], y[:]); order != 0 {
		return order < 0
	}
	order := cmp.Compare(b.ring.distance(p.given.Partition, to), b.ring.distance(q.given.Partition, to))
	return cmp.Or(order, p.index-q.index) < 0
}

// smallBytes is the size below which all replicas are equally cheap to move.
const smallBytes = 1 << 20

// cost ranks the moves between two sites. Earlier elements count first.
func (b *balance) cost(p *placed, from, to int) [8]int64 {
	version := int64(p.given.Version)
	if b.role == asLeader {
		return [8]int64{int64(count(!p.had(to))), version}
	}
	return [8]int64{
		int64(count(p.had(from)) - count(p.had(to))), // whether it takes a further copy
		int64(count(p.busy)),
		int64(count(p.given.Recent)) * version,
		int64(p.topic.on(to, asReplica) - p.topic.on(from, asReplica)), // the least even topic first
		int64(bits.Len64(uint64(p.given.Bytes / smallBytes))),          // sizes within a factor of two are alike
		int64(count(p.aim != 0)),                                       // one replica of a partition at a time
		int64(count(p.at[0] == from)),                                  // followers first
		version,
	}
}
