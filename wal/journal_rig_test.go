package wal

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

// The journal's limits, as the tests expect them.
const (
	defaultJournalAge = 30 * time.Second
	eraseDelayShare   = 3
	maxStall          = 3 * time.Second
	removalWait       = 5 * time.Second
	minJournalBytes   = 64 << 10
)

// pageCache is a Steps that tracks which bytes of a data directory are durable. Names count as
// durable at once: the simulator covers them.
type pageCache struct {
	t       testing.TB
	root    string
	durable map[string][]byte
	syncs   map[string]int // by file name, "segment", or "syncfs"
	// before is called before each step, and may fail it. A failed fsync drops the file's dirty pages.
	before func(Step) error
}

func (c *pageCache) Do(s Step, do func() error) error {
	if s.Kind == StepSyncTail || s.Kind == StepCloseTail {
		firsts := fsys.SegmentsIn(s.Path)
		s.Path = filepath.Join(s.Path, format.SegmentName(firsts[len(firsts)-1]))
	}
	sync := s.Kind == StepSync || s.Kind == StepSyncTail || s.Kind == StepCloseTail
	if c.before != nil {
		if err := c.before(s); err != nil {
			if s.Kind == StepCloseTail {
				_ = do()
			}
			if sync {
				dropped := make([]byte, len(c.read(s.Path)))
				copy(dropped, c.durable[s.Path])
				must(c.t, os.WriteFile(s.Path, dropped, 0o640))
			}
			return &fs.PathError{Op: s.Kind.String(), Path: s.Path, Err: err}
		}
	}
	before := fsys.SegmentsIn(s.Path)
	if err := do(); err != nil {
		return err
	}
	switch {
	case sync:
		c.durable[s.Path] = c.read(s.Path)
		if name := filepath.Base(s.Path); len(name) == 20 {
			c.syncs["segment"]++
		} else {
			c.syncs[name]++
		}
	case s.Kind == StepAppend: // full segments were synced
		after := fsys.SegmentsIn(s.Path)
		for _, first := range after[len(before)-1 : len(after)-1] {
			path := filepath.Join(s.Path, format.SegmentName(first))
			c.durable[path] = c.read(path)
		}
	case s.Kind == StepRename: // only of what is durable
		for path := range c.files() {
			if strings.HasPrefix(path, strings.TrimSuffix(s.Path, fsys.NewSuffix)) || strings.Contains(path, "/"+format.BasePrefix) {
				c.durable[path] = c.read(path)
			}
		}
	case s.Kind == fsys.StepRemove:
		delete(c.durable, s.Path)
	case s.Kind == StepSyncAll:
		c.syncs["syncfs"]++
		c.durable = c.files()
	}
	return nil
}

func (c *pageCache) read(path string) []byte {
	b, err := os.ReadFile(path)
	must(c.t, err)
	return b
}

func (c *pageCache) files() map[string][]byte {
	files := map[string][]byte{}
	must(c.t, filepath.WalkDir(c.root, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && e.Name() != format.SpareName {
			files[path] = c.read(path)
		}
		return err
	}))
	return files
}

// powerLoss returns the files, by relative path, after a crash that keeps so many percent of the
// pages that were not synced.
func (c *pageCache) powerLoss(random *rand.Rand, percent int) map[string][]byte {
	files, left := c.files(), map[string][]byte{}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		current, b := files[path], slices.Clone(c.durable[path])
		for at := 0; at < len(current); at += format.JournalBlock {
			if page := current[at:min(at+format.JournalBlock, len(current))]; random.IntN(100) < percent {
				b = append(b, make([]byte, max(at+len(page)-len(b), 0))...)
				copy(b[at:], page)
			}
		}
		left[strings.TrimPrefix(path, c.root+"/")] = b
	}
	return left
}

// journalRig is a data directory with a journal, whose jobs run when the test says so.
type journalRig struct {
	*bench
	cache   *pageCache
	logs    []*Log
	stories []*story
	jobs    []func()
	// Jobs that run the method with the name in withheld go to held instead of jobs.
	withheld string
	held     []func()
	errors   []error
	now      time.Duration
}

func rigReplica(i int) (id.Partition, id.Replica) {
	return id.Partition{Topic: 3, Number: int32(i)}, id.Replica(10 + i)
}

