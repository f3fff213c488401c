package wal

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/wal/internal/format"
)

// tryCommit commits one batch with TryCommit, and reports whether the log took it.
func (r *journalRig) tryCommit(i, size int) bool {
	r.t.Helper()
	s, acknowledged := r.stories[i], false
	before := *s
	w := partitions.Write{Entries: s.batches(1, size), HardState: s.state(bornAt), Changed: true}
	if !r.logs[i].TryCommit([]partitions.Write{w}, func(err error) { acknowledged = err == nil }) {
		*s = before
		return false
	}
	r.runJobs()
	if !acknowledged {
		r.t.Fatal("the commit was not acknowledged")
	}
	return true
}

func (r *journalRig) commitDeferred(i, size int) {
	r.t.Helper()
	if !r.tryCommit(i, size) {
		r.t.Fatal("the commit was not deferred")
	}
}

// unwritten returns how many bytes of a log's last segment are missing in its file.
func (r *journalRig) unwritten(i int) int64 {
	l := r.logs[i]
	s := l.segments[len(l.segments)-1]
	info, err := os.Stat(l.path(s))
	must(r.t, err)
	return s.size - info.Size()
}

func (r *journalRig) tick() {
	r.directory.TickJournal(r.now)
	r.runJobs()
}

// killed returns a rig, not started yet, with the files that kill -9 leaves, after change.
func (r *journalRig) killed(change func(files map[string][]byte)) *journalRig {
	files := r.cache.powerLoss(rand.New(rand.NewPCG(0, 0)), 100)
	change(files)
	after := layOutRig(r.t, r.options, files)
	after.stories = r.stories
	return after
}

func TestDeferredFramesAreReadAndReplayed(t *testing.T) {
	r := newJournalRig(t, 1, Options{JournalBytes: 1 << 20})
	r.cache.before = func(s Step) error {
		if s.Kind == StepAppend {
			t.Error("a deferred commit wrote to its segment")
		}
		return nil
	}
	for _, size := range []int{100, 70, 900, 5000, 100, 20_000} { // the buffer grows several times
		r.stories[0].term++
		r.commitDeferred(0, size)
		r.stories[0].check(t, r.logs[0])
	}
	if holes, err := r.logs[0].Holes(); err != nil || len(holes) > 0 {
		t.Errorf("holes %v, %v", holes, err)
	}
	for _, after := range []*journalRig{r.killed(func(map[string][]byte) {}), r.powerLoss()} {
		after.verify()
		if got, want := after.logs[0].Recovered().HardState, r.stories[0].state(bornAt); got != want {
			t.Errorf("recovered %+v, want %+v", got, want)
		}
	}

	r.cache.before = nil
	r.tick()
	if n, held := r.unwritten(0), r.directory.journal.RefundDeferred(0); n != 0 || held != 0 {
		t.Errorf("after a tick, %d bytes are unwritten and %d are held", n, held)
	}
	r.stories[0].check(t, r.logs[0])
	r.commitDeferred(0, 100)
	r.tick()
	if n := r.unwritten(0); n != 0 {
		t.Errorf("%d bytes are unwritten after the second tick", n)
	}
}

func TestDeferredFramesPrecedeOtherWrites(t *testing.T) {
	for name, next := range map[string]func(*journalRig){
		"commit":  func(r *journalRig) { r.commit(0, 100) },
		"sync":    func(r *journalRig) { must(t, r.logs[0].Sync()) },
		"rest":    func(r *journalRig) { must(t, r.logs[0].Rest()) },
		"release": (*journalRig).age,
		"close":   func(r *journalRig) { must(t, r.logs[0].Close()) },
	} {
		r := newJournalRig(t, 1, Options{})
		r.commitDeferred(0, 100)
		next(r)
		if n := r.unwritten(0); n != 0 {
			t.Errorf("%s left %d bytes unwritten", name, n)
		}
		r.powerLoss().verify()
	}
}

func TestLimitsOfDeferring(t *testing.T) {
	free := int64(1 << 30)
	options := Options{JournalBytes: 256 << 10, SegmentBytes: 100_000, Measure: func() partitions.Space {
		return partitions.Space{Free: free, Total: 1 << 30}
	}}
	r := newJournalRig(t, 10, options)
	if r.tryCommit(1, 100) {
		t.Error("a log without open files deferred a commit")
	}
	taken := 0
	r.withheld = "maintain" // a flush would write the frames
	for i := range r.logs {
		r.commit(i, 100)
	}
	for i := range r.logs {
		if r.tryCommit(i, 9000) { // in a buffer of 16 KiB
			taken++
		}
	}
	if taken != 8 {
		t.Errorf("%d logs deferred 16 KiB each within a limit of 128 KiB", taken)
	}
	r.withheld, r.jobs = "", append(r.jobs, r.held...)
	for r.tick(); r.tryCommit(0, 9000); r.tick() {
	}
	if l := r.logs[0]; len(l.segments) != 1 || l.segments[0].size < 90_000 {
		t.Errorf("deferring ended with %d segments, and %d bytes in the first", len(l.segments), l.segments[0].size)
	}
	free = 6 * options.JournalBytes / 2 // enough to keep the journal
	_, err := r.directory.Space()
	must(t, err)
	if r.tryCommit(1, 100) {
		t.Error("a commit was deferred on a disk that is nearly full")
	}
	r.commit(1, 100)
	r.powerLoss().verify()
}

func TestFailedDeferredWriteLosesNothing(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.commitDeferred(0, 100)
	r.failing("-r10", StepAppend)
	r.tick()
	if len(r.errors) != 1 {
		t.Errorf("reported errors: %v", r.errors)
	}
	r.stories[0].check(t, r.logs[0])
	wantErr(t, r.logs[0].Sync(), partitions.ErrPoisoned)
	must(t, r.logs[0].Close())
	r.cache.before = nil
	r.stories[0].check(t, r.open(0))
}

// A killed process leaves deferred frames only in the journal, until the next tick.
func TestKillWithADamagedGroup(t *testing.T) {
	for name, c := range map[string]struct {
		fromEnd, lost   int
		ticked, damaged bool
	}{
		"the last group is the stated limit": {fromEnd: 1, lost: 1},
		"an earlier group is detected":       {fromEnd: 2, damaged: true},
		"the last group after a tick":        {fromEnd: 1, ticked: true},
		"an earlier group after a tick":      {fromEnd: 2, ticked: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newJournalRig(t, 1, Options{JournalBytes: 1 << 20})
			for range 3 {
				r.commitDeferred(0, 100)
			}
			if c.ticked {
				r.tick()
			}
			groups := r.contents().Groups
			g := groups[len(groups)-c.fromEnd]
			after := r.killed(func(files map[string][]byte) { files[g.File][g.End-1] ^= 1 })
			after.start()
			found := after.open(0).Recovered()
			if lost := int(r.stories[0].next - 1 - found.Last); (found.Damage != nil) != c.damaged || !c.damaged && lost != c.lost {
				t.Errorf("%d entries are lost, with damage %+v", lost, found.Damage)
			}
		})
	}
}

func TestSpareShrinksWithoutAJournal(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	must(t, r.logs[0].Close())
	must(t, r.directory.Close())
	fresh := newBench(t, Options{}) // on the same file system, and without a journal
	want, _ := os.Stat(filepath.Join(fresh.path, format.SpareName))
	if info, err := os.Stat(filepath.Join(r.path, format.SpareName)); err == nil && info.Size() != want.Size() {
		t.Errorf("the spare has %d bytes", info.Size())
	}
}
