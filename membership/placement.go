package membership

import (
	"cmp"
	"slices"

	"troupe/partitions/id"
)

// Site is a broker as placement sees it: a place for replicas.
type Site struct {
	Node     id.Node
	Rack     string // sites of one rack may fail together; all sites without a name form one rack
	Draining bool   // gets no new replicas, and gives up those that it has
	Full     bool   // gets no new replicas, but keeps those that it has
}

// Assignment is one partition: how many replicas it should have, and where they are. The first node is the preferred leader.
type Assignment struct {
	Partition id.Partition
	Replicas  int // replication factor; below 1 counts as 1
	Nodes     []id.Node
	// Version is higher for more recent assignments. Balancing moves the oldest first, so that what
	// an operator has just moved stays in place.
	Version id.Offset
	// Pinned keeps the replicas and the preferred leader in place, regardless of balance and racks.
	// They count towards their sites' loads, and still leave draining and lost sites.
	Pinned bool
}

// Place computes where replicas belong. It is a pure function: the same sites and partitions, in
// any order, give the same assignments, ordered by partition. Placing the result again changes
// nothing. If some sites are full, that holds only from the second result on.
//   - The replicas of a partition are on different sites. There are as many as wanted, or as there
//     are sites.
//   - The replicas of a partition are spread over racks as evenly as the number and the sizes of
//     the racks permit.
//   - Every site holds its even share of replicas, and is the preferred leader of its even share of
//     partitions. Both may be off by 5%, and by whatever racks require.
//   - No more replicas move than these rules require. Replicas without data move first, then
//     followers, then the oldest assignments, and then those that the ring prefers elsewhere.
//   - A replica leaves a draining site only for another site. If there is none it stays, last in
//     the list. A replica on a node that is not a site counts as lost.
//   - A full site gets no new replica.
func Place(sites []Site, partitions []Assignment) []Assignment {
	l := newLayout(sites, partitions)
	l.keep()
	l.fill()
	l.settleReplicas()
	l.settleLeaders()
	return l.assignments()
}

// layout is a placement in progress.
type layout struct {
	sites  []Site // without the draining ones, ordered by node
	racks  []int  // for each site, the index of its rack
	groups int    // number of racks
	placed []placed
	ring   ring

	// holds lists for each site the partitions that have it in at.
	holds  [][]int
	shares []share
}

// placed is one partition in a layout.
type placed struct {
	given      Assignment
	sizes      []int // for each rack, how many of its sites may hold the partition
	want       int   // how many replicas it gets on sites
	maxPerRack int   // max replicas in one rack

	at     []int // sites, each once; the first is the preferred leader
	inRack []int // for each rack, how many of at it has
	order  []int // all sites in the ring's order for this partition
	rank   []int // for each site, its position in order
	was    []int // sites that have the partition's data
}

func newLayout(sites []Site, partitions []Assignment) *layout {
	l := &layout{placed: make([]placed, 0, len(partitions))}
	known := slices.SortedFunc(slices.Values(sites), func(a, b Site) int { return cmp.Compare(a.Node, b.Node) })
	for _, s := range slices.CompactFunc(known, func(a, b Site) bool { return a.Node == b.Node }) {
		if !s.Draining {
			l.sites = append(l.sites, s)
		}
	}
	var names []string
	for _, s := range l.sites {
		names = append(names, s.Rack)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	l.groups = len(names)
	for _, s := range l.sites {
		rack, _ := slices.BinarySearch(names, s.Rack)
		l.racks = append(l.racks, rack)
	}
	l.ring = newRing(l.sites)
	l.holds = make([][]int, len(l.sites))
	draining := map[id.Node]bool{}
	for _, s := range sites {
		draining[s.Node] = s.Draining
	}
	for _, a := range partitions {
		l.placed = append(l.placed, l.newPlaced(a, draining))
	}
	slices.SortFunc(l.placed, func(a, b placed) int {
		p, q := a.given.Partition, b.given.Partition
		return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Number, q.Number))
	})
	return l
}

