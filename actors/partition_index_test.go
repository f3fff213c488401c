package actors

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/directory"
)

// segmentedWorld is a broker on real files, with one segment for each batch of its one partition.
type segmentedWorld struct {
	*testWorld
	path      string
	level     id.Level // of the formats that it writes
	directory *directory.Directory
	p         id.Partition
	trims     int
}

func newSegmentedWorld(t *testing.T, level id.Level) *segmentedWorld {
	w := &segmentedWorld{path: t.TempDir(), level: level}
	w.testWorld = &testWorld{t: t, disk: newMemoryDisk(), now: 1_000_000}
	w.start()
	t.Cleanup(w.end)
	w.p = id.Partition{Topic: w.create("orders", 1).ID}
	return w
}

// Do implements wal.Steps. It counts trims and skips fsyncs.
func (w *segmentedWorld) Do(s wal.Step, do func() error) error {
	if s.Kind == wal.StepRename && strings.HasPrefix(filepath.Base(s.Path), "base-") {
		w.trims++
	}
	if s.Kind == wal.StepSync || s.Kind == wal.StepSyncDirectory || s.Kind == wal.StepSyncTail {
		return nil
	}
	return do()
}

// levelDisk writes the formats of one feature level, as the release of that level did.
type levelDisk struct {
	*directory.Directory
	level id.Level
}

func (d levelDisk) SetFeatureLevel(id.Level) { d.Directory.SetFeatureLevel(d.level) }

func (w *segmentedWorld) start() {
	var err error
	w.directory, err = directory.OpenDirectory(w.path, directory.Options{SegmentBytes: 100, Steps: w, Random: rand.New(rand.NewPCG(1, 2))})
	if err == nil {
		err = w.boot(func(o *Options) { o.Seams.Disk = levelDisk{w.directory, w.level} })
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *segmentedWorld) end() {
	w.holding = false
	w.stop()
	if err := w.directory.Close(); err != nil {
		w.t.Fatal(err)
	}
}

// fill writes batches, each a millisecond after the one before.
func (w *segmentedWorld) fill(batches, bytes int) {
	for range batches {
		w.now++
		if err := w.produce(w.p, strings.Repeat("x", bytes)).Err; err != nil {
			w.t.Fatal(err)
		}
	}
}

// restartUnindexed restarts the broker without its index files, as after an upgrade.
func (w *segmentedWorld) restartUnindexed() {
	w.end()
	for _, path := range w.indexFiles() {
		if err := os.Remove(path); err != nil {
			w.t.Fatal(err)
		}
	}
	w.level = catalog.MinLevel
	w.start()
}

func (w *segmentedWorld) indexFiles() []string {
	paths, _ := filepath.Glob(filepath.Join(w.path, "replicas", "*", "index")) // the pattern is valid
	return paths
}

func (w *segmentedWorld) lookUp(at id.Timestamp) *responses[partitions.OffsetAnswer] {
	a := &responses[partitions.OffsetAnswer]{}
	w.node.Router().ListOffsets(w.p, partitions.ListOffsets{At: partitions.OffsetAtTime, Time: at}, a.take)
	w.run()
	return a
}

// threeStepBytes is the segment size at which a lookup scans 30 segments in three steps.
const threeStepBytes = 700 << 10

func TestLookupsInAnUnindexedLogTakeTurnsAndTimeOut(t *testing.T) {
	w := newSegmentedWorld(t, catalog.SegmentIndexes-1)
	w.fill(30, threeStepBytes)
	newest := w.now
	w.restartUnindexed()
	w.holding = true
	abandoned := w.lookUp(newest)
	w.job()
	w.run()
	retries := []*responses[partitions.OffsetAnswer]{w.lookUp(newest), w.lookUp(newest)}
	if len(w.jobs) != 1 || len(abandoned.all) > 0 {
		t.Fatalf("%d jobs for three lookups; responses: %+v", len(w.jobs), abandoned.all)
	}
	w.now += id.Timestamp(searchTimeout.Milliseconds())
	w.job()
	w.run()
	for _, a := range append(retries, abandoned) {
		if err := a.only(t).Err; !errors.Is(err, partitions.ErrNotReady) || len(w.jobs) > 0 {
			t.Fatalf("after the timeout: %v, %d jobs", err, len(w.jobs))
		}
	}
	last := w.lookUp(newest)
	w.job() // continues where the others stopped
	w.run()
	if a := last.only(t); a.Err != nil || a.Offset != 29 || a.Time != newest {
		t.Errorf("the last retry: %+v", a)
	}
}

func TestIndexIsBuiltInTheBackground(t *testing.T) {
	w := newSegmentedWorld(t, catalog.SegmentIndexes)
	w.fill(30, threeStepBytes)
	newest := w.now
	w.restartUnindexed()
	complete := func() bool { return !w.node.Router().find(w.p).unindexed.Load() }
	w.pass(5 * tickTime)
	if complete() {
		t.Error("21 MB were indexed in five ticks")
	}
	w.pass(time.Second)
	if !complete() {
		t.Error("the index is incomplete")
	}
	w.end()
	w.start()
	w.holding = true
	a := w.lookUp(newest)
	w.job()
	w.run()
	if got := a.only(t); got.Offset != 29 || !complete() {
		t.Errorf("after a restart: %+v, complete: %v", got, complete())
	}
}

func TestRetentionByAgeInAnUnindexedLog(t *testing.T) {
	w := newSegmentedWorld(t, catalog.SegmentIndexes-1)
	w.fill(20, threeStepBytes)
	w.restartUnindexed()
	if err := w.alter(catalog.AlterTopic{Topic: w.p.Topic, Set: map[string]string{"retention.ms": "1000"}}); err != nil {
		t.Fatal(err)
	}
	w.pass(3 * time.Second)
	if s := w.status(w.p); s.LogStart != 20 || len(w.node.Problems()) > 0 {
		t.Errorf("the log starts at offset %d; problems: %v", s.LogStart, w.node.Problems())
	}
}

// Appends wait for a trim, so a large deletion is divided.
func TestLargeDeletionTakesSeveralTrims(t *testing.T) {
	w := newSegmentedWorld(t, catalog.SegmentIndexes-1)
	w.fill(55, threeStepBytes)
	w.restartUnindexed()
	if a := w.deleteRecords(w.p, 54); a.Err != nil {
		t.Fatal(a.Err)
	}
	if size := w.status(w.p).Log.Bytes; w.trims != 2 || size > 2*threeStepBytes {
		t.Errorf("%d trims left %d bytes", w.trims, size)
	}
}
