package exchange

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// This file connects a Fetch with its FetchSet: which parts need no call of the broker, and which
// entries the next fetch must look at. Everything here runs under the set's lock.

// attach makes f the set's current fetch, and gives its parts their entries.
func (f *Fetch) attach() {
	s := f.set
	if earlier := s.fetch; earlier != nil {
		earlier.stage, earlier.final = max(earlier.stage, fetchEnding), true
		earlier.detach()
		s.deferred = append(s.deferred, earlier.giveUp)
	}
	s.fetch = f
	s.round++
	if s.isolation != f.Isolation || s.follower != f.Follower {
		s.isolation, s.follower = f.Isolation, f.Follower
		for _, e := range s.entries {
			e.stopWatching()
			e.stopPoll()
			e.busy = minBusy
			e.markDue()
		}
	}
	if f.Set == nil {
		f.matchEntries()
		return
	}
	if f.Until == 0 && s.polls > 0 { // the response of a long poll may be on its way
		for _, e := range s.entries {
			if e.poll != nil {
				e.markDue()
			}
		}
	}
	due := s.takeDue()
	f.Parts = append(make([]FetchPart, 0, len(f.Parts)+len(due)+1), f.Parts...)
	for _, e := range due {
		if !e.removed() {
			f.partOf(e)
		}
	}
}

// matchEntries makes the set hold exactly the partitions that the request lists. If one is listed
// twice, its second part has no entry, and so never rests.
func (f *Fetch) matchEntries() {
	s := f.set
	if s.byPartition == nil {
		s.byPartition = make(map[id.Partition]*FetchEntry, len(f.Parts))
	}
	s.takeDue()
	matched := 0
	for i := range f.Parts {
		p := &f.Parts[i]
		if p.Err != nil {
			continue
		}
		var e *FetchEntry
		if i < len(s.entries) && s.entries[i].partition == p.Partition { // most clients keep their order
			e = s.entries[i]
		} else if e = s.byPartition[p.Partition]; e == nil {
			e = s.add(p.Partition)
			s.byPartition[p.Partition] = e
		}
		if e.round != s.round {
			p.Entry, e.round, e.part = e, s.round, i
			matched++
		}
	}
	for i := len(s.entries) - 1; len(s.entries) > matched; i-- {
		if e := s.entries[i]; e.round != s.round {
			e.remove()
		}
	}
}

// partOf returns the index of an entry's part, which it appends if there is none.
func (f *Fetch) partOf(e *FetchEntry) int {
	if e.round != f.set.round {
		e.round, e.part = f.set.round, len(f.Parts)
		f.Parts = append(f.Parts, FetchPart{
			Partition: e.partition, Offset: e.offset, MostBytes: e.maxBytes, Entry: e,
			Next: e.offset, LogStart: NotTold, HighWatermark: NotTold,
		})
	}
	return e.part
}

// consider queues a part to be asked, unless it can rest.
func (f *Fetch) consider(part int) {
	p := &f.Parts[part]
	if p.Err != nil || p.pending || f.divert(p) || f.awaitDownload(p) {
		return
	}
	p.resting = f.rest(p)
	if !p.resting {
		p.pending = true
		f.queue = append(f.queue, part)
	}
}

// considerDue considers the entries that became due during the fetch.
func (f *Fetch) considerDue() {
	for _, e := range f.set.takeDue() {
		if !e.removed() {
			f.consider(f.partOf(e))
		}
	}
}

// rest reports whether the part has nothing to read. If so, its entry wakes when that changes.
func (f *Fetch) rest(p *FetchPart) bool {
	e := p.Entry
	if e == nil || e.removed() {
		return false
	}
	e.watch()
	if !e.local {
		return f.Until != 0 && e.startPoll(p.Next)
	}
	if b := &e.bounds; !e.contains(p.Next) || p.Next < f.Isolation.End(b.HighWatermark, b.Withheld) {
		return false
	}
	p.setBounds(e.bounds)
	return true
}

// contains reports whether an offset is within the entry's bounds.
func (e *FetchEntry) contains(offset id.Offset) bool {
	return e.bounds.LogStart <= offset && offset <= e.bounds.HighWatermark
}

func (p *FetchPart) setBounds(b partitions.Bounds) {
	p.LogStart, p.HighWatermark, p.Withheld, p.Term = b.LogStart, b.HighWatermark, b.Withheld, b.Term
}

// queueUnconfirmed queues the remote partitions whose leader has not responded during this fetch. It
// is called before an empty response, which claims that no partition has records.
func (f *Fetch) queueUnconfirmed() {
	for _, e := range f.set.entries {
		if e.local {
			continue
		}
		part := f.partOf(e)
		if p := &f.Parts[part]; p.Err == nil && p.HighWatermark == NotTold {
			p.resting, p.pending = false, true
			f.queue = append(f.queue, part)
		}
	}
}

// detach ends f's use of the set. Local parts that were not read get the published bounds.
func (f *Fetch) detach() {
	s := f.set
	if s.fetch != f {
		return
	}
	s.fetch = nil
	s.waiting.Store(false)
	for i := range f.Parts {
		p := &f.Parts[i]
		if e := p.Entry; p.HighWatermark == NotTold && p.Err == nil && e != nil && e.local && e.contains(p.Next) {
			p.setBounds(e.bounds)
		}
	}
	if f.Set != nil {
		f.requeue()
	}
}

// requeue makes the entries due that are not at rest at their offset. Those whose records are in the
// response go last, so that every partition gets its turn when responses are full.
func (f *Fetch) requeue() {
	changed := f.set.takeDue()
	var served []*FetchEntry
	bytes := 0
	for n := range f.Parts {
		p := &f.Parts[f.Turn(n)]
		switch e := p.Entry; {
		case e == nil:
		case p.bytes > 0 && f.fits(p, p.Batches[0], bytes, 0): // Cut keeps a batch
			served, e.due = append(served, e), true // which keeps it out of the list for now
		case !p.resting || p.Next != e.offset || f.rejection != nil:
			e.markDue()
		}
		bytes += p.bytes
	}
	for _, e := range changed {
		e.markDue()
	}
	for _, e := range served {
		e.due = false
		e.markDue()
	}
}
