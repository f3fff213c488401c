package wal

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"troupe/partitions"
	"troupe/partitions/compaction"
)

// failAllocations makes every writeback drop its file's dirty pages, which no fsync reports.
func (r *journalRig) failAllocations() {
	r.cache.before = func(s Step) error {
		if s.Kind != StepWriteback {
			return nil
		}
		left := make([]byte, len(r.cache.read(s.Path)))
		copy(left, r.cache.durable[s.Path])
		must(r.t, os.WriteFile(s.Path, left, 0o640))
		return syscall.ENOSPC
	}
}

// rigBeforeWriteback returns a rig whose second log has journaled commits, and the job that writes
// them back.
func rigBeforeWriteback(t *testing.T) (*journalRig, func()) {
	r := newJournalRig(t, 2, Options{JournalRecordBytes: 4096, JournalBytes: 1 << 20})
	r.withheld = "writeQueued"
	for len(r.held) == 0 {
		r.commit(1, 1000)
	}
	return r, r.held[0]
}

func TestJournalOutlivesAFailedWriteback(t *testing.T) {
	r, writeBack := rigBeforeWriteback(t)
	r.failAllocations()
	writeBack()
	if err := r.logs[1].Sync(); !errors.Is(err, partitions.ErrPoisoned) || len(r.errors) != 1 {
		t.Errorf("the next sync returned %v, and the journal reported %v", err, r.errors)
	}
	next := r.stories[1].next
	if _, err := r.logs[1].Entries(next-1, next, 1); !errors.Is(err, partitions.ErrPoisoned) {
		t.Errorf("a read of the dropped pages returned %v", err)
	}
	r.age()
	r.powerLoss().verify()
	must(t, r.logs[1].Close())
	r.logs[1] = r.open(1)
	r.commit(1, 100)
	r.age()
	r.powerLoss().verify()
}

func TestSyncWaitsForAWritebackInProgress(t *testing.T) {
	r, writeBack := rigBeforeWriteback(t)
	began, syncing, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	r.cache.before = func(s Step) error {
		switch s.Kind {
		case StepWriteback:
			close(began)
			<-syncing
			return syscall.EIO
		case StepSyncTail:
			close(syncing)
		}
		return nil
	}
	go func() {
		defer close(ended)
		writeBack()
	}()
	<-began
	err := r.logs[1].Sync()
	<-ended
	r.cache.before = nil
	if !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
}

func TestClosedLogIsNotWrittenBack(t *testing.T) {
	r, writeBack := rigBeforeWriteback(t)
	must(t, r.logs[1].Close())
	r.logs[1] = r.open(1)
	r.commit(1, 100)
	r.failAllocations()
	writeBack()
	r.age()
	r.powerLoss().verify()
}

func TestUnsupportedWritebackIsNoFailure(t *testing.T) {
	r, writeBack := rigBeforeWriteback(t)
	r.cache.before = func(Step) error { return syscall.ENOSYS }
	writeBack()
	r.cache.before = nil
	must(t, r.logs[1].Sync())
}

func TestFailedWritebackFailsItsCommit(t *testing.T) {
	for name, saturated := range map[string]bool{"saturated": true, "catching up": false} {
		t.Run(name, func(t *testing.T) {
			r := newJournalRig(t, 2, Options{JournalRecordBytes: 1000, SyncAllFrom: 100, Saturated: func() bool { return saturated }})
			r.directory.TickJournal(0)
			r.runJobs()
			s, l := r.stories[1], r.logs[1]
			w := partitions.Write{Entries: s.batches(3, 4000), Changed: !saturated}
			w.HardState = s.state(s.next - 1)
			w.HardState.Vote = 0
			r.failAllocations()
			var got error
			l.Commit([]partitions.Write{w}, func(err error) { got = err })
			if again := l.Sync(); !errors.Is(got, syscall.ENOSPC) || !errors.Is(again, partitions.ErrPoisoned) {
				t.Errorf("the commit returned %v, and the next sync %v", got, again)
			}
		})
	}
}

func TestFailedWritebackFailsACompactedSegment(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	f, err := r.logs[1].compacted.Create()
	must(t, err)
	defer f.Discard()
	must(t, f.Append([]byte("records")))
	r.failAllocations()
	if err := f.Commit(compaction.Segment{Size: 7}); !errors.Is(err, partitions.ErrDiskFull) {
		t.Errorf("got %v", err)
	}
}
