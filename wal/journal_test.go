package wal

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

func (r *journalRig) wantSyncs(want map[string]int) {
	r.t.Helper()
	if diff := cmp.Diff(want, r.cache.syncs); diff != "" {
		r.t.Fatalf("syncs (-want +got):\n%s", diff)
	}
	clear(r.cache.syncs)
}

func TestJournalSyncsOnceForAllLogs(t *testing.T) {
	r := newJournalRig(t, 20, Options{})
	r.commit(0, 100) // grows the file
	clear(r.cache.syncs)
	var acknowledged []*bool
	for i := range r.logs {
		r.stories[i].term++
		acknowledged = append(acknowledged, r.submit(i, 100))
	}
	if slices.ContainsFunc(acknowledged, func(b *bool) bool { return *b }) {
		t.Fatal("a commit was acknowledged before the journal was written")
	}
	r.runJobs()
	if slices.ContainsFunc(acknowledged, func(b *bool) bool { return !*b }) {
		t.Fatal("a commit was not acknowledged")
	}
	r.wantSyncs(map[string]int{"journal-1": 1})
	after := r.powerLoss()
	after.verify()
	for i, l := range after.logs {
		if got := l.Recovered(); got.HardState != r.stories[i].state(bornAt) || got.Durable != got.Last {
			t.Errorf("log %d recovered %+v", i, got)
		}
	}
	if after.storedJournal() != (JournalState{}) || fsys.HasAnyFile(after.path, format.JournalNames[:]...) {
		t.Error("the journal is still there after its replay")
	}
}

func TestJournalIsBypassed(t *testing.T) {
	for name, prepare := range map[string]func(*journalRig) (size int){
		"by a large commit": func(*journalRig) int { return 2000 },
		"below its level": func(r *journalRig) int {
			r.directory.shared.level.value.Store(uint32(JournalLevel - 1))
			return 100
		},
		"after a write without a sync": func(r *journalRig) int {
			must(t, r.logs[0].Append([]partitions.Write{{Entries: r.stories[0].batches(1, 100)}}))
			return 100
		},
		"on a full disk": func(r *journalRig) int {
			r.directory.journal.SetFree(minJournalBytes)
			r.age()
			if fsys.HasAnyFile(r.path, format.JournalNames[:]...) {
				t.Error("the journal keeps its space on a full disk")
			}
			return 100
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newJournalRig(t, 1, Options{JournalRecordBytes: 1000})
			r.commit(0, 100)
			size := prepare(r)
			clear(r.cache.syncs)
			r.commit(0, size)
			r.wantSyncs(map[string]int{"segment": 1})
			r.powerLoss().verify()
		})
	}
}

func TestJournalReusesItsSpace(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	for i := range 40 {
		r.commit(i%2, 100+i*100)
	}
	if stats := r.directory.JournalStats(); stats.Releases < 4 || stats.Commits != 40 {
		t.Errorf("stats: %+v", stats)
	}
	for _, name := range format.JournalNames {
		if size := len(r.cache.read(filepath.Join(r.path, name))); size > minJournalBytes/2 {
			t.Errorf("%s has %d bytes", name, size)
		}
	}
	r.powerLoss().verify()
}

func TestFullJournalFallsBackToOwnSync(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.withheld = "maintain" // the flush makes no progress
	for range 20 {
		r.commit(0, 100)
	}
	if stats := r.directory.JournalStats(); stats.Commits != 12 || stats.Overflows != 8 {
		t.Errorf("stats: %+v", stats)
	}
	r.powerLoss().verify()
}

func TestJournalTakesALimitedNumberOfLogs(t *testing.T) {
	r := newJournalRig(t, 3, Options{}, func(c *journal.Config) { c.MaxLogs = 2 })
	for _, i := range []int{0, 1, 2, 0} {
		r.commit(i, 100)
	}
	if stats := r.directory.JournalStats(); stats.Commits != 3 || stats.Overflows != 1 {
		t.Errorf("stats: %+v", stats)
	}
	r.powerLoss().verify()
}

func TestOrderlyStopLeavesNoJournal(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	r.commit(0, 100)
	r.commit(1, 100)
	identity := r.cache.read(filepath.Join(r.path, format.IdentityName))
	if identity[8] != 3 {
		t.Errorf("identity has version %d, which older programs accept", identity[8])
	}
	must(t, r.logs[0].Close())
	must(t, r.logs[1].Discard())
	must(t, r.directory.Close())
	identity = r.cache.read(filepath.Join(r.path, format.IdentityName))
	if identity[8] != 1 ||
		fsys.HasAnyFile(r.path, format.JournalNames[:]...) {
		t.Errorf("identity has version %d, or the files remain", identity[8])
	}
	r.powerLoss().verify()
}

