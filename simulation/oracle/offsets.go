package oracle

import (
	"maps"
	"slices"
	"sort"
	"time"

	"troupe/partitions/id"
)

// told is one answer that names a partition's beginning or end.
type told struct {
	// invoked is never for an answer to no question. completed is never for one that later answers need not agree with.
	invoked, completed time.Duration
	at                 id.Offset
	// weak: the broker may not have known the newest offset. The answer must agree with earlier ones to the same client, and with those of leaders up
	// to its own term.
	weak   bool
	client int
	term   id.Term // of the leader that answered; 0: unknown
}

// watermarks checks that a partition's end never falls: every answer must be at least as high as all that came before its question.
func (o *Oracle) watermarks() *Violation {
	answers := map[id.Partition][]told{}
	for _, p := range o.history.Polls {
		if !p.Damaged && !p.Anonymous {
			answers[p.Partition] = append(answers[p.Partition], told{p.Invoked, p.Completed, p.HighWatermark, p.Weak, p.Client, p.Term})
		}
	}
	for _, l := range o.history.Lists {
		completed := l.Completed
		if l.Proposed {
			completed = Never
		}
		answers[l.Partition] = append(answers[l.Partition], told{l.Invoked, completed, l.Latest, l.Weak, l.Client, l.Term})
	}
	for _, s := range o.history.Searches {
		answers[s.Partition] = append(answers[s.Partition], told{s.Invoked, s.Completed, s.HighWatermark, s.Weak, s.Client, s.Term})
	}
	for _, s := range o.history.Sends {
		if s.Outcome == OutcomeAcknowledged && !s.Quiet && s.Base >= 0 {
			end := s.Base + id.Offset(len(s.Values))
			answers[s.Partition] = append(answers[s.Partition], told{invoked: Never, completed: s.Completed, at: end, term: s.Term})
		}
	}
	o.forgive(answers)
	return fallen("watermark-fell", "high watermark", answers)
}

// starts checks the same for a partition's beginning.
func (o *Oracle) starts() *Violation {
	answers := map[id.Partition][]told{}
	for _, p := range o.history.Polls {
		if !p.Damaged && !p.Anonymous {
			answers[p.Partition] = append(answers[p.Partition], told{p.Invoked, p.Completed, p.LogStart, p.Weak, p.Client, p.Term})
		}
	}
	for _, l := range o.history.Lists {
		answers[l.Partition] = append(answers[l.Partition], told{l.Invoked, l.Completed, l.Earliest, l.Weak, l.Client, l.Term})
	}
	for _, t := range o.history.Trims {
		if t.Completed != Never {
			answers[t.Partition] = append(answers[t.Partition], told{invoked: t.Invoked, completed: t.Completed, at: t.LogStart})
		}
	}
	o.forgive(answers)
	return fallen("log-start-fell", "log start offset", answers)
}

// forgive drops the answers about partitions that may have lost their end.
func (o *Oracle) forgive(answers map[id.Partition][]told) {
	for p, h := range o.Harmed {
		if h.Lossy {
			delete(answers, p)
		}
	}
}

// fallen finds an answer that is lower than one that came before its question.
func fallen(invariant, how string, answers map[id.Partition][]told) *Violation {
	for _, p := range slices.SortedFunc(maps.Keys(answers), id.Partition.Compare) {
		all := answers[p]
		if q, floor := lower(all, 0, func(q told) bool { return !q.weak }); q != nil {
			return NewViolation(invariant,
				"%v had %s %d, but a later request (sent by client %d at %s) returned the lower offset %d in term %d",
				p, how, floor, q.client, Moment(q.invoked), q.at, q.term)
		}
		if v := fallenFor(invariant, how, p, all); v != nil {
			return v
		}
		if v := fallenIn(invariant, how, p, all); v != nil {
			return v
		}
	}
	return nil
}

// lower finds an answer that is lower than floor, or than one for which bound is true and that came before its question. It leaves the answers sorted
// by the time of their questions.
func lower(answers []told, floor id.Offset, bound func(told) bool) (*told, id.Offset) {
	done := slices.Clone(answers)
	sort.SliceStable(done, func(i, j int) bool { return done[i].completed < done[j].completed })
	sort.SliceStable(answers, func(i, j int) bool { return answers[i].invoked < answers[j].invoked })
	next := 0
	for i := range answers {
		q := &answers[i]
		for ; next < len(done) && done[next].completed < q.invoked; next++ {
			floor = max(floor, done[next].at)
		}
		if q.invoked < Never && q.at < floor && bound(*q) {
			return q, floor
		}
	}
	return nil, 0
}

// fallenIn is fallen for answers of one term, and of terms that follow each other. A leader begins with everything that earlier leaders have ever
// told, however late their answers arrive.
func fallenIn(invariant, how string, p id.Partition, answers []told) *Violation {
	terms := map[id.Term][]told{}
	for _, a := range answers {
		if a.term != 0 {
			terms[a.term] = append(terms[a.term], a)
		}
	}
	floor := id.Offset(0)
	for _, term := range slices.Sorted(maps.Keys(terms)) {
		if q, known := lower(terms[term], floor, func(told) bool { return true }); q != nil {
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

// fallenFor is fallen for the weak answers to one client. A client accepts no answer of an earlier term than it has seen, so its answers must never
// fall. The end in a refused expectation is left out: it has no term, and includes records that are not committed.
func fallenFor(invariant, how string, p id.Partition, asked []told) *Violation {
	floor := map[int]told{}
	for _, q := range asked {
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

// searches checks every answer about a time against the records that were read. All records before the one found must be older, and that one must not
// be. If none was found, no committed record may be young enough.
func (o *Oracle) searches() *Violation {
	records := map[id.Partition]map[id.Offset]Seen{}
	for _, p := range o.history.Polls {
		if records[p.Partition] == nil {
			records[p.Partition] = map[id.Offset]Seen{}
		}
		for _, r := range p.Records {
			records[p.Partition][r.Offset] = r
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
		if h := o.Harmed[s.Partition]; h != nil && h.Lossy {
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
		for _, at := range offsets[s.Partition] {
			if at >= below {
				break
			}
			if r := seen[at]; at >= gone && r.Stamp >= s.At && !o.history.Logs[s.Partition].removed(at, at+1, s.Completed) {
				return wrong("an earlier record matches", r)
			}
		}
	}
	return nil
}
