package appcheck

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// firstRead returns the first range that a member fetched after the partition was assigned to it. Its reader
// is nil if there is none.
func (p *progress) firstRead() (reader *Process, first run) {
	// The gateway answers fetches at the end by itself. A member has had time for one if the end stayed there.
	outdated := func(end run) bool {
		i := p.log.search(end.first)
		return i < len(p.log.records) && p.log.records[i].appended-end.began.at < promptResponse
	}
	for _, t := range p.tenures {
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
	// A group that never commits may want only the newest records.
	origin, a := min(p.origin(c.now()), p.passedTo()), anomaly{at: first.began.at}
	if p.group.commits {
		a.severity = broken
	}
	add(first.first, origin, a, func() string {
		return fmt.Sprintf("%s began to read at offset %d at %v, but %v had no committed offset yet and started again at "+
			"offset %d; start at the earliest offset, or commit the first position",
			reader.name, first.first, first.began, p.group, origin)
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