func TestReplayDoesNotUndoATruncation(t *testing.T) {
	r := newJournalRig(t, 1, Options{JournalRecordBytes: 1000})
	s := r.stories[0]
	kept := *s
	r.commit(0, 100)
	r.commit(0, 100)
	*s = kept // in the same term: a new one would sync a slot anyway
	r.commit(0, 2000)
	r.powerLoss().verify()
}

func TestFlushKeepsTheDurableIndex(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.commit(0, 100)
	r.age()
	if n := len(r.contents().Records); n != 0 {
		t.Fatalf("%d replicas still have records", n)
	}
	after := r.powerLoss()
	after.verify()
	if got := after.logs[0].Recovered(); got.Durable != got.Last {
		t.Errorf("entry %d is known to be durable, want %d", got.Durable, got.Last)
	}
}

func TestFailedJournalWriteFailsNoCommit(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	r.commit(1, 100)
	r.failing("journal-", StepSync)
	r.commit(0, 100)
	if len(r.errors) != 1 || r.storedJournal().ID != 0 {
		t.Errorf("errors %v, journal %+v", r.errors, r.storedJournal())
	}
	r.powerLoss().verify()
	r.cache.before = nil
	r.age()
	r.commit(0, 100)
	if !r.directory.JournalStats().Active {
		t.Error("the journal was not created again")
	}
}

func TestFailedFlushLosesNothing(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	r.commit(0, 100)
	r.commit(1, 100)
	r.failing("-r10/", StepSyncTail, StepSync, StepCloseTail)
	r.age()
	wantErr(t, r.logs[0].Sync(), partitions.ErrPoisoned)
	must(t, r.logs[0].Close())
	r.age()
	if _, err := r.directory.Open(rigReplica(0)); err == nil || r.directory.JournalStats().Releases != 0 {
		t.Fatalf("the log opened, or its records were released: %v", err)
	}
	r.powerLoss().verify()

	r.cache.before = nil
	r.age()
	if r.directory.JournalStats().Releases != 1 {
		t.Error("the closed log still pins the journal")
	}
	r.powerLoss().verify()
	r.stories[0].check(t, r.open(0))
}

func TestReplicaThatCannotBeReplayedHoldsUpNoOther(t *testing.T) {
	for _, removed := range []bool{false, true} {
		r := newJournalRig(t, 2, Options{})
		r.commit(0, 100)
		r.commit(1, 100)
		r = r.powerLoss()
		r.failing("-r11/", StepWrite)
		r.start()
		r.logs = []*Log{r.open(0)}
		r.commit(0, 100)
		if _, err := r.directory.Open(rigReplica(1)); err == nil {
			t.Fatal("a log opened without its records")
		}
		r.age()
		r.powerLoss().verify()
		if removed {
			must(t, r.directory.Remove(rigReplica(1)))
		} else {
			r.cache.before = nil
			r.stories[1].check(t, r.open(1))
		}
		r.age()
		if r.storedJournal().ID != 0 {
			t.Errorf("removed=%v: the old journal is still needed", removed)
		}
	}
}

func TestReplayOfManyReplicasSharesSyncs(t *testing.T) {
	r := newJournalRig(t, 8, Options{SyncAllFrom: 4})
	for i := range r.logs {
		r.submit(i, 100)
	}
	r.runJobs()
	r = r.powerLoss()
	r.start()
	if syncs := r.cache.syncs; syncs["segment"]+syncs[format.HardStateName] != 0 || syncs["syncfs"] != 3 {
		t.Errorf("syncs: %v", syncs)
	}
	r.powerLoss().verify()
}

