package actors

import (
	"time"

	"troupe/partitions"
)

// JournalDisk is implemented by a Disk that has a commit journal.
type JournalDisk interface {
	Disk
	// UseJournal gives the journal a way to run its I/O, and to report errors that lose no write.
	// Neither function blocks, and run does not call the job before it returns.
	UseJournal(run func(job func()), report func(error))
	// TickJournal drives the journal's periodic work with the monotonic clock. It must not block.
	TickJournal(now time.Duration)
}

// CommitLog is implemented by a Log whose writes can share an fsync with those of other logs.
type CommitLog interface {
	partitions.Log
	// Commit is Append followed by Sync. It passes the result to done, exactly once, before it
	// returns or later from another job on the pool. Until then nothing else is written to the log.
	Commit(writes []partitions.Write, done func(error))
}

// useJournal connects the disk's journal, if it has one, to the pool.
func (s *shared) useJournal() {
	if disk, ok := s.seams.Disk.(JournalDisk); ok {
		disk.UseJournal(func(job func()) { s.seams.Pool.Run(WorkWrite, job) }, func(err error) {
			s.log.Warn("commit journal error; writes stay durable, but may be slower until it is resolved", "error", err)
		})
		s.tickJournal()
	}
}

func (s *shared) tickJournal() {
	if disk, ok := s.seams.Disk.(JournalDisk); ok {
		disk.TickJournal(s.seams.Clock.Now().Elapsed)
	}
}

// commitJob returns the job that writes to a CommitLog. The job ends without waiting for the journal,
// so the pool's limit on jobs does not limit how many partitions share an fsync. The storage actor
// stays busy until the writes are durable.
func (s *storage) commitJob(instance uint64, log CommitLog, writes []partitions.Write) func() {
	self := s.self
	return func() {
		ends, began := s.space.writeBegins(s.seams.Clock.Now().Elapsed), s.elapsed()
		finish := func(err error) {
			ends()
			if err != nil {
				s.send(self, s.failure(instance, "write", err))
				return
			}
			s.committed(writes, s.elapsed()-began)
			s.send(self, persistedWrites(instance, writes))
		}
		defer s.recoverPanic("write", finish)
		log.Commit(writes, finish)
	}
}