func (l *layout) newPlaced(a Assignment, draining map[id.Node]bool) placed {
	p := placed{given: a, inRack: make([]int, l.groups), sizes: make([]int, l.groups), rank: make([]int, len(l.sites))}
	p.given.Replicas = max(a.Replicas, 1)
	p.order = l.ring.walk(a.Partition)
	for rank, site := range p.order {
		p.rank[site] = rank
	}
	p.given.Nodes = nil // from here on only those on draining sites
	for _, node := range a.Nodes {
		if site, found := l.siteOf(node); found && !slices.Contains(p.was, site) {
			p.was = append(p.was, site)
		} else if !found && draining[node] && !slices.Contains(p.given.Nodes, node) {
			p.given.Nodes = append(p.given.Nodes, node)
		}
	}
	for site, rack := range l.racks {
		if l.canHold(&p, site) {
			p.sizes[rack]++
			p.want++
		}
	}
	p.want = min(p.given.Replicas, p.want)
	p.maxPerRack = minRackLimit(p.sizes, p.want)
	if a.Pinned {
		kept := make([]int, l.groups)
		for _, site := range p.was {
			kept[l.racks[site]]++
			p.maxPerRack = max(p.maxPerRack, kept[l.racks[site]])
		}
	}
	return p
}

// canHold reports whether a site may hold a replica of a partition.
func (l *layout) canHold(p *placed, site int) bool {
	return !l.sites[site].Full || slices.Contains(p.was, site)
}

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

func (l *layout) siteOf(node id.Node) (site int, found bool) {
	return slices.BinarySearchFunc(l.sites, node, func(s Site, n id.Node) int { return cmp.Compare(s.Node, n) })
}

// keep leaves every replica in place that may stay, and computes the even shares.
func (l *layout) keep() {
	total, capacity, had := 0, make([]int, l.groups), make([]int, len(l.sites))
	for i := range l.placed {
		p := &l.placed[i]
		for _, site := range p.was {
			had[site]++
			if len(p.at) < p.want && l.permits(p, site) {
				l.put(i, site)
			}
		}
		total += p.want
		for rack, size := range p.sizes {
			capacity[rack] += min(size, p.maxPerRack)
		}
	}
	limits := make([]int, len(l.sites))
	for site := range limits {
		limits[site] = len(l.placed)
		if l.sites[site].Full {
			limits[site] = had[site]
		}
	}
	l.shares = evenShares(total, limits, l.racks, capacity)
}

// fill adds the missing replicas of every partition. In ring order, it prefers sites that are below
// their share, and then takes any that racks permit. There always is one: see minRackLimit.
func (l *layout) fill() {
	for i := range l.placed {
		p := &l.placed[i]
		first := func(load func(share) int) int {
			return slices.IndexFunc(p.order, func(site int) bool {
				return l.permits(p, site) && len(l.holds[site]) < load(l.shares[site])
			})
		}
		for len(p.at) < p.want {
			at := first(func(s share) int { return s.low })
			if at < 0 {
				at = first(func(s share) int { return s.high })
			}
			if at < 0 {
				at = first(func(share) int { return len(l.placed) })
			}
			l.put(i, p.order[at])
		}
	}
}

// permits reports whether a partition may get another replica on site.
func (l *layout) permits(p *placed, site int) bool {
	return p.inRack[l.racks[site]] < p.maxPerRack && !slices.Contains(p.at, site) && l.canHold(p, site)
}

func (l *layout) put(partition, site int) {
	p := &l.placed[partition]
	p.at = append(p.at, site)
	p.inRack[l.racks[site]]++
	l.holds[site] = append(l.holds[site], partition)
}

func (l *layout) loads() []int {
	loads := make([]int, len(l.sites))
	for site, held := range l.holds {
		loads[site] = len(held)
	}
	return loads
}

