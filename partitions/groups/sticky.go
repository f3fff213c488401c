package groups

import "slices"

// stick is the sticky assignor. Members keep what they had. Free partitions go to the members with the fewest. Then partitions pass from members with
// the most to those with the fewest.
//
// The first round ignores what members had, and yields an even division. In any even division a member has at most one partition more or less than in
// that one. So the second round lets a member keep that many at most. Passing on the rest one by one would take long if one member had everything.
func (s *shares) stick() {
	s.remember()
	most := make([]int, len(s.members))
	for range 2 {
		s.keep(most)
		s.fill()
		s.even()
		for m, held := range s.held {
			most[m] = len(held) + 1
		}
	}
}

// remember notes which member had each partition, if it may still read it.
func (s *shares) remember() {
	s.before = slices.Clone(s.holder)
	for m, member := range s.members {
		for _, p := range member.had {
			t, found := s.topic(p.Topic)
			if !found || p.Number >= s.topics[t].partitions {
				continue
			}
			if _, subscribed := slices.BinarySearch(s.subscriptions[member.subscription], int32(t)); subscribed {
				s.before[s.first[t]+p.Number] = int32(m)
			}
		}
	}
	s.readers = make([]int32, 0, len(s.holder))
	for t, topic := range s.topics {
		s.readers = append(s.readers, slices.Repeat(s.audience[t:t+1], int(topic.partitions))...)
	}
}

// keep lets each member hold up to so many of the partitions that it had, and nothing else.
func (s *shares) keep(most []int) {
	s.held = make([][]int32, len(s.members))
	for n, m := range s.before {
		s.holder[n] = nobody
		if m != nobody && len(s.held[m]) < most[m] {
			s.give(int32(n), m)
		}
	}
}

// fill gives each free partition to the subscriber that holds the fewest.
func (s *shares) fill() {
	// Members only gain partitions here. So one that was above a level need not be looked at again until the next level.
	rounds := make([]struct{ level, next int }, len(s.audiences))
	for t, topic := range s.topics {
		readers, round := s.audiences[s.audience[t]], &rounds[s.audience[t]]
		if len(readers) == 0 {
			continue
		}
		for n := s.first[t]; n < s.first[t]+topic.partitions; n++ {
			if s.holder[n] != nobody {
				continue
			}
			for len(s.held[readers[round.next]]) > round.level {
				round.next++
				if round.next == len(readers) {
					least := slices.MinFunc(readers, func(a, b int32) int { return len(s.held[a]) - len(s.held[b]) })
					round.level, round.next = len(s.held[least]), 0
				}
			}
			s.give(n, readers[round.next])
		}
	}
}

func (s *shares) give(partition, m int32) {
	s.holder[partition] = m
	s.held[m] = append(s.held[m], partition)
}

// even passes partitions on until no member can be relieved. It begins with the member that holds most. If no member that it can reach holds two
// fewer, that also holds for all that it has reached, whatever happens to the others. So they are settled.
func (s *shares) even() {
	w := walk{shares: s, settled: make([]bool, len(s.members)), from: make([]int32, len(s.members)), by: make([]int32, len(s.members))}
	for {
		most, least := w.extremes()
		if most == nobody || len(s.held[most])-len(s.held[least]) < 2 {
			return
		}
		to := w.search(most, len(s.held[least]))
		if len(s.held[most])-len(s.held[to]) < 2 {
			for _, m := range w.reached {
				w.settled[m] = true
			}
			continue
		}
		for ; to != most; to = w.from[to] {
			s.pass(w.from[to], to, w.by[to])
		}
	}
}

// pass moves a partition from one member to another. It takes the one that the member got last, so that the member keeps what it had before.
func (s *shares) pass(from, to, audience int32) {
	held := s.held[from]
	for i := len(held) - 1; ; i-- {
		if n := held[i]; s.readers[n] == audience {
			s.held[from] = slices.Delete(held, i, i+1)
			s.give(n, to)
			return
		}
	}
}

// walk searches for a chain of members along which a partition can pass.
type walk struct {
	*shares
	settled []bool
	reached []int32 // the members found by the last search, the nearest first
	// For each reached member: the member that can pass a partition to it, and that partition's audience.
	from, by []int32
}

// extremes returns the members that hold most and least, of those that are not settled.
func (w *walk) extremes() (most, least int32) {
	most, least = nobody, nobody
	for m := range int32(len(w.members)) {
		if w.settled[m] {
			continue
		}
		if most == nobody || len(w.held[m]) > len(w.held[most]) {
			most = m
		}
		if least == nobody || len(w.held[m]) < len(w.held[least]) {
			least = m
		}
	}
	return most, least
}

// search returns the member with the fewest partitions that can be reached from start, the nearest of several. No member holds fewer than least, so
// one with that many ends the search.
func (w *walk) search(start int32, least int) int32 {
	for i := range w.from {
		w.from[i] = nobody
	}
	w.from[start], w.reached = start, append(w.reached[:0], start)
	seen := make([]bool, len(w.audiences))
	found := start
	for i := 0; i < len(w.reached); i++ {
		m := w.reached[i]
		for _, n := range w.held[m] {
			a := w.readers[n]
			if seen[a] {
				continue
			}
			seen[a] = true
			for _, to := range w.audiences[a] {
				if w.settled[to] || w.from[to] != nobody {
					continue
				}
				w.from[to], w.by[to] = m, a
				w.reached = append(w.reached, to)
				if len(w.held[to]) < len(w.held[found]) {
					found = to
				}
			}
			if len(w.held[found]) == least {
				return found
			}
		}
	}
	return found
}
