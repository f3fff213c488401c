package membership

import (
	"cmp"
	"slices"

	"troupe/partitions/id"
)

// role is what a site is for a partition. A leader also counts as a replica.
type role int

const (
	asReplica role = iota
	asLeader
)

// layout is a placement in progress. It refers to sites by their index.
type layout struct {
	scope     Scope
	sites     []Site // without the draining ones, ordered by node; Used and Leaving follow the changes
	racks     []int  // for each site, the index of its rack
	ring      ring
	rackSizes []int
	stranded  []id.Node // draining nodes that are down
	oddGrowth bool      // a partition that cannot grow fully stops at an odd number
	placed    []*placed // ordered by partition

	totals    [][2]int  // for each site and role
	lacksRoom []bool    // for each site, whether a missing replica did not fit
	changed   []*placed // those with an aim, in the order of their first change
	left      int       // how many more changes the current stage may make for evenness
}

// placed is one partition in a layout.
type placed struct {
	given      *Assignment
	topic      *topicLoad
	index      int       // in layout.placed
	replicas   int       // how many it should have, on draining nodes if need be
	want       int       // how many replicas it should have on sites
	maxPerRack int       // max replicas in one rack
	was        []int     // sites that have the partition's data
	draining   []id.Node // draining nodes that have it

	at   []int // sites, each once; the first is the preferred leader
	aim  Aim   // the first of the aims that changed it in this stage; 0 if none did
	busy bool  // it is Busy, or an earlier stage has moved it
}

func (p *placed) had(site int) bool { return slices.Contains(p.was, site) }

// sitesIn returns the sites that have a role.
func (p *placed) sitesIn(r role) []int {
	if r == asLeader {
		return p.at[:min(len(p.at), 1)]
	}
	return p.at
}

// topicLoad counts one topic's replicas and leaders on each site.
type topicLoad struct {
	placed []*placed
	counts [][2]int32 // for each site and role; nil for a topic with one partition, to save memory
}

func (t *topicLoad) on(site int, r role) int {
	if t.counts == nil {
		return count(slices.Contains(t.placed[0].sitesIn(r), site))
	}
	return int(t.counts[site][r])
}

func newLayout(sites []Site, partitions []Assignment) *layout {
	l := &layout{placed: make([]*placed, len(partitions))}
	index := l.addSites(sites)
	all := make([]placed, len(partitions))
	for i := range partitions {
		a, p := &partitions[i], &all[i]
		*p = placed{given: a, busy: a.Busy}
		l.resize(p, max(a.Replicas, 1))
		both := make([]int, p.want+len(a.Nodes))
		p.at, p.was = both[:0:p.want], both[p.want:p.want]
		for _, node := range a.Nodes {
			switch site, known := index[node]; {
			case !known || p.had(site) || slices.Contains(p.draining, node):
			case site < 0:
				p.draining = append(p.draining, node)
			default:
				p.was = append(p.was, site)
			}
		}
		l.placed[i] = p
	}
	slices.SortFunc(l.placed, func(a, b *placed) int {
		p, q := a.given.Partition, b.given.Partition
		return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Number, q.Number))
	})
	next := 0
	for _, ofTopic := range byTopic(l.placed) {
		t := &topicLoad{placed: ofTopic}
		if len(ofTopic) > 1 {
			t.counts = make([][2]int32, len(l.sites))
		}
		for _, p := range ofTopic {
			p.topic, p.index = t, next
			next++
		}
	}
	return l
}

// resize sets how many replicas a partition should have.
func (l *layout) resize(p *placed, replicas int) {
	p.replicas, p.want = replicas, min(replicas, len(l.sites))
	p.maxPerRack = minRackLimit(l.rackSizes, p.want)
}

