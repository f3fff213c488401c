package actors

import (
	"errors"
	"sync"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// What the pool has found for a partition.
type (
	// fetched is the answer of a Read.
	fetched struct {
		unlogged
		instance uint64
		answer   partitions.FetchAnswer
	}
	// searched is the answer of a Search.
	searched struct {
		unlogged
		instance uint64
		answer   partitions.OffsetAnswer
	}
	// surveyed has the first record to keep.
	surveyed struct {
		unlogged
		instance uint64
		survey   *partitions.Survey
		err      error
	}
)

// retain asks a partition to look whether records are too old, or too many.
type retain struct{ unlogged }

// read runs a Read of the living replica's on the pool.
func (p *partition) read(r partitions.Read) {
	if q, ok := p.waiting[r.Answer.Request].(*fetchRequest); ok {
		q.reading = true
	}
	p.jobs++
	s, log, self, instance := p.shared, p.life.log, p.self, p.instance
	s.seams.Pool.Run(WorkRead, func() { s.send(self, fetched{instance: instance, answer: s.readBatches(log, r)}) })
}

func (s *shared) readBatches(log partitions.Log, r partitions.Read) (a partitions.FetchAnswer) {
	a = r.Answer
	defer s.rescue("read", func(err error) { a.Err = both(a.Err, err) })
	began := s.elapsed()
	batches, err := log.ReadBatches(r.From, r.Until, r.MaxBytes)
	s.meter.Read(s.elapsed() - began)
	a.Batches, a.Err = batches, both(a.Err, err)
	a.Verified = a.Verified && err == nil
	if len(batches) == 0 && a.Err == nil {
		a.Skip = r.Until
	}
	return a
}

func (p *partition) search(q partitions.Search) {
	p.jobs++
	s, log, self, instance := p.shared, p.life.log, p.self, p.instance
	s.seams.Pool.Run(WorkRead, func() { s.send(self, searched{instance: instance, answer: s.findTime(log, q)}) })
}

func (s *shared) findTime(log partitions.Log, q partitions.Search) (a partitions.OffsetAnswer) {
	a = q.Answer
	defer s.rescue("search", func(err error) { a.Err = both(a.Err, err) })
	at, stamp, found, err := q.Find(log, s.inflate.lend)
	if found && err == nil {
		a.Offset, a.Time = at, stamp
	}
	a.Err = both(a.Err, err)
	a.Verified = a.Verified && err == nil
	return a
}

// survey has the pool look for the first record to keep.
func (p *partition) survey(q *partitions.Survey) {
	p.jobs++
	s, log, self, instance := p.shared, p.life.log, p.self, p.instance
	s.seams.Pool.Run(WorkBackground, func() {
		r := surveyed{instance: instance, survey: q}
		defer func() { s.send(self, r) }()
		defer s.rescue("survey", func(err error) { r.err = err })
		r.err = q.Run(log)
	})
}

// retain has the replica look at what it keeps, and tells it what the pool found.
func (p *partition) retain(message any) {
	m, found := message.(surveyed)
	if !found {
		if p.phase == phaseServing {
			p.life.replica.Retain(p.seams.Clock.Now(), p.clocks.agrees())
		}
		return
	}
	if m.instance != p.instance {
		return
	}
	p.jobs--
	p.note(m.err)
	if m.err != nil && p.phase == phaseServing && p.readProblem() == "" {
		p.complain("serving, but cannot apply the topic's retention: " + m.err.Error())
	}
	if p.running() {
		p.life.replica.Surveyed(m.survey, p.seams.Clock.Now())
	}
	p.close()
}

// inflater is the decompressor that searches look into batches with. There is one for all, so that however many run at once, they hold
// the decompressed records of one batch in memory.
type inflater struct {
	mu  sync.Mutex
	one batch.Decompressor
}

// lend calls f with it, as soon as nobody else has it: f must not wait for anything.
func (i *inflater) lend(f func(*batch.Decompressor)) {
	i.mu.Lock()
	defer i.mu.Unlock()
	f(&i.one)
}

// both keeps the mark that an answer already carries.
func both(mark, err error) error {
	switch {
	case mark == nil:
		return err
	case err == nil:
		return mark
	}
	return errors.Join(mark, err)
}