// layOutRig writes files into a new data directory, which is not opened yet.
func layOutRig(t testing.TB, options Options, files map[string][]byte) *journalRig {
	path := filepath.Join(fastDirectory(t), "data")
	must(t, os.MkdirAll(filepath.Join(path, format.ReplicasName), 0o750))
	for name, b := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(path, name)), 0o750))
		must(t, os.WriteFile(filepath.Join(path, name), b, 0o640))
	}
	r := &journalRig{cache: &pageCache{t: t, root: path, syncs: map[string]int{}}}
	r.cache.durable = r.cache.files()
	options.Steps, options.Random = r.cache, rand.New(rand.NewPCG(1, 2))
	options.JournalBytes = max(options.JournalBytes, minJournalBytes)
	r.bench = &bench{t: t, path: path, options: options}
	return r
}

// newJournalRig returns a rig with n open logs and an active journal. Each of tune changes the
// journal's configuration, until the rig is started again.
func newJournalRig(t testing.TB, n int, options Options, tune ...func(*journal.Config)) *journalRig {
	r := layOutRig(t, options, nil)
	r.options.TuneJournal = func(c *journal.Config) {
		for _, change := range tune {
			change(c)
		}
	}
	r.start()
	r.options.TuneJournal = nil
	for i := range n {
		p, replica := rigReplica(i)
		must(t, r.directory.Create(p, replica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
		r.stories = append(r.stories, newStory())
	}
	r.openAll(n)
	r.commit(0, 100) // creates the journal
	clear(r.cache.syncs)
	return r
}

func (r *journalRig) start() {
	r.bench.start()
	r.directory.SetFeatureLevel(JournalLevel)
	r.directory.UseJournal(r.schedule, func(err error) { r.errors = append(r.errors, err) })
}

func (r *journalRig) schedule(job func()) {
	if name := runtime.FuncForPC(reflect.ValueOf(job).Pointer()).Name(); strings.HasSuffix(name, "."+r.withheld+"-fm") {
		r.held = append(r.held, job)
	} else {
		r.jobs = append(r.jobs, job)
	}
}

func (r *journalRig) open(i int) *Log {
	r.t.Helper()
	l, err := r.directory.Open(rigReplica(i))
	must(r.t, err)
	return l.(*Log)
}

func (r *journalRig) openAll(n int) {
	r.t.Helper()
	for i := range n {
		r.logs = append(r.logs, r.open(i))
	}
}

func (r *journalRig) runJob(i int) {
	job := r.jobs[i]
	r.jobs = slices.Delete(r.jobs, i, i+1)
	job()
}

func (r *journalRig) runJobs() {
	for len(r.jobs) > 0 {
		r.runJob(0)
	}
}

// age lets time pass until the journal's records are flushed and its errors retried.
func (r *journalRig) age() {
	r.now += defaultJournalAge
	r.directory.TickJournal(r.now)
	r.runJobs()
}

// submit starts the commit of one batch, and returns whether it has been acknowledged.
func (r *journalRig) submit(i, size int) *bool {
	s, acknowledged := r.stories[i], new(bool)
	w := partitions.Write{Entries: s.batches(1, size), HardState: s.state(bornAt), Changed: true}
	r.logs[i].Commit([]partitions.Write{w}, func(err error) {
		must(r.t, err)
		*acknowledged = true
	})
	return acknowledged
}

func (r *journalRig) commit(i, size int) {
	r.t.Helper()
	acknowledged := r.submit(i, size)
	r.runJobs()
	if !*acknowledged {
		r.t.Fatal("the commit was not acknowledged")
	}
}

// powerLoss returns a rig, not started yet, with only the bytes that were synced.
func (r *journalRig) powerLoss() *journalRig {
	after := layOutRig(r.t, r.options, r.cache.powerLoss(rand.New(rand.NewPCG(0, 0)), 0))
	after.stories = r.stories
	return after
}

// verify starts the rig and checks that every log holds its story.
func (r *journalRig) verify() {
	r.t.Helper()
	r.start()
	r.openAll(len(r.stories))
	for i, s := range r.stories {
		if found := r.logs[i].Recovered(); found.Damage != nil || found.Last != s.next-1 {
			r.t.Fatalf("log %d ends at %d with damage %+v, want %d", i, found.Last, found.Damage, s.next-1)
		}
		s.check(r.t, r.logs[i])
	}
}

func (r *journalRig) storedJournal() JournalState {
	identity, err := format.ParseIdentity(r.cache.read(filepath.Join(r.path, format.IdentityName)))
	must(r.t, err)
	return identity.Journal
}

func (r *journalRig) contents() *JournalContents {
	c, err := journal.Read(r.path, r.storedJournal())
	must(r.t, err)
	return c
}

// failing makes the steps fail whose kind matches and whose path contains part.
func (r *journalRig) failing(part string, kinds ...fsys.StepKind) {
	r.cache.before = func(s Step) error {
		if slices.Contains(kinds, s.Kind) && strings.Contains(s.Path, part) {
			return syscall.EIO
		}
		return nil
	}
}
