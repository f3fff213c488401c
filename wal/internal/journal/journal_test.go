package journal

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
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
		base, limit := FileSizes(c.set, c.disk)
		j := New(Config{FileBytes: base, MaxFileBytes: limit})
		j.Fit(cmp.Or(c.memory, 1<<40))
		if base, limit := j.config.FileBytes, j.config.MaxFileBytes; 2*base != c.base || 2*limit != c.limit {
			t.Errorf("%+v: got files of %d and %d bytes", c, base, limit)
		}
	}
}

func TestOnlyTheLastDamagedJournalsAreKept(t *testing.T) {
	data := t.TempDir()
	aside := filepath.Join(data, format.AsideName)
	must(t, fsys.MakeDirectory(aside))
	must(t, os.WriteFile(filepath.Join(aside, "journal-0-1.saved"), nil, 0o600))
	for range 11 {
		must(t, os.WriteFile(filepath.Join(data, format.JournalNames[0]), nil, 0o600))
		must(t, disposeJournal(fsys.Disk{}, data, true))
	}
	got, err := fsys.NamesIn(aside)
	must(t, err)
	slices.Sort(got)
	if want := []string{"journal-0-1.saved", "journal-0-10", "journal-0-11", "journal-0-9"}; !slices.Equal(got, want) {
		t.Errorf("aside/ has %v, want %v", got, want)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeLog is a log whose own files always hold its commits.
type fakeLog struct {
	Log
	replica id.Replica
}

func (l fakeLog) Replica() id.Replica { return l.replica }
func (fakeLog) Directory() string     { return "" }

// rig is an active journal whose jobs run at the end of each commit.
type rig struct {
	*Journal
	t    *testing.T
	jobs []func()
}

func newRig(t *testing.T) *rig {
	path := t.TempDir()
	r := &rig{t: t, Journal: New(Config{
		Sys: fsys.Disk{}, Path: path, Spare: fsys.NewSpare(path), FileBytes: 1 << 20, MaxFileBytes: 1 << 20,
		NewID: func() (uint64, error) { return 1, nil }, Store: func(format.JournalState) error { return nil },
	})}
	t.Cleanup(r.closeFiles)
	r.SetFree(1 << 30)
	r.Start(func(job func()) { r.jobs = append(r.jobs, job) }, func(err error) { t.Error(err) })
	r.commit(1) // is refused, and creates the journal
	return r
}

// commit reports whether the journal has made a record of the replica durable.
func (r *rig) commit(replica id.Replica) (durable bool) {
	c := Commit{Log: fakeLog{replica: replica}, Generation: new(atomic.Uint64), Done: func(err error) { durable = err == nil }}
	taken := r.Submit(c, &format.JournalRecord{Replica: replica, Sequence: 1}, 0, func(b []byte) []byte { return b })
	for ; len(r.jobs) > 0; r.jobs = r.jobs[1:] {
		r.jobs[0]()
	}
	if taken != durable {
		r.t.Fatalf("the commit was taken: %v, and is durable: %v", taken, durable)
	}
	return durable
}

func TestCommitsDoNotWaitWhileTheJournalIsRead(t *testing.T) {
	r := newRig(t)
	if r.setReading(true); r.commit(1) {
		t.Error("the commit waits for the journal")
	}
	if r.setReading(false); !r.commit(1) {
		t.Error("the journal refuses commits after it was read")
	}
}

func TestJournalTakesThousandsOfLogs(t *testing.T) {
	r := newRig(t)
	for other := id.Replica(1000); other < 5000; other++ {
		r.members[other] = &member{}
	}
	r.commit(1)
	if stats := r.Stats(); stats.Commits != 1 || stats.Overflows != 0 {
		t.Errorf("stats: %+v", stats)
	}
}