// Whichever bit of a group is flipped, the next group names the replicas that may have lost a write.
func TestBitFlipCostsOnlyItsGroup(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.withheld = "maintain"
	for range 8 {
		r.commit(0, 100)
	}
	var files [2][]byte
	for i, name := range format.JournalNames {
		files[i] = r.cache.read(filepath.Join(r.path, name))
	}
	state, intact := r.storedJournal(), r.contents()
	_, replica := rigReplica(0)
	groups := intact.Groups[:len(intact.Groups)-1] // damage to the last one is a torn write
	if groups[0].File == groups[len(groups)-1].File {
		t.Fatal("the journal has only one generation")
	}
	for _, g := range groups {
		file := files[slices.Index(format.JournalNames[:], g.File)]
		for bit := 8 * g.At; bit < 8*g.End; bit++ {
			file[bit/8] ^= 1 << (bit % 8)
			c := format.ParseJournal(state, files)
			if got, want := len(c.Records[replica]), len(intact.Records[replica]); c.Damage != nil || got != want {
				t.Fatalf("byte %d of %s: got %d of %d records, and %v", bit/8, g.File, got, want, c.Damage)
			}
			file[bit/8] ^= 1 << (bit % 8)
		}
	}
}

func TestJournalDamage(t *testing.T) {
	type files = map[string][]byte
	flip := func(groups ...int) func(files, []JournalExtent) {
		return func(f files, all []JournalExtent) {
			for _, i := range groups {
				f[all[i].File][all[i].End-1] ^= 1
			}
		}
	}
	// Log 0 writes the groups 0 to 5, which fill the first file, and log 1 the groups 6 to 8.
	for name, c := range map[string]struct {
		corrupt func(files, []JournalExtent)
		damaged []int
	}{
		"a torn last group":              {flip(8), nil},
		"one group":                      {flip(2), []int{0}},
		"the last group of a generation": {flip(5), []int{0}},
		"the first of a generation":      {flip(6), []int{1}},
		"two groups":                     {flip(2, 3), []int{0, 1, 2}},
		"two groups in two files":        {flip(5, 6), []int{0, 1, 2}},
		"a file header alone":            {func(f files, _ []JournalExtent) { f["journal-0"][20] ^= 1 }, nil},
		"a missing file":                 {func(f files, _ []JournalExtent) { delete(f, "journal-0") }, []int{0, 1, 2}},
		"a zeroed file":                  {func(f files, _ []JournalExtent) { clear(f["journal-0"]) }, []int{0, 1, 2}},
		"a truncated file": {
			func(f files, all []JournalExtent) { f["journal-0"] = f["journal-0"][:all[8].At] }, []int{0, 1, 2},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newJournalRig(t, 3, Options{})
			catalog := id.Partition{Topic: format.CatalogTopic}
			must(t, r.directory.Create(catalog, 1, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
			r.withheld = "maintain"
			for i := range 9 {
				r.commit(i/6, 100)
			}
			left := r.cache.powerLoss(rand.New(rand.NewPCG(0, 0)), 0)
			c.corrupt(left, r.contents().Groups)
			r = layOutRig(t, r.options, left)
			r.start()
			if lost := r.directory.JournalDamage() != nil; lost != (len(c.damaged) == 3) {
				t.Errorf("journal damage: %v", r.directory.JournalDamage())
			}
			r = r.powerLoss() // the verdict must last
			r.start()
			var damaged []int
			for i := range 3 {
				if r.open(i).Recovered().Damage != nil {
					damaged = append(damaged, i)
				}
			}
			if !slices.Equal(damaged, c.damaged) {
				t.Errorf("damaged logs: %v, want %v", damaged, c.damaged)
			}
			if l, err := r.directory.Open(catalog, 1); err != nil || l.Recovered().Damage != nil {
				t.Errorf("the catalog is affected: %v", err)
			}
		})
	}
}

func TestJournalWithAnIdentityFromABackup(t *testing.T) {
	crash := func(t *testing.T, commits int, journal func(JournalState) JournalState) *journalRig {
		r := newJournalRig(t, 2, Options{})
		for i := range commits {
			r.commit(i%2, 100)
		}
		identity := r.directory.stored(t)
		identity.Journal = journal(identity.Journal)
		left := r.cache.powerLoss(rand.New(rand.NewPCG(0, 0)), 0)
		left[format.IdentityName] = identity.AppendTo(nil)
		after := layOutRig(t, r.options, left)
		after.stories = r.stories
		return after
	}
	for _, commits := range []int{3, 8, 21} {
		crash(t, commits, func(JournalState) JournalState { return JournalState{} }).verify()
	}
	r := crash(t, 21, func(s JournalState) JournalState { return JournalState{ID: s.ID, Generation: 1} })
	r.start()
	wantErr(t, r.directory.JournalDamage(), partitions.ErrDamaged)
}

func TestObsoleteJournalFilesAreRemoved(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.commit(0, 100)
	stale := r.cache.read(filepath.Join(r.path, format.JournalNames[1]))
	must(t, r.logs[0].Close())
	must(t, r.directory.Close())
	left := r.cache.powerLoss(rand.New(rand.NewPCG(0, 0)), 0)
	left[format.JournalNames[1]] = stale // without the other file, a replay would report damage
	after := layOutRig(t, r.options, left)
	after.stories = r.stories
	after.verify()
	if fsys.HasAnyFile(after.path, format.JournalNames[:]...) {
		t.Error("the files remain")
	}
}

func TestRestLeavesNothingToFlush(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.commit(0, 100)
	must(t, r.logs[0].Rest())
	if r.logs[0].mayBeReplayed() {
		t.Error("an idle log still depends on the journal")
	}
	r.powerLoss().verify()
}

// TestJournalWithGoroutines runs commits, flushes and displacements at the same time, with direct
// I/O if the file system has it.
func TestJournalWithGoroutines(t *testing.T) {
	const logs = 6
	b := newBench(t, Options{JournalBytes: 128 << 10, SegmentBytes: 8 << 10, AwakeLogs: atMost(4)})
	var jobs, writers sync.WaitGroup
	b.directory.SetFeatureLevel(JournalLevel)
	b.directory.UseJournal(jobs.Go, func(err error) { t.Error(err) })
	stories := make([]*story, logs)
	for i := range stories {
		p, replica := rigReplica(i)
		must(t, b.directory.Create(p, replica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
		opened, err := b.directory.Open(p, replica)
		must(t, err)
		s, done := newStory(), make(chan error, 1)
		stories[i] = s
		writers.Go(func() {
			for n := 0; n < 100 || b.directory.JournalStats().Releases == 0; n++ {
				w := partitions.Write{Entries: s.batches(1, 200), HardState: s.state(bornAt), Changed: true}
				opened.(*Log).Commit([]partitions.Write{w}, func(err error) { done <- err })
				if err := <-done; err != nil || t.Failed() {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	jobs.Wait()
	b.restart()
	for i, s := range stories {
		l, err := b.directory.Open(rigReplica(i))
		must(t, err)
		s.check(t, l.(*Log))
	}
}

func TestCheckpointsOfJournaledEntries(t *testing.T) {
	r := newJournalRig(t, 1, Options{SegmentBytes: 1000})
	l, s := r.logs[0], r.stories[0]
	checkpoint := func() *partitions.Checkpoint {
		c := newInitial()
		c.Index, c.NextOffset = s.next-1, s.offset
		return c
	}
	r.commit(0, 100)
	r.commit(0, 1000) // fills the segment that the record before it belongs to
	base := checkpoint()
	must(t, l.DropFront(base))
	after := r.powerLoss()
	after.start()
	if got := after.open(0).Recovered(); got.Damage != nil || got.First != base.Index+1 || got.Last != base.Index {
		t.Errorf("after the deletion: %+v", got)
	}

	r.commit(0, 100)
	clear(r.cache.syncs)
	must(t, l.SaveCheckpoint(checkpoint()))
	if r.cache.syncs["segment"] != 1 {
		t.Errorf("the checkpoint covers an entry that only the journal has: %v", r.cache.syncs)
	}
}

func TestReplayWithoutHardStateRestoresEntries(t *testing.T) {
	r := newJournalRig(t, 1, Options{})
	r.commit(0, 100)
	r = r.powerLoss()
	must(t, os.Remove(filepath.Join(r.path, format.ReplicasName, format.ReplicaName(rigReplica(0)), format.HardStateName)))
	r.start()
	if got := r.open(0).Recovered(); got.Damage == nil || got.Last != r.stories[0].next-1 || r.storedJournal().ID != 0 {
		t.Errorf("recovered %+v, journal %+v", got, r.storedJournal())
	}
}

func TestJournalDamageWhileRunning(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	r.commit(1, 100)
	r.commit(0, 100)
	must(t, r.logs[0].Discard())
	last := r.contents().Groups[1]
	b := r.cache.read(filepath.Join(r.path, last.File))
	b[last.End-1] ^= 1
	must(t, os.WriteFile(filepath.Join(r.path, last.File), b, 0o640))
	if r.open(0).Recovered().Damage == nil {
		t.Error("an acknowledged group was taken for a torn write")
	}
	r.runJobs()
	if r.storedJournal().ID != 0 {
		t.Error("the damaged journal is still in use")
	}
	r = r.powerLoss()
	r.start()
	r.stories[1].check(t, r.open(1))
}
