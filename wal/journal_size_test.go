package wal

import (
	"cmp"
	"testing"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

func TestJournalSizeFollowsDiskAndMemory(t *testing.T) {
	for _, c := range []struct{ disk, memory, set, base, limit int64 }{
		{disk: 100 << 20, base: 2 << 20, limit: 2 << 20},
		{disk: 2 << 30, base: 16 << 20, limit: 16 << 20},
		{disk: 64 << 30, base: 128 << 20, limit: 512 << 20},
		{disk: 4 << 40, memory: 64 << 30, base: 128 << 20, limit: 1 << 30},
		{disk: 4 << 40, memory: 4 << 30, base: 128 << 20, limit: 256 << 20},
		{disk: 4 << 40, memory: 1 << 30, base: 128 << 20, limit: 128 << 20},
		{disk: 4 << 40, set: 1 << 20, base: 1 << 20, limit: 1 << 20},
	} {
		d := &Directory{options: Options{JournalBytes: c.set}}
		d.journal = newJournal(d, nil, c.disk)
		d.FitJournal(cmp.Or(c.memory, 1<<40))
		if base, limit := d.journal.fileBytes, d.journal.maxFileBytes; 2*base != c.base || 2*limit != c.limit {
			t.Errorf("%+v: got files of %d and %d bytes", c, base, limit)
		}
	}
}

func TestJournalGrowsWithItsLogs(t *testing.T) {
	for _, c := range []struct {
		logs              int
		limit, free, want int64
	}{
		{logs: 1, limit: 1 << 20, free: 1 << 30, want: 64 << 10},
		{logs: 3, limit: 1 << 20, free: 1 << 30, want: 192 << 10},
		{logs: 3, limit: 128 << 10, free: 1 << 30, want: 128 << 10},
		{logs: 3, limit: 1 << 20, free: 768 << 10, want: 96 << 10},
	} {
		r := newJournalRig(t, c.logs, Options{})
		j := r.directory.journal
		j.maxFileBytes = c.limit
		j.free.Store(c.free)
		for i := range int(c.want/format.JournalBlock) - 2 { // the first and the last block hold no commit
			r.commit(i%c.logs, 100)
		}
		if j.current != 1 || j.writer.sizes[1] != c.want {
			t.Errorf("%+v: at generation %d with files of %v bytes", c, j.current, j.writer.sizes)
		}
		r.powerLoss().verify() // with only the base size
		if r.commit(0, 100); j.current != 2 {
			t.Errorf("%+v: a full generation was continued", c)
		}
		r.age()
		r.commit(0, 100) // a small generation in the large file
		if j.current != 3 || j.writer.fileBytes != j.fileBytes {
			t.Errorf("%+v: generation %d of idle logs may use %d bytes", c, j.current, j.writer.fileBytes)
		}
		r.powerLoss().verify()
	}
}

func TestGrownJournalReturnsItsSpaceEarly(t *testing.T) {
	r := newJournalRig(t, 3, Options{})
	j := r.directory.journal
	j.maxFileBytes = 1 << 20
	for i := range 40 {
		r.commit(i%3, 100)
	}
	j.free.Store(8 * j.fileBytes)
	if r.age(); fsys.HasAnyFile(r.path, format.JournalNames[:]...) {
		t.Error("the grown files are kept")
	}
	r.commit(0, 100)
	if r.age(); !r.directory.JournalStats().Active {
		t.Error("no journal of the base size replaces them")
	}
	r.powerLoss().verify()
}

func TestCommitsDoNotWaitWhileTheJournalIsRead(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.directory.journal.setReading(true)
	if !*r.submit(0, 100) {
		t.Error("the commit waits for the journal")
	}
	r.powerLoss().verify()
}

func TestJournalTakesThousandsOfLogs(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	j := r.directory.journal
	const first, end = id.Replica(1000), id.Replica(5000)
	for other := first; other < end; other++ {
		j.members[other] = &journalMember{}
	}
	r.commit(0, 100)
	for other := first; other < end; other++ {
		j.leave(other)
	}
	if stats := r.directory.JournalStats(); stats.Commits != 1 || stats.Overflows != 0 {
		t.Errorf("stats: %+v", stats)
	}
}
