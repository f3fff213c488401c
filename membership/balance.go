package membership

import (
	"cmp"
	"slices"
)

// share is the even load of a site. If the units do not divide evenly, low and high differ by one
// and both count as even, so that nothing moves for a unit to which several sites have an equal
// claim.
type share struct{ low, high int }

// evenShares distributes total units, each to the site that has the fewest, without exceeding a
// site's limit or its group's capacity.
func evenShares(total int, limits, groups, capacity []int) []share {
	assigned, left := make([]int, len(limits)), slices.Clone(capacity)
	last := make([]int, len(capacity)) // for each group, the load of the site that got its last unit
	lastOfAll := 0
	// next returns the eligible site with the fewest units, or -1.
	next := func(eligible func(site int) bool) int {
		best := -1
		for i := range assigned {
			if assigned[i] < limits[i] && eligible(i) && (best < 0 || assigned[i] < assigned[best]) {
				best = i
			}
		}
		return best
	}
	hasCapacity := func(site int) bool { return left[groups[site]] > 0 }
	for range total {
		best := next(hasCapacity)
		if best < 0 {
			break
		}
		assigned[best]++
		left[groups[best]]--
		last[groups[best]], lastOfAll = assigned[best], assigned[best]
	}
	shares := make([]share, len(assigned))
	for i := range assigned {
		rivals, served := hasCapacity, lastOfAll
		if !hasCapacity(i) {
			rivals, served = func(site int) bool { return groups[site] == groups[i] }, last[groups[i]]
		}
		shares[i] = share{low: assigned[i], high: assigned[i]}
		if rival := next(rivals); rival >= 0 && served > 0 {
			shares[i].low = min(assigned[i], assigned[rival])
			shares[i].high = min(max(assigned[i], served), limits[i])
		}
	}
	return shares
}

// balance evens out loads by moving as few units as possible, one at a time.
type balance struct {
	load   []int // of each site
	shares []share
	best   func(from, to int) (unit int, found bool)
	move   func(unit, from, to int)
}

// slack returns how far a load may differ from the even share. It is 5%, so that with rounding the
// load stays within 10% of the exact share. If 5% is less than a unit it is 0, which keeps the load
// within one unit.
func slack(load int) int { return max(load-1, 0) / 20 }

func (b *balance) above(site int) bool { return b.load[site] > b.shares[site].low }
func (b *balance) below(site int) bool { return b.load[site] < b.shares[site].high }
func (b *balance) overloaded(site int) bool {
	return b.load[site] > b.shares[site].high+slack(b.shares[site].high)
}
func (b *balance) underloaded(site int) bool {
	return b.load[site] < b.shares[site].low-slack(b.shares[site].low)
}

// settle moves units until no site is overloaded or underloaded, or no permitted move helps. It
// terminates because every shift reduces the total imbalance.
func (b *balance) settle() {
	for b.shift(b.overloaded, b.underloaded) || b.shift(b.overloaded, b.below) || b.shift(b.above, b.underloaded) {
	}
}

// shift moves one unit of load from a source to a sink, along the shortest chain of sites. Each
// site in between gives up one unit and receives another. It returns false if there is no such
// chain.
func (b *balance) shift(source, sink func(site int) bool) bool {
	sites := make([]int, len(b.load)) // furthest below its share first
	for i := range sites {
		sites[i] = i
	}
	slices.SortStableFunc(sites, func(i, j int) int {
		return cmp.Compare(b.load[i]-b.shares[i].high, b.load[j]-b.shares[j].high)
	})
	if !slices.ContainsFunc(sites, sink) {
		return false
	}
	steps := make([]step, len(b.load))
	var queue []int
	for _, site := range slices.Backward(sites) {
		if source(site) {
			queue = append(queue, site)
			steps[site] = step{reached: true, from: -1}
		}
	}
	for len(queue) > 0 {
		from := queue[0]
		queue = queue[1:]
		for _, to := range sites {
			if steps[to].reached {
				continue
			}
			unit, found := b.best(from, to)
			if !found || onPath(steps, from, unit) {
				continue
			}
			steps[to] = step{reached: true, from: from, unit: unit}
			if sink(to) {
				b.follow(steps, to)
				return true
			}
			queue = append(queue, to)
		}
	}
	return false
}

// step records how the search reached a site: from which site, by moving which unit.
type step struct {
	reached bool
	from    int // -1 at a source
	unit    int
}

// onPath reports whether the path to a site already moves unit. best has not checked that it may
// move twice.
func onPath(steps []step, site, unit int) bool {
	for ; steps[site].from >= 0; site = steps[site].from {
		if steps[site].unit == unit {
			return true
		}
	}
	return false
}

// follow moves the units of the path that ends at a site.
func (b *balance) follow(steps []step, to int) {
	for ; steps[to].from >= 0; to = steps[to].from {
		from := steps[to].from
		b.move(steps[to].unit, from, to)
		b.load[from]--
		b.load[to]++
	}
}
