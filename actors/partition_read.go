package actors

import (
	"errors"
	"sync"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// retain asks a partition to look whether records are too old, or too many.
type retain struct{ unlogged }

// read runs a Read of the living replica's on the pool.
func (p *partition) read(r partitions.Read) {
	if q, ok := p.waiting[r.Answer.Request].(*fetchRequest); ok {
		q.reading = true
	}
	s := p.shared
	p.runJob(WorkRead, "read", func(j job) (err error) {
		began := s.elapsed()
		err = r.Run(j.log)
		s.meter.Read(s.elapsed() - began)
		return err
	}, func(err error) {
		if p.rebuildAborted(err) {
			err = p.refusal()
		}
		a := r.Answer
		a.Err, a.Verified = both(a.Err, err), a.Verified && err == nil
		a.Err = p.answerDamage(a.Err)
		p.answerFetch(p.bounded(a))
	})
}

// rebuildAborted restarts the replica if err says that a file of aborted ranges is unusable, because
// opening the log rebuilds it. It reports whether it did.
func (p *partition) rebuildAborted(err error) bool {
	if !errors.Is(err, partitions.ErrAbortedFile) || !p.running() {
		return false
	}
	p.fail(err)
	return true
}

// survey has the pool look for the first record to keep.
func (p *partition) survey(q *partitions.Survey) {
	p.runJob(WorkBackground, "survey", func(j job) error { return q.Step(j.log) }, func(err error) {
		if errors.Is(err, partitions.ErrIndexing) {
			if p.running() {
				p.survey(q)
			}
			return
		}
		p.note(err)
		if err != nil && p.phase == phaseServing && p.readProblem() == "" {
			p.complain("serving, but cannot apply the topic's retention: " + err.Error())
		}
		if p.running() {
			p.life.replica.Surveyed(q, p.seams.Clock.Now())
		}
	})
}

// retain has the replica look at what it keeps.
func (p *partition) retain() {
	if p.phase == phaseServing {
		p.life.replica.Retain(p.seams.Clock.Now(), p.clocks.agrees())
		p.compaction.checkDue()
	}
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
