package oracle

import (
	"maps"
	"slices"
	"sort"
	"time"

	"troupe/partitions/id"
)

// observation is an offset from one response, such as a partition's start or end.
type observation struct {
	// invoked is Never if the observation need not agree with earlier ones. completed is Never if
	// later ones need not agree with it.
	invoked, completed time.Duration
	at                 id.Offset
	// weak is set if the broker may have had outdated state. The offset must then agree only with
	// earlier ones of the same client, and with those from leaders up to its own term.
	weak   bool
	client int
	term   id.Term // of the responding leader; 0 if unknown
}

// watermarks checks that a partition's end never decreases: every response must be at least as high
// as all that arrived before its request was sent.
func (o *Oracle) watermarks() *Violation {
	observed := map[id.Partition][]observation{}
	for _, p := range o.history.Polls {
		if !p.Damaged && !p.Anonymous {
			observed[p.Partition] = append(observed[p.Partition], observation{p.Invoked, p.Completed, p.HighWatermark, p.Weak, p.Client, p.Term})
		}
	}
	for _, l := range o.history.Lists {
		completed := l.Completed
		if l.Proposed {
			completed = Never
		}
		observed[l.Partition] = append(observed[l.Partition], observation{l.Invoked, completed, l.Latest, l.Weak, l.Client, l.Term})
	}
	for _, s := range o.history.Searches {
		observed[s.Partition] = append(observed[s.Partition], observation{s.Invoked, s.Completed, s.HighWatermark, s.Weak, s.Client, s.Term})
	}
	for _, s := range o.history.Sends {
		if s.Outcome == OutcomeAcknowledged && !s.Quiet && s.Base >= 0 {
			end := s.Base + id.Offset(len(s.Values))
			observed[s.Partition] = append(observed[s.Partition], observation{invoked: Never, completed: s.Completed, at: end, term: s.Term})
		}
	}
	o.dropLossy(observed)
	return findDecrease("watermark-fell", "high watermark", observed)
}

// starts checks the same for a partition's start.
func (o *Oracle) starts() *Violation {
	observed := map[id.Partition][]observation{}
	for _, p := range o.history.Polls {
		if !p.Damaged && !p.Anonymous {
			observed[p.Partition] = append(observed[p.Partition], observation{p.Invoked, p.Completed, p.LogStart, p.Weak, p.Client, p.Term})
		}
	}
	for _, l := range o.history.Lists {
		observed[l.Partition] = append(observed[l.Partition], observation{l.Invoked, l.Completed, l.Earliest, l.Weak, l.Client, l.Term})
	}
	for _, t := range o.history.Trims {
		if t.Completed != Never {
			observed[t.Partition] = append(observed[t.Partition], observation{invoked: t.Invoked, completed: t.Completed, at: t.LogStart})
		}
	}
	o.dropLossy(observed)
	for p, h := range o.Harmed { // a lost tail without records may still have held a log start
		outdated := func(q observation) bool { return h.At > 0 && q.invoked <= h.At }
		observed[p] = slices.DeleteFunc(observed[p], outdated)
	}
	return findDecrease("log-start-fell", "log start offset", observed)
}

// dropLossy drops the observations from before a partition may have lost its tail.
func (o *Oracle) dropLossy(observed map[id.Partition][]observation) {
	for p, h := range o.Harmed {
		outdated := func(q observation) bool { return h.Outdates(min(q.invoked, q.completed)) }
		observed[p] = slices.DeleteFunc(observed[p], outdated)
	}
}

// findDecrease finds an observation that is lower than one that completed before it was invoked.
func findDecrease(invariant, how string, observed map[id.Partition][]observation) *Violation {
	for _, p := range slices.SortedFunc(maps.Keys(observed), id.Partition.Compare) {
		all := observed[p]
		if q, floor := lower(all, 0, func(q observation) bool { return !q.weak }); q != nil {
			return NewViolation(invariant,
				"%v had %s %d, but a later request (sent by client %d at %s) returned the lower offset %d in term %d",
				p, how, floor, q.client, Moment(q.invoked), q.at, q.term)
		}
		if v := findDecreaseByClient(invariant, how, p, all); v != nil {
			return v
		}
		if v := findDecreaseByTerm(invariant, how, p, all); v != nil {
			return v
		}
	}
	return nil
}

