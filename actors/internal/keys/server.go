package keys

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

const (
	// MaxWait is how long a request waits in a partition, apart from its jobs and its commit. It is below the
	// timeout of a forwarded read.
	MaxWait = 1500 * time.Millisecond
	// expiryCheck is how often that is checked.
	expiryCheck = 100 * time.Millisecond
	// appendsAJob is how many appends share one job, and so its open files.
	appendsAJob = 32
)

// call is a request in progress.
type call struct {
	*keyindex.Request
	number   partitions.Request
	respond  func(keyindex.Response)
	deadline time.Duration
	target   id.Offset // the index must reach it before the lookup
	commit   id.Index  // if not 0, the leader must apply this entry, and then raise target to its high watermark
	round    uint64    // the first round of confirmation that began after its arrival

	// These are the result of the last lookup.
	position id.Offset
	resp     keyindex.Response
	err      error
}

// server serves requests during one term of a leader, and one value of the topic's setting.
//
// Invariant: each call is in one of the lists, or in a job.
type server struct {
	runner  *Runner
	indexer *indexer
	config  *keyindex.Config
	term    id.Term
	ended   error // why the server has ended, or nil

	calls       int
	waiting     []*call // for the index
	passed      []*call // appends that may take place as of their position
	unconfirmed []*call // their responses wait for a quorum
	expiring    bool    // a check of deadlines is scheduled

	// Rounds of confirmation run one at a time. confirming is the number of the replica's request, or 0.
	wantedRound, begunRound, endedRound uint64
	confirming                          partitions.Request

	appendState
}

func newServer(r *Runner) *server {
	return &server{runner: r, indexer: r.indexer, config: r.indexer.config, term: r.host.Replica().RaftStatus().Term}
}

// outdated returns an error if the server must end.
func (s *server) outdated() error {
	replica := s.runner.host.Replica()
	switch status := replica.RaftStatus(); {
	case !status.Ready || status.Term != s.term:
		return cmp.Or(replica.Reads().Serves(), fmt.Errorf("the leader was elected again: %w", partitions.ErrNotReady))
	case s.config != s.indexer.config:
		return errSettingChanged
	}
	return nil
}

// end rejects all calls. Those in jobs follow when the jobs end.
func (s *server) end(err error) {
	s.ended = err
	for _, c := range slices.Concat(s.waiting, s.passed, s.unconfirmed) {
		s.finish(c, keyindex.Response{Err: err})
	}
	s.waiting, s.passed, s.unconfirmed = nil, nil, nil
	s.dropRecent()
}

func (s *server) submit(c *call) {
	if c.Op == keyindex.OpAppend && c.If == keyindex.Always && c.ID == nil {
		s.propose(c)
		return
	}
	replica := s.runner.host.Replica()
	end := replica.Reads().Bounds().HighWatermark
	if commit := replica.Reads().CommitIndex(); commit > replica.RaftStatus().Applied && c.Op != keyindex.OpDescribe {
		c.commit = commit // the client may have read those records from a follower
	}
	s.indexer.usedAt = max(s.indexer.now(), 1)
	c.deadline, c.target, c.round = s.indexer.usedAt+MaxWait, end, s.begunRound+1
	switch s.calls++; c.Op {
	case keyindex.OpRead:
		s.wantedRound = c.round // it runs beside the lookup
	case keyindex.OpAppend:
		s.beginAppend(end)
	case keyindex.OpDescribe:
		if !c.AwaitTransactions {
			c.target = s.indexer.log.Next
		}
	}
	s.waiting = append(s.waiting, c)
	s.watchDeadlines()
}

// release ends a call without a response.
func (s *server) release(c *call) {
	if s.calls--; c.Op == keyindex.OpAppend {
		s.endAppend()
	}
}

func (s *server) finish(c *call, resp keyindex.Response) {
	s.release(c)
	if resp.Err == nil {
		resp.Term = s.term
	}
	c.respond(resp)
}

// wanted returns the offset that the index must reach for all waiting calls. s may be nil.
func (s *server) wanted() (end id.Offset) {
	if s == nil || len(s.waiting) == 0 {
		return 0
	}
	for _, c := range s.waiting {
		end = max(end, c.target)
	}
	return max(end, s.indexer.log.Compacted.Through)
}

// step advances the calls, and reports whether it has given the replica work.
func (s *server) step() (worked bool) {
	if s.calls == 0 {
		return false
	}
	worked = s.stepAppends()
	s.raiseTargets()
	s.startLookups()
	if s.confirming == 0 && s.wantedRound > s.begunRound {
		s.begunRound, s.confirming = s.begunRound+1, s.runner.host.NewRequest()
		s.runner.host.Replica().Reads().ListOffsets(partitions.ListOffsets{Request: s.confirming, At: partitions.OffsetLatest})
		return true
	}
	return worked
}

// confirmed ends a round of confirmation. One fails only when the term ends, and the server with it.
func (s *server) confirmed(a partitions.OffsetAnswer) {
	if a.Request != s.confirming || a.Err != nil {
		return
	}
	s.confirming, s.endedRound = 0, s.begunRound
	s.unconfirmed = slices.DeleteFunc(s.unconfirmed, func(c *call) bool {
		if c.round <= s.endedRound {
			s.finish(c, c.resp)
		}
		return c.round <= s.endedRound
	})
}

// raiseTargets sets the targets of the calls that have waited for the leader to apply committed entries.
func (s *server) raiseTargets() {
	replica := s.runner.host.Replica()
	for _, c := range s.waiting {
		if c.commit != 0 && c.commit <= replica.RaftStatus().Applied {
			c.commit, c.target = 0, replica.Reads().Bounds().HighWatermark
		}
	}
}