// addSites returns each node's index, which is -1 if it is draining.
func (l *layout) addSites(sites []Site) map[id.Node]int {
	index := make(map[id.Node]int, len(sites))
	var names []string
	known := slices.SortedFunc(slices.Values(sites), func(a, b Site) int { return cmp.Compare(a.Node, b.Node) })
	for _, s := range slices.CompactFunc(known, func(a, b Site) bool { return a.Node == b.Node }) {
		if s.Draining {
			index[s.Node] = -1
			if s.Down {
				l.stranded = append(l.stranded, s.Node)
			}
			continue
		}
		if !slices.Contains(names, s.Rack) {
			names, l.rackSizes = append(names, s.Rack), append(l.rackSizes, 0)
		}
		rack := slices.Index(names, s.Rack)
		l.rackSizes[rack]++
		index[s.Node] = len(l.sites)
		l.sites, l.racks = append(l.sites, s), append(l.racks, rack)
	}
	l.ring = newRing(l.sites)
	l.totals, l.lacksRoom = make([][2]int, len(l.sites)), make([]bool, len(l.sites))
	return index
}

// byTopic splits ordered partitions into their topics.
func byTopic(all []*placed) (topics [][]*placed) {
	start := 0
	for i, p := range all {
		if i+1 == len(all) || all[i+1].given.Partition.Topic != p.given.Partition.Topic {
			topics, start = append(topics, all[start:i+1]), i+1
		}
	}
	return topics
}

// filter returns the partitions that satisfy keep, in order.
func (l *layout) filter(keep func(*placed) bool) []*placed {
	return slices.DeleteFunc(slices.Clone(l.placed), func(p *placed) bool { return !keep(p) })
}

// bySite lists for each site the partitions for which it has a role.
func (l *layout) bySite(all []*placed, r role) [][]*placed {
	lists := make([][]*placed, len(l.sites))
	for _, p := range all {
		for _, site := range p.sitesIn(r) {
			lists[site] = append(lists[site], p)
		}
	}
	return lists
}

// tally adds a partition to the counts and the sites' bytes, or subtracts it if sign is -1.
func (l *layout) tally(p *placed, sign int) {
	for r := range asLeader + 1 {
		for _, site := range p.sitesIn(r) {
			l.totals[site][r] += sign
			if p.topic.counts != nil {
				p.topic.counts[site][r] += int32(sign)
			}
		}
	}
	for _, site := range p.at {
		if !p.had(site) {
			l.sites[site].Used += int64(sign) * p.given.Bytes
		}
	}
	for _, site := range p.was {
		if !slices.Contains(p.at, site) {
			l.sites[site].Leaving += int64(sign) * p.given.Bytes
		}
	}
}

// move passes a role from one site to another. A leader's replica takes the leadership along.
func (l *layout) move(p *placed, r role, from, to int, aim Aim) {
	l.tally(p, -1)
	if r == asLeader {
		toFront(p.at, slices.Index(p.at, to))
	} else {
		p.at[slices.Index(p.at, from)] = to
	}
	l.tally(p, 1)
	l.mark(p, aim)
}

func (l *layout) mark(p *placed, aim Aim) {
	if p.aim == 0 {
		p.aim, l.changed = aim, append(l.changed, p)
	}
}

// takeChanges ends a stage, and returns what it changed. moved is set if the stage moves replicas.
func (l *layout) takeChanges(moved bool) (all []Change) {
	for _, p := range l.changed {
		nodes := l.nodesOf(p)
		same := nodes[:min(len(nodes), 1)]
		if moved {
			same = nodes
		}
		differs := len(nodes) != len(p.given.Nodes) ||
			slices.ContainsFunc(same, func(n id.Node) bool { return !slices.Contains(p.given.Nodes[:len(same)], n) })
		if differs && !p.busy {
			all = append(all, Change{Partition: p.given.Partition, Nodes: nodes, Aim: p.aim})
			p.busy = moved
		}
		p.aim = 0
	}
	l.changed = nil
	return all
}

func (l *layout) nodesOf(p *placed) (nodes []id.Node) {
	for _, site := range p.at {
		nodes = append(nodes, l.sites[site].Node)
	}
	stay := min(p.replicas-len(nodes), len(p.draining))
	return append(nodes, p.draining[:stay]...)
}

// assignments returns the layout's result.
func (l *layout) assignments() []Assignment {
	result := make([]Assignment, len(l.placed))
	for i, p := range l.placed {
		result[i] = *p.given
		result[i].Replicas, result[i].Nodes, result[i].Version = p.replicas, l.nodesOf(p), 0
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
