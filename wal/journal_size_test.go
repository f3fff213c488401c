package wal

import (
	"path/filepath"
	"testing"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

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
		r := newJournalRig(t, c.logs, Options{}, func(config *journal.Config) { config.MaxFileBytes = c.limit })
		j := r.directory.journal
		j.SetFree(c.free)
		for i := range int(c.want/format.JournalBlock) - 2 { // the first and the last block hold no commit
			r.commit(i%c.logs, 100)
		}
		if size := len(r.cache.read(filepath.Join(r.path, format.JournalNames[1]))); j.Generation() != 1 || int64(size) != c.want {
			t.Errorf("%+v: at generation %d with a file of %d bytes", c, j.Generation(), size)
		}
		r.powerLoss().verify() // with only the base size
		if r.commit(0, 100); j.Generation() != 2 {
			t.Errorf("%+v: a full generation was continued", c)
		}
		r.age()
		for range (64<<10)/format.JournalBlock - 2 { // a small generation in the large file
			r.commit(0, 100)
		}
		if j.Generation() != 3 {
			t.Errorf("%+v: at generation %d", c, j.Generation())
		}
		r.powerLoss().verify()
		if r.commit(0, 100); j.Generation() != 4 {
			t.Errorf("%+v: the generation of one log has the size of an earlier one", c)
		}
	}
}

func TestGrownJournalReturnsItsSpaceEarly(t *testing.T) {
	r := newJournalRig(t, 3, Options{}, func(c *journal.Config) { c.MaxFileBytes = 1 << 20 })
	for i := range 40 {
		r.commit(i%3, 100)
	}
	r.directory.journal.SetFree(8 * minJournalBytes / 2)
	if r.age(); fsys.HasAnyFile(r.path, format.JournalNames[:]...) {
		t.Error("the grown files are kept")
	}
	r.commit(0, 100)
	if r.age(); !r.directory.JournalStats().Active {
		t.Error("no journal of the base size replaces them")
	}
	r.powerLoss().verify()
}
