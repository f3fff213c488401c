package membership

import "slices"

// hop is the end of a chain of moves. Each site inside a chain gets one unit and gives up another.
//
// A run of moves within one topic must end on a site that has less of the topic than the site where
// the run began. Until it does, the chain is open, and can continue only with that topic.
type hop struct {
	site     int
	previous *hop    // nil at the start of the chain
	unit     *placed // moves from previous.site to site
	open     int     // the topic's count where the run began; 0 if the chain is not open
}

// moves reports whether the chain already moves p. Two moves of one partition could conflict.
func (h *hop) moves(p *placed) bool {
	for h != nil && h.unit != p {
		h = h.previous
	}
	return h != nil
}

// visits reports whether the chain includes a site.
func (h *hop) visits(site int) bool {
	for h != nil && h.site != site {
		h = h.previous
	}
	return h != nil
}

// chainSearch is a breadth-first search for a chain. It continues open chains last.
type chainSearch struct {
	*balance
	closed, open []*hop // queues
	reached      []bool // for each site, whether a closed chain ends there, or the site is done
	opened       map[openEnd]bool
	best         []*placed // for each site, the cheapest unit that extend has found to reach it
	all          []int     // every site
}

type openEnd struct {
	topic      *topicLoad
	site, open int
}

// shiftChain shifts one unit of load away from one of the sites that have the given load. If there
// is no chain for that, all sites that the search reached are done.
func (b *balance) shiftChain(load int) {
	s := chainSearch{balance: b, reached: slices.Clone(b.done), opened: map[openEnd]bool{}, best: make([]*placed, len(b.sites))}
	for site := range b.sites {
		s.all = append(s.all, site)
		if !b.done[site] && b.load(site) == load {
			s.closed, s.reached[site] = append(s.closed, &hop{site: site}), true
		}
	}
	slices.SortFunc(s.closed, func(x, y *hop) int { return b.compare(y.site, x.site) })
	for h := s.next(); h != nil; h = s.next() {
		found := s.extend(h)
		if len(found) > 0 && b.uneven(load, b.load(found[0].site)) {
			b.follow(found[0])
			return
		}
		s.closed = append(s.closed, found...)
	}
	b.done = s.reached
}

// next returns the next chain to extend, or nil.
func (s *chainSearch) next() (h *hop) {
	if len(s.closed) > 0 {
		h, s.closed = s.closed[0], s.closed[1:]
		return h
	}
	for len(s.open) > 0 {
		h, s.open = s.open[0], s.open[1:]
		if end := (openEnd{h.unit.topic, h.site, h.open}); !s.reached[h.site] && !s.opened[end] {
			s.opened[end] = true
			return h
		}
	}
	return nil
}

// extend adds one move to a chain in every possible way. It queues the open chains, and returns the
// closed ones, that to the least loaded site first.
func (s *chainSearch) extend(h *hop) (found []*hop) {
	for _, p := range s.units[h.site] {
		if h.open > 0 && p.topic != h.unit.topic || h.moves(p) {
			continue
		}
		began, targets := h.open, s.all
		if began == 0 {
			began = p.topic.on(h.site, s.role)
		}
		if s.role == asLeader {
			targets = p.at
		}
		for _, to := range targets {
			switch {
			case s.reached[to] || !s.permits(p, h.site, to):
			case s.role == asReplica && s.sites[to].Size > 0 && h.visits(to): // its room is checked for one replica only
			case s.topic == nil && p.topic.on(to, s.role) >= began:
				s.open = append(s.open, &hop{site: to, previous: h, unit: p, open: began})
			case s.best[to] == nil:
				s.best[to], found = p, append(found, &hop{site: to, previous: h})
			case s.cheaper(p, s.best[to], h.site, to):
				s.best[to] = p
			}
		}
	}
	for _, f := range found {
		f.unit, s.reached[f.site] = s.best[f.site], true
	}
	slices.SortFunc(found, func(x, y *hop) int { return s.compare(x.site, y.site) })
	return found
}

// follow makes the moves of a chain, from its start.
func (b *balance) follow(h *hop) {
	if h.previous != nil {
		b.follow(h.previous)
		b.pass(h.unit, h.previous.site, h.site)
	}
}