// lower finds an observation for which bound is true, and that is lower than floor or than one that
// completed before it was invoked. It sorts the observations by their invocation.
func lower(observed []observation, floor id.Offset, bound func(observation) bool) (*observation, id.Offset) {
	done := slices.Clone(observed)
	sort.SliceStable(done, func(i, j int) bool { return done[i].completed < done[j].completed })
	sort.SliceStable(observed, func(i, j int) bool { return observed[i].invoked < observed[j].invoked })
	next := 0
	for i := range observed {
		q := &observed[i]
		for ; next < len(done) && done[next].completed < q.invoked; next++ {
			floor = max(floor, done[next].at)
		}
		if q.invoked < Never && q.at < floor && bound(*q) {
			return q, floor
		}
	}
	return nil, 0
}

// findDecreaseByTerm is like findDecrease, within each term and across terms. A leader starts with
// everything that earlier leaders ever reported, however late their responses arrive.
func findDecreaseByTerm(invariant, how string, p id.Partition, observed []observation) *Violation {
	terms := map[id.Term][]observation{}
	for _, a := range observed {
		if a.term != 0 {
			terms[a.term] = append(terms[a.term], a)
		}
	}
	floor := id.Offset(0)
	for _, term := range slices.Sorted(maps.Keys(terms)) {
		if q, known := lower(terms[term], floor, func(observation) bool { return true }); q != nil {
			return NewViolation(invariant,
				"a leader of %v in term %d or earlier reported %s %d, but a later request (sent at %s, answered "+
					"in term %d) returned the lower offset %d",
				p, term, how, known, Moment(q.invoked), term, q.at)
		}
		for _, a := range terms[term] {
			floor = max(floor, a.at)
		}
	}
	return nil
}

// findDecreaseByClient is like findDecrease for each client's weak observations. A client discards
// responses from an earlier term than it has seen, so its offsets must never decrease. The end
// offset in an offset mismatch error is ignored: it has no term, and includes uncommitted records.
func findDecreaseByClient(invariant, how string, p id.Partition, observed []observation) *Violation {
	floor := map[int]observation{}
	for _, q := range observed {
		if !q.weak || q.completed == Never {
			continue
		}
		if f, ok := floor[q.client]; ok && f.completed < q.invoked && q.at < f.at {
			return NewViolation(invariant,
				"client %d learned at %s that %v has %s %d, but its later request (sent at %s) returned the lower "+
					"offset %d",
				q.client, Moment(f.completed), p, how, f.at, Moment(q.invoked), q.at)
		}
		if f, ok := floor[q.client]; !ok || q.at > f.at {
			floor[q.client] = q
		}
	}
	return nil
}

// searches checks every lookup by timestamp against the records that were read. All records before
// the one found must be older than the timestamp, and that one must not be. If none was found, no
// committed record may be recent enough.
func (o *Oracle) searches() *Violation {
	records := map[id.Partition]map[id.Offset]Seen{}
	for _, p := range o.history.Polls {
		if records[p.Partition] == nil {
			records[p.Partition] = map[id.Offset]Seen{}
		}
		for _, r := range p.Records {
			if !o.Harmed[p.Partition].loses(r.Offset, p.Completed) {
				records[p.Partition][r.Offset] = r
			}
		}
	}
	bound := o.bound()                        // records below it may have been deleted
	offsets := map[id.Partition][]id.Offset{} // of records, in order; a recovery leaves a large gap
	for _, s := range o.history.Searches {
		seen, gone := records[s.Partition], bound[s.Partition]
		wrong := func(why string, r Seen) *Violation {
			return NewViolation("wrong-time",
				"%v: the lookup of timestamp %d, sent at %s, returned offset %d (timestamp %d, high watermark %d), but %s: "+
					"offset %d has timestamp %d",
				s.Partition, s.At, Moment(s.Invoked), s.Offset, s.Time, s.HighWatermark, why, r.Offset, r.Stamp)
		}
		below := s.Offset
		if o.Harmed[s.Partition].Outdates(s.Invoked) {
			continue
		}
		if s.Time < 0 {
			below = s.HighWatermark
		} else if r, ok := seen[s.Offset]; s.Time < s.At || s.Offset >= s.HighWatermark || ok && r.Stamp != s.Time {
			return wrong("the record at that offset does not match the lookup", r)
		}
		if offsets[s.Partition] == nil {
			offsets[s.Partition] = slices.Sorted(maps.Keys(seen))
		}
		first, _ := slices.BinarySearch(offsets[s.Partition], gone)
		for _, at := range offsets[s.Partition][first:] {
			if at >= below {
				break
			}
			if r := seen[at]; r.Stamp >= s.At && !o.history.Logs[s.Partition].removed(at, at+1, s.Completed) {
				return wrong("an earlier record matches", r)
			}
		}
	}
	return nil
}