// settleReplicas moves replicas until every site's load is near its even share.
func (l *layout) settleReplicas() {
	b := balance{load: l.loads(), shares: l.shares, best: l.bestReplica}
	b.move = func(partition, from, to int) {
		p := &l.placed[partition]
		p.at[slices.Index(p.at, from)] = to
		p.inRack[l.racks[from]]--
		p.inRack[l.racks[to]]++
		i := slices.Index(l.holds[from], partition)
		l.holds[from] = slices.Delete(l.holds[from], i, i+1)
		l.holds[to] = append(l.holds[to], partition)
	}
	b.settle()
}

// bestReplica returns the partition whose replica is cheapest to move from one site to another.
func (l *layout) bestReplica(from, to int) (partition int, found bool) {
	partition = -1
	var bestCost [4]int
	for _, i := range l.holds[from] {
		p := &l.placed[i]
		if p.given.Pinned || slices.Contains(p.at, to) || !l.canHold(p, to) || l.racks[from] != l.racks[to] && p.inRack[l.racks[to]] >= p.maxPerRack {
			continue
		}
		cost := [4]int{count(slices.Contains(p.was, from)), count(p.at[0] == from), int(p.given.Version), p.rank[to] - p.rank[from]}
		if partition < 0 || cmp.Or(slices.Compare(cost[:], bestCost[:]), cmp.Compare(i, partition)) < 0 {
			partition, bestCost = i, cost
		}
	}
	return partition, partition >= 0
}

// settleLeaders reorders replicas until every site is the preferred leader of about its even share
// of partitions. If a leader's replica has just moved, a replica that has the data takes over.
func (l *layout) settleLeaders() {
	leads := make([][]int, len(l.sites))
	for i := range l.placed {
		p := &l.placed[i]
		if first := slices.IndexFunc(p.at, func(site int) bool { return slices.Contains(p.was, site) }); first > 0 {
			toFront(p.at, first)
		}
		if len(p.at) > 0 {
			leads[p.at[0]] = append(leads[p.at[0]], i)
		}
	}
	total, load := 0, make([]int, len(l.sites))
	for site := range leads {
		load[site] = len(leads[site])
		total += load[site]
	}
	b := balance{load: load, shares: evenShares(total, l.loads(), make([]int, len(l.sites)), []int{total})}
	b.best = func(from, to int) (partition int, found bool) {
		partition = -1
		var bestCost [3]int
		for _, i := range leads[from] {
			p := &l.placed[i]
			if p.given.Pinned || !slices.Contains(p.at, to) {
				continue
			}
			cost := [3]int{count(!slices.Contains(p.was, to)), int(p.given.Version), p.rank[to] - p.rank[from]}
			if partition < 0 || cmp.Or(slices.Compare(cost[:], bestCost[:]), cmp.Compare(i, partition)) < 0 {
				partition, bestCost = i, cost
			}
		}
		return partition, partition >= 0
	}
	b.move = func(partition, from, to int) {
		at := l.placed[partition].at
		toFront(at, slices.Index(at, to))
		i := slices.Index(leads[from], partition)
		leads[from] = slices.Delete(leads[from], i, i+1)
		leads[to] = append(leads[to], partition)
	}
	b.settle()
}

// assignments returns the layout's result.
func (l *layout) assignments() []Assignment {
	result := make([]Assignment, 0, len(l.placed))
	for i := range l.placed {
		p := &l.placed[i]
		a := Assignment{Partition: p.given.Partition, Replicas: p.given.Replicas, Pinned: p.given.Pinned}
		for _, site := range p.at {
			a.Nodes = append(a.Nodes, l.sites[site].Node)
		}
		stay := min(a.Replicas-len(a.Nodes), len(p.given.Nodes))
		a.Nodes = append(a.Nodes, p.given.Nodes[:stay]...)
		result = append(result, a)
	}
	return result
}

// toFront moves the i-th element to the front; the others keep their order.
func toFront(s []int, i int) {
	first := s[i]
	copy(s[1:i+1], s[:i])
	s[0] = first
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
