package actors

import (
	"errors"
	"time"

	"troupe/actors/internal/env"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/replica"
)

// searchTimeout ends a lookup by time that has to scan segments. A client that is still waiting retries,
// and its next lookup continues where this one stopped. It is below the request timeouts of clients.
const searchTimeout = 5 * time.Second

// searchQueue holds an instance's lookups by time while any of them needs several steps, which
// happens if segments are not indexed yet. They run one step at a time, so that retries never scan
// in parallel.
//
// Invariant: waiting is empty unless busy is set, and then the step of one lookup is on the pool.
type searchQueue struct {
	waiting []*timeSearch
	busy    bool
}

type timeSearch struct {
	replica.Search
	deadline time.Duration // monotonic
}

// search starts a lookup by time.
func (p *partition) search(q replica.Search) {
	s := &timeSearch{Search: q, deadline: p.seams.Clock.Now().Elapsed + searchTimeout}
	if queue := &p.jobs.searches; queue.busy {
		queue.waiting = append(queue.waiting, s)
		return
	}
	p.stepSearch(s, false)
}

// stepSearch runs one step of a lookup on the pool. queued is set if nextSearch took the lookup
// from the queue.
func (p *partition) stepSearch(s *timeSearch, queued bool) {
	lend, before := p.shared.inflate.lend, s.Search
	wait := s.deadline - p.seams.Clock.Now().Elapsed
	p.tier.runner.Read(&tiering.Read{Kind: env.WorkRead, Name: "search", Wait: wait, Search: true, Work: func(log partitions.Log) error {
		s.Search = before
		return s.Step(log, lend)
	}, Done: func(err error) {
		queue := &p.jobs.searches
		if errors.Is(err, partitions.ErrIndexing) {
			queue.waiting = append(queue.waiting, s)
		} else {
			p.completeSearch(s, err)
		}
		if queued || !queue.busy {
			p.nextSearch()
		}
	}})
}

// nextSearch runs a step of the next queued lookup, and rejects those that have timed out.
func (p *partition) nextSearch() {
	queue := &p.jobs.searches
	for queue.busy = false; !queue.busy && len(queue.waiting) > 0; {
		s := queue.waiting[0]
		queue.waiting[0], queue.waiting = nil, queue.waiting[1:]
		switch {
		case !p.logOpen(): // the request was rejected when the instance ended
		case p.seams.Clock.Now().Elapsed >= s.deadline:
			p.completeOffsets(offsetsError(s.Answer.Request, partitions.ErrIndexing))
		default:
			queue.busy = true
			p.stepSearch(s, true)
		}
	}
}

func offsetsError(n partitions.Request, err error) partitions.OffsetAnswer {
	return partitions.OffsetAnswer{Request: n, Err: err, Time: -1}
}

func (p *partition) completeSearch(s *timeSearch, err error) {
	a := s.Answer
	a.Err, a.Verified = p.clientReadError(joinErrors(a.Err, err)), a.Verified && err == nil
	if a.Found() && p.phase == phaseServing {
		a.Epoch = p.current.replica.Reads().EpochAt(a.Offset)
	}
	p.completeOffsets(a)
}

// indexStepBytes is how much a broker scans per tick to index segments in the background: 40 MiB/s.
const indexStepBytes = 2 << 20

// buildIndex asks a partition for one step of indexing.
type buildIndex struct{ unlogged }

// indexNext sends buildIndex to the first partition that needs it, so a broker indexes one log at a time.
// Before the levelGate, the catalog's index may not be stored yet, and every restart would read its log again.
func (t *ticker) indexNext(all []*address) {
	for _, a := range all {
		if a.unindexed.Load() {
			if t.level() >= catalog.SegmentIndexes {
				t.send(a.pid, buildIndex{})
			}
			return
		}
	}
}

// checkIndex publishes whether the log has segments to index.
func (p *partition) checkIndex() {
	var index partitions.SegmentIndex
	if p.running() {
		index = p.current.log.Index()
	}
	p.unindexed.Store(index != nil && !index.Complete())
}

// buildIndex runs one step of indexing on the pool. After a read error the log is left alone until it is
// opened again: reads and the scrub report what is wrong with it.
func (p *partition) buildIndex() {
	if p.jobs.indexing || !p.unindexed.Load() {
		return
	}
	p.checkIndex()
	if !p.unindexed.Load() {
		return
	}
	p.jobs.indexing = true
	p.runJob(env.WorkBackground, "index", func(j env.Job) error {
		return j.Log.Index().Build(indexStepBytes)
	}, func(err error) {
		p.jobs.indexing = false
		p.checkIndex()
		if err != nil && p.running() {
			p.unindexed.Store(false)
			p.log.Warn("cannot index old segments; timestamp lookups will scan those segments instead",
				"partition", p.title(p.partition), "error", err)
		}
	})
}
