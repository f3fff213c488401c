package actors

import (
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
)

// CommitLog is implemented by a Log whose writes can share an fsync with those of other logs.
type CommitLog interface {
	partitions.Log
	// Commit is Append followed by Sync. It passes the result to done, exactly once, before it
	// returns or later from another job on the pool. Until then nothing else is written to the log.
	Commit(writes []partitions.Write, done func(error))
}

// DeferringLog is implemented by a CommitLog that can take small writes without any I/O of its own.
type DeferringLog interface {
	CommitLog
	// TryCommit is like Commit, but never blocks, and never calls done on the caller's goroutine. It
	// reports whether it took the writes. If not, it has changed nothing.
	TryCommit(writes []partitions.Write, done func(error)) bool
}

// journalTicks is the number of ticks between two calls of TickJournal. Half a second leaves the
// journal as long again to write what was deferred within a second.
const journalTicks = 500 / partitions.TickMillis

// useJournal connects the disk's journal to the pool.
func (s *shared) useJournal() {
	s.seams.Disk.UseJournal(func(job func()) { s.seams.Pool.Run(env.WorkWrite, job) }, func(err error) {
		// The journal holds a lock that partitions need, and the log's writer may block.
		s.seams.Pool.Run(env.WorkBackground, func() {
			s.log.Warn("commit journal error; writes stay durable, but may be slower until it is resolved", "error", err)
		})
	})
	s.tickJournal()
}

func (s *shared) tickJournal() {
	s.seams.Disk.TickJournal(s.seams.Clock.Now().Elapsed)
}

// pendingCommit is the commit that a partition's storage has in progress on a CommitLog.
type pendingCommit struct {
	instance uint64
	began    time.Duration // by the stopwatch, for the meter
	timer    writeTimer
	finish   func(error) // storage.finishCommit, allocated once
	// open is set until the result is reported. After a panic, the journal may report a second one.
	open atomic.Bool
}

// commitDone reports that the pendingCommit is durable. It is empty, so sending it allocates nothing.
type commitDone struct{ unlogged }

// startCommit commits s.batch. A small write goes straight to the journal. Any other needs a job,
// which ends without waiting for the journal, so the pool's limit on jobs does not limit how many
// partitions share an fsync.
func (s *storage) startCommit(instance uint64, log CommitLog) {
	c := &s.commit
	if c.finish == nil {
		c.finish = s.finishCommit
	}
	c.instance, c.began = instance, s.elapsed()
	s.space.writeBegins(&c.timer, s.seams.Clock.Now().Elapsed)
	c.open.Store(true)
	defer s.RecoverPanic("write", c.finish)
	if log, ok := log.(DeferringLog); ok && log.TryCommit(s.batch, c.finish) {
		return
	}
	s.seams.Pool.Run(env.WorkWrite, func() {
		defer s.RecoverPanic("write", c.finish)
		log.Commit(s.batch, c.finish)
	})
}

// finishCommit reports the result of the pendingCommit. It runs outside the actor, which leaves
// s.commit and s.batch alone until the report arrives.
func (s *storage) finishCommit(err error) {
	if !s.commit.open.Swap(false) {
		return
	}
	s.space.writeEnds(&s.commit.timer, s.seams.Clock.Now().Elapsed)
	if err != nil {
		s.send(s.self, s.failure(s.commit.instance, "write", err))
		return
	}
	s.committed(s.batch, s.elapsed()-s.commit.began)
	s.send(s.self, commitDone{})
}

// commitDone ends the pendingCommit, and returns its report.
func (s *storage) commitDone() persisted {
	report := persistedWrites(s.commit.instance, s.batch)
	s.finish(done{})
	return report
}
