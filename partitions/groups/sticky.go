package groups

import "slices"

// assignSticky is the sticky assignor. Members keep what they had, and free partitions go to the
// members with the fewest. Then partitions move from the members with the most to those with the
// fewest.
//
// The first round ignores the previous assignment, and yields a balanced one. In any balanced
// assignment, a member's count is within one of its count in that one. So the second round lets a
// member keep at most one more. Moving the excess one by one would be slow if a single member had
// everything.
func (s *assignState) assignSticky() {
	s.loadPrevious()
	limit := make([]int, len(s.members))
	for range 2 {
		s.keep(limit)
		s.fill()
		s.balance()
		for m, held := range s.held {
			limit[m] = len(held) + 1
		}
	}
}

// loadPrevious records each partition's previous member, if that is still subscribed to its topic.
func (s *assignState) loadPrevious() {
	s.before = slices.Clone(s.holder)
	for m, member := range s.members {
		for _, p := range member.previous {
			t, found := s.topic(p.Topic)
			if !found || p.Number >= s.topics[t].partitions {
				continue
			}
			if _, subscribed := slices.BinarySearch(s.subscriptions[member.subscription], int32(t)); subscribed {
				s.before[s.first[t]+p.Number] = int32(m)
			}
		}
	}
	s.audienceOf = make([]int32, 0, len(s.holder))
	for t, topic := range s.topics {
		s.audienceOf = append(s.audienceOf, slices.Repeat(s.audience[t:t+1], int(topic.partitions))...)
	}
}

// keep lets each member m hold up to limit[m] of its previous partitions, and nothing else.
func (s *assignState) keep(limit []int) {
	s.held = make([][]int32, len(s.members))
	for n, m := range s.before {
		s.holder[n] = noMember
		if m != noMember && len(s.held[m]) < limit[m] {
			s.give(int32(n), m)
		}
	}
}

// fill gives each free partition to the subscriber that holds the fewest.
func (s *assignState) fill() {
	// Members only gain partitions here, so one that was above a level can be skipped until the
	// next level.
	rounds := make([]struct{ level, next int }, len(s.audiences))
	for t, topic := range s.topics {
		readers, round := s.audiences[s.audience[t]], &rounds[s.audience[t]]
		if len(readers) == 0 {
			continue
		}
		for n := s.first[t]; n < s.first[t]+topic.partitions; n++ {
			if s.holder[n] != noMember {
				continue
			}
			for len(s.held[readers[round.next]]) > round.level {
				round.next++
				if round.next == len(readers) {
					lightest := slices.MinFunc(readers, func(a, b int32) int { return len(s.held[a]) - len(s.held[b]) })
					round.level, round.next = len(s.held[lightest]), 0
				}
			}
			s.give(n, readers[round.next])
		}
	}
}

func (s *assignState) give(partition, m int32) {
	s.holder[partition] = m
	s.held[m] = append(s.held[m], partition)
}

// balance moves partitions until no move helps. It starts with the member that holds the most. If
// no member that it can reach holds two fewer, the same is true of all the members that it reached,
// whatever happens to the others. So they are settled.
func (s *assignState) balance() {
	w := walk{assignState: s, settled: make([]bool, len(s.members)), from: make([]int32, len(s.members)), by: make([]int32, len(s.members))}
	for {
		heaviest, lightest := w.extremes()
		if heaviest == noMember || len(s.held[heaviest])-len(s.held[lightest]) < 2 {
			return
		}
		to := w.search(heaviest, len(s.held[lightest]))
		if len(s.held[heaviest])-len(s.held[to]) < 2 {
			for _, m := range w.reached {
				w.settled[m] = true
			}
			continue
		}
		for ; to != heaviest; to = w.from[to] {
			s.move(w.from[to], to, w.by[to])
		}
	}
}

// move moves a partition from one member to another. It takes the one that the member got last, so
// that the member keeps its previous partitions.
func (s *assignState) move(from, to, audience int32) {
	held := s.held[from]
	for i := len(held) - 1; ; i-- {
		if n := held[i]; s.audienceOf[n] == audience {
			s.held[from] = slices.Delete(held, i, i+1)
			s.give(n, to)
			return
		}
	}
}

// walk searches for a chain of members along which a partition can move.
type walk struct {
	*assignState
	settled []bool
	reached []int32 // the members found by the last search, the nearest first
	// For each reached member: the member that can pass a partition to it, and that partition's audience.
	from, by []int32
}

// extremes returns the unsettled members with the most and the fewest partitions.
func (w *walk) extremes() (heaviest, lightest int32) {
	heaviest, lightest = noMember, noMember
	for m := range int32(len(w.members)) {
		if w.settled[m] {
			continue
		}
		if heaviest == noMember || len(w.held[m]) > len(w.held[heaviest]) {
			heaviest = m
		}
		if lightest == noMember || len(w.held[m]) < len(w.held[lightest]) {
			lightest = m
		}
	}
	return heaviest, lightest
}

// search returns the member with the fewest partitions that is reachable from start, preferring the
// nearest. No member holds fewer than minHeld, so one with that many ends the search.
func (w *walk) search(start int32, minHeld int) int32 {
	for i := range w.from {
		w.from[i] = noMember
	}
	w.from[start], w.reached = start, append(w.reached[:0], start)
	seen := make([]bool, len(w.audiences))
	found := start
	for i := 0; i < len(w.reached); i++ {
		m := w.reached[i]
		for _, n := range w.held[m] {
			a := w.audienceOf[n]
			if seen[a] {
				continue
			}
			seen[a] = true
			for _, to := range w.audiences[a] {
				if w.settled[to] || w.from[to] != noMember {
					continue
				}
				w.from[to], w.by[to] = m, a
				w.reached = append(w.reached, to)
				if len(w.held[to]) < len(w.held[found]) {
					found = to
				}
			}
			if len(w.held[found]) == minHeld {
				return found
			}
		}
	}
	return found
}
