package appcheck

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// firstRead returns the first range that a member fetched after the partition was assigned to it. Its reader
// is nil if there is none.
func (p *progress) firstRead() (reader *Process, first run) {
	for _, t := range p.tenures {
		// The gateway answers fetches at the end by itself. A member has had time for one if the end stayed
		// there, and no fault can have kept that offset from it.
		outdated := func(end run) bool {
			i, limit := p.log.search(end.first), end.began.at+promptResponse
			early := func(fault instant) bool { return fault.happened() && fault.at < limit }
			return i < len(p.log.records) && p.log.records[i].appended < limit || early(t.process.ended) || early(t.process.disturbed)
		}
		s := t.process.position(p.log)
		for _, r := range slices.Concat(s.runs, slices.DeleteFunc(slices.Clone(s.ends), outdated)) {
			if t.assigned.before(r.began) && (reader == nil || r.began.before(first.began)) {
				reader, first = t.process, r
			}
		}
	}
	return reader, first
}

// passedTo returns the highest offset that the group has committed or started to fetch from. Unlike origin,
// it ignores a member that has only looked up the end.
func (p *progress) passedTo() (highest id.Offset) {
	for _, k := range p.commits {
		highest = max(highest, k.next)
	}
	for _, reader := range p.readers {
		for _, r := range reader.position(p.log).runs {
			highest = max(highest, r.first)
		}
	}
	return highest
}

// checkSkips finds records that a group has passed over after it began to read their partition.
func (c *Checker) checkSkips(r *report, p *progress, l *ledger) {
	reader, first := p.firstRead()
	if reader == nil || first.first < p.log.start { // after its position was deleted, it may continue at the end
		return
	}
	handled := func(offset id.Offset) bool {
		if l.complete(p) && !p.group.transactional { // otherwise a missing report proves nothing
			return len(l.works[p][offset]) > 0
		}
		return slices.ContainsFunc(p.readers, func(r *Process) bool { return r.position(p.log).fetched(offset) })
	}
	add := func(from, to id.Offset, a anomaly, cause func() string) {
		for offset := range p.log.required(from, to) {
			if !handled(offset) {
				a.kind, a.group, a.log, a.offset = Skipped, p.group.name, p.log, offset
				a.message = func() string { return p.log.describe(offset) + " was skipped: " + cause() }
				r.add(a)
			}
		}
	}
	origin, a := min(p.origin(c.now()), p.passedTo()), anomaly{at: first.began.at}
	// A seek is deliberate, and a group that never commits may want only the newest records.
	reset := slices.ContainsFunc(p.readers, func(r *Process) bool {
		return slices.ContainsFunc(r.position(p.log).ends, func(end run) bool { return first.first < end.first && end.first <= origin })
	})
	advice := ""
	if reset && p.group.commits {
		a.severity, advice = broken, "; start at the earliest offset, or commit the first position"
	}
	add(first.first, origin, a, func() string {
		return fmt.Sprintf("%s began to read at offset %d at %v, but %v had no committed offset yet and started again at "+
			"offset %d%s", reader.name, first.first, first.began, p.group, origin, advice)
	})
	if l.complete(p) {
		return // later skips are found as lost records
	}
	p.passed(c.now(), func(k *commit, from, to id.Offset) { // it may have meant to seek
		add(from, min(to, k.reach), anomaly{at: k.applied.at}, func() string {
			return k.describe(p) + ", but no member had fetched it"
		})
	})
}
