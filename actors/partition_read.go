package actors

import (
	"errors"
	"sync"

	"troupe/actors/internal/env"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/replica"
)

// retain asks a partition to apply its topic's retention limits.
type retain struct{ unlogged }

// read runs a replica.Read on the pool, unless its batches were read ahead.
func (p *partition) read(r replica.Read) {
	var at readPosition // stays zero if no consumer waits for the read
	cachedOnly := false
	if q, ok := p.waiting[r.Answer.Request].(*fetchRequest); ok {
		q.reading, cachedOnly = true, q.CachedOnly
		at = readPosition{instance: p.jobs.cancelFlag(), offset: r.From, isolation: q.Isolation}
	}
	s, log := p.shared, p.current.log
	predicted := s.ahead.take(at)
	if predicted.suits(&r) && predicted.done.Load() && predicted.serve(&r) {
		s.predictRead(&r, at, log, predicted)
		p.completeFetch(r.Answer)
		return
	}
	work := func(log partitions.Log) (err error) {
		if predicted.suits(&r) {
			if predicted.finish(); predicted.serve(&r) {
				return nil
			}
		}
		began := s.elapsed()
		err = r.Run(log)
		s.meter.Read(s.elapsed() - began)
		return err
	}
	done := func(err error) {
		switch {
		case err == nil:
			if !p.tier.runner.ReadAhead(&r) {
				s.predictRead(&r, at, log, predicted)
			}
		case err == tiering.ErrDownloading && r.Answer.Err == nil:
			err = nil // like a fetch whose wait has ended
		case p.rebuildAborted(err):
			err = p.notServingError()
		}
		a := r.Answer
		a.Err, a.Verified = joinErrors(a.Err, err), a.Verified && err == nil
		a.Err = p.clientReadError(a.Err)
		p.completeFetch(p.withCurrentBounds(a))
	}
	p.tier.runner.Read(&tiering.Read{Kind: env.WorkRead, Name: "read", Wait: tiering.FetchWait, CachedOnly: cachedOnly, Work: work, Done: done})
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

// survey searches on the pool for the first record that retention keeps.
func (p *partition) survey(q *replica.Survey) {
	before := *q
	work := func(log partitions.Log) error {
		*q = before
		if err := q.Step(log); err != nil || q.Miss == nil {
			return err
		}
		return q.Miss
	}
	done := func(err error) {
		if errors.Is(err, partitions.ErrObjectStore) {
			err = nil // the result keeps the tiered segments
		}
		if errors.Is(err, partitions.ErrIndexing) {
			if p.running() {
				p.survey(q)
			}
			return
		}
		p.noteDamage(err)
		if p.phase == phaseServing {
			p.reportAttempt("serving, but cannot apply the topic's retention: ", err)
		}
		if p.running() {
			p.current.replica.Surveyed(q, p.seams.Clock.Now())
			p.expire()
		}
	}
	p.tier.runner.Read(&tiering.Read{Kind: env.WorkBackground, Name: "survey", Wait: tiering.QueueWait, Search: true, Work: work, Done: done})
}

// retain makes the replica check retention, compaction and tiering.
func (p *partition) retain() {
	if p.phase == phaseServing {
		agreed := p.clocks.agrees() // first, so that it cannot vouch for a reading from before a correction
		p.current.replica.Retain(p.seams.Clock.Now(), agreed)
		p.expire()
		p.compaction.CheckDue()
		p.tier.runner.CheckDue()
		now := p.seams.Clock.Now()
		if pause, known := p.current.replica.RetentionPause(now); known {
			p.schedule.retainsOnly.Store(!p.current.replica.Compaction().Active() && !p.settings.Tiering.Used)
			p.schedule.retainAt.Store(int64(now.Elapsed + min(pause, maxChorePause)))
		}
	}
}

// inflater is the broker's decompressor for searches and queue reads. They share one, so that
// together they hold only one decompressed batch in memory.
type inflater struct {
	mu  sync.Mutex
	one batch.Decompressor
}

// lend calls f with exclusive use of the decompressor. f must not block.
func (i *inflater) lend(f func(*batch.Decompressor)) {
	i.mu.Lock()
	defer i.mu.Unlock()
	f(&i.one)
}

// joinErrors adds err to the error that a response already carries. Either may be nil.
func joinErrors(existing, err error) error {
	switch {
	case existing == nil:
		return err
	case err == nil:
		return existing
	}
	return errors.Join(existing, err)
}