// startLookups starts jobs for the calls whose targets the index has reached.
func (s *server) startLookups() {
	position := s.indexer.position()
	if len(s.waiting) == 0 || position < s.indexer.log.Compacted.Through {
		return
	}
	var appends []*call
	s.waiting = slices.DeleteFunc(s.waiting, func(c *call) bool {
		switch {
		case c.target > position || c.commit != 0:
			return false
		case c.Op == keyindex.OpAppend:
			appends = append(appends, c)
		default:
			s.lookUp([]*call{c})
		}
		return true
	})
	for calls := range slices.Chunk(appends, appendsAJob) {
		s.lookUp(calls)
	}
}

func (s *server) lookUp(calls []*call) {
	x, reads := s.indexer, s.runner.host.Replica().Reads()
	log := x.log
	log.Next = x.position()
	reader, whole, gapEnd := s.config.NewReader(x.index, log, x.source()), reads.Whole(calls[0].From), reads.GapEnd()
	s.lookups = append(s.lookups, reader.Position())
	s.runner.host.RunJob(env.WorkRead, "look up keys", func(env.Job) error {
		defer reader.Close()
		for _, c := range calls {
			c.resp, c.err = reader.Answer(c.Request)
			c.position, c.resp.Whole, c.resp.GapEnd = reader.Position(), whole, gapEnd
		}
		return nil
	}, func(err error) {
		i := slices.Index(s.lookups, reader.Position())
		s.lookups = slices.Delete(s.lookups, i, i+1)
		for _, c := range calls {
			if !x.stopped { // otherwise the partition has rejected them
				s.lookedUp(c, cmp.Or(err, c.err))
			}
		}
	})
}

func (s *server) lookedUp(c *call, err error) {
	switch {
	case s.ended != nil:
		s.finish(c, keyindex.Response{Err: s.ended})
	case err != nil && s.indexer.recovers(err):
		s.runner.host.After(changedPause, func() { s.retry(c, c.target) })
	case err != nil:
		if !s.runner.host.RebuildAborted(err) {
			s.finish(c, keyindex.Response{Err: s.runner.host.ClientReadError(err)})
		}
	case c.Op == keyindex.OpDescribe:
		s.describe(c)
	case c.Op == keyindex.OpAppend && !c.resp.Conflict && !c.resp.Duplicate:
		s.passed = append(s.passed, c)
	case c.resp.Duplicate || c.round <= s.endedRound:
		s.finish(c, c.resp)
	default:
		s.wantedRound, s.unconfirmed = max(s.wantedRound, c.round), append(s.unconfirmed, c)
	}
}

// retry sends a call back to wait for the index.
func (s *server) retry(c *call, target id.Offset) {
	switch {
	case s.ended != nil:
		s.finish(c, keyindex.Response{Err: s.ended})
	case s.indexer.now() >= c.deadline:
		s.finish(c, keyindex.Response{Err: errBusy})
	default:
		c.target, s.waiting = max(c.target, target), append(s.waiting, c)
	}
}

var errBusy = fmt.Errorf("the key or its partition kept changing for %v: %w", MaxWait, partitions.ErrNotReady)

// describe responds with the progress of the index, and the result of the call's lookup if it has had one.
func (s *server) describe(c *call) {
	c.resp.Missing = int64(max(c.target-s.indexer.end(), 0))
	if c.position < c.target {
		c.resp = keyindex.Response{Missing: max(c.resp.Missing, 1)}
	}
	for _, f := range s.config.Files.List() {
		c.resp.FileBytes += f.Bytes
	}
	s.finish(c, c.resp)
}

// watchDeadlines ends the calls that have waited too long, for as long as there are any calls.
func (s *server) watchDeadlines() {
	if s.expiring || s.calls == 0 || s.ended != nil || s.indexer.stopped {
		return
	}
	s.expiring = true
	s.runner.host.After(expiryCheck, func() {
		if s.indexer.stopped {
			return
		}
		s.expire(&s.waiting, s.whyUnindexed)
		s.expire(&s.passed, func(*call) error { return errBusy })
		s.expire(&s.unconfirmed, func(*call) error {
			return fmt.Errorf("no quorum has confirmed the leader for %v: %w", MaxWait, partitions.ErrNotReady)
		})
		s.expiring = false
		s.watchDeadlines()
	})
}

func (s *server) expire(calls *[]*call, why func(*call) error) {
	now := s.indexer.now()
	*calls = slices.DeleteFunc(*calls, func(c *call) bool {
		switch {
		case now < c.deadline:
			return false
		case c.Op == keyindex.OpDescribe:
			c.position = -1
			s.describe(c)
		default:
			s.finish(c, keyindex.Response{Err: why(c)})
		}
		return true
	})
}

// whyUnindexed returns the error for a call whose target the index has not reached.
func (s *server) whyUnindexed(c *call) error {
	x, end := s.indexer, s.runner.host.Replica().Reads().Bounds().HighWatermark
	switch {
	case c.commit != 0:
		return fmt.Errorf("the leader's disk is behind those of its followers: %w", partitions.ErrNotReady)
	case x.position() < min(c.target, x.log.Next) && x.problem != nil:
		return fmt.Errorf("the index by key cannot be updated (%v): %w", x.problem, partitions.ErrNotReady)
	case x.position() < min(c.target, x.log.Next):
		return fmt.Errorf("the index by key is being built, and has reached offset %d of %d: %w", x.end(), end, partitions.ErrNotReady)
	case x.log.Next < min(c.target, end):
		return fmt.Errorf("a transaction is open in the key's partition, from offset %d on; `troupe transaction list` "+
			"shows it: %w", x.log.Next, partitions.ErrNotReady)
	}
	return fmt.Errorf("earlier writes of the key are not committed yet: %w", partitions.ErrNotReady)
}
