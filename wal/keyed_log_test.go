package wal

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/replica"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/offline"
)

// keyedRecord is a record of a keyedLog. An empty Value is a tombstone.
type keyedRecord struct {
	Offset     id.Offset
	Time       id.Timestamp
	Key, Value string
}

// keyedLog runs the only replica of a compacted partition on a real log, as its actor does, and
// remembers every record that was produced.
type keyedLog struct {
	*bench
	log     *Log
	replica *replica.Replica
	now     partitions.Moment
	random  *rand.Rand
	history []keyedRecord

	checkpoints int // saved so far
	replayed    int // entries that trims have read
}

// keyedLimits make a few kilobytes into several segments of several blocks.
var keyedLimits = replica.Limits{Compaction: compaction.Limits{SegmentBytes: 600, BlockBytes: 256}, AbortedRanges: 4}

var keyedSettings = partitions.Settings{MaxBatchBytes: 1 << 20, Compaction: partitions.CompactionSettings{
	Enabled: true, MaxLag: math.MaxInt64, DirtyRatio: 1, SegmentBytes: 1 << 30, SegmentMillis: 1 << 30,
}}

func newKeyedLog(t testing.TB, options Options) *keyedLog {
	options.SegmentBytes = 2048
	k := &keyedLog{bench: newBench(t, options), random: rand.New(rand.NewPCG(3, 4)), now: partitions.Moment{Time: 1e6}}
	k.log = k.open()
	k.lead()
	return k
}

// lead starts a replica on the open log. Tombstones are purged as soon as possible.
func (k *keyedLog) lead() {
	k.t.Helper()
	var err error
	k.replica, err = replica.New(replica.Options{
		Partition: testPartition, Replica: testReplica, Node: 9, Log: k.log, Limits: keyedLimits,
		Settings: keyedSettings, Queues: func(queues.ID) (*queues.Config, bool) { return keyedQueue, false },
		Integrity: func() bool { return true },
	}, k.now)
	must(k.t, err)
	must(k.t, k.settle())
}

// settle does the replica's storage work until there is none, or until some fails.
func (k *keyedLog) settle() (err error) {
	for busy := true; busy && err == nil; {
		out := k.replica.Outbox()
		busy, err = len(out.Writes) > 0 || out.Checkpoint != nil || out.Trim != nil || out.Plan != nil, out.Failed
		for _, answer := range out.Produced {
			must(k.t, answer.Err)
		}
		if len(out.Writes) > 0 && err == nil {
			if err = errors.Join(k.log.Append(out.Writes), k.log.Sync()); err == nil {
				k.replica.Persisted(out.Writes[len(out.Writes)-1].Sequence)
			}
		}
		for _, s := range out.Summaries {
			k.log.Summaries().Save(s)
		}
		if out.Checkpoint != nil && err == nil {
			k.checkpoints++
			if err = k.log.SaveCheckpoint(out.Checkpoint); err == nil {
				k.replica.CheckpointSaved(out.Checkpoint.Index)
			}
		}
		if out.Trim != nil && err == nil {
			err = k.trim(out.Trim)
		}
		if out.Plan != nil && err == nil {
			err = out.Plan.Run(k.log)
			k.replica.Compaction().Planned(out.Plan, err, k.now)
		}
	}
	return err
}

func (k *keyedLog) trim(t *replica.Trim) error {
	if _, err := t.Prepare(replayCounter{k.log, &k.replayed}); err != nil {
		return err
	}
	if k.log.level.reached(SteadyStateLevel) { // other tests accept losses
		t.Check(k.log)
	}
	base, err := t.Run(k.log)
	if err == nil {
		k.replica.Trimmed(base)
	}
	return err
}

// produce appends n batches of three records. Half of the keys repeat, and timestamps are unordered.
func (k *keyedLog) produce(n int) {
	k.t.Helper()
	for range n {
		k.now.Time, k.now.Elapsed = k.now.Time+1, k.now.Elapsed+time.Millisecond
		builder, next := batch.NewBuilder(batch.None), k.replica.Status().HighWatermark
		for offset := next; offset < next+3; offset++ {
			r := keyedRecord{Offset: offset, Time: k.now.Time - id.Timestamp(k.random.IntN(8)), Key: fmt.Sprint("once-", offset)}
			if k.random.IntN(2) == 0 {
				r.Key = fmt.Sprint("key-", k.random.IntN(12))
			}
			var value []byte
			if k.random.IntN(6) > 0 {
				value = fmt.Appendf(nil, "value %030d", offset)
			}
			r.Value = string(value)
			builder.Append(r.Time, []byte(r.Key), value, nil)
			k.history = append(k.history, r)
		}
		b, err := builder.Build(batch.NoProducer, -1, -1)
		must(k.t, err)
		k.replica.Produce(partitions.Produce{Batch: b, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}, k.now)
		must(k.t, k.settle())
	}
}

// choosePoint sets the compaction point to the end of the log.
func (k *keyedLog) choosePoint() {
	k.t.Helper()
	k.replica.Compaction().Tick(k.now, true) // raises Settled
	must(k.t, k.settle())
	k.replica.Compaction().Request(1)
	k.replica.Compaction().Tick(k.now, true)
	must(k.t, k.settle())
}

// runJob runs the pass or the drop that is due, if any. The trim after it waits for settle.
func (k *keyedLog) runJob() (err error) {
	job := k.replica.Compaction().StartPass()
	if job == nil {
		job = k.replica.Compaction().StartDrop()
	}
	if job == nil {
		return nil
	}
	for done := false; !done && err == nil; {
		done, err = job.Step()
	}
	if err != nil {
		_ = job.Abort() // it fails again if the log is poisoned
	}
	k.replica.Compaction().JobEnded()
	return err
}

// finish is runJob with the trim.
func (k *keyedLog) finish() error {
	if err := k.runJob(); err != nil {
		return err
	}
	return k.settle()
}

func (k *keyedLog) compact() {
	k.t.Helper()
	k.choosePoint()
	must(k.t, k.finish())
}

func (k *keyedLog) deleteBelow(offset id.Offset) {
	k.t.Helper()
	k.replica.DeleteRecords(partitions.DeleteRecords{Before: offset}, k.now)
	must(k.t, k.settle())
}

func (k *keyedLog) manifest() *compaction.Manifest { return k.log.Compacted().Manifest() }

// end returns the offset after the last record that was produced.
func (k *keyedLog) end() id.Offset { return k.history[len(k.history)-1].Offset + 1 }

// compactedAs applies the definition of compaction to records.
func compactedAs(records []keyedRecord, m *compaction.Manifest) (kept []keyedRecord) {
	newest, last := map[string]id.Offset{}, id.Offset(-1)
	for _, r := range records {
		if r.Offset < m.Through {
			newest[r.Key], last = r.Offset, r.Offset
		}
	}
	for _, r := range records {
		if r.Offset >= last || newest[r.Key] == r.Offset && (r.Value != "" || r.Offset >= m.Purged) {
			kept = append(kept, r)
		}
	}
	return kept
}

// within returns the records from offset first to below next.
func within(records []keyedRecord, first, next id.Offset) []keyedRecord {
	return slices.DeleteFunc(slices.Clone(records), func(r keyedRecord) bool { return r.Offset < first || r.Offset >= next })
}

// readRecords reads a log as a consumer does. gaps are the jumps between batches, and to until.
func readRecords(l *Log, from, until id.Offset) (records []keyedRecord, gaps []partitions.Span, err error) {
	for from < until {
		batches, err := l.ReadBatches(from, until, 700)
		if err != nil {
			return records, gaps, err
		}
		if len(batches) == 0 {
			return records, append(gaps, partitions.Span{First: from, Next: until}), nil
		}
		for _, b := range batches {
			h, _ := batch.ParseHeader(b)
			decoded, err := batch.Decode(nil, b, 1<<20)
			if err != nil {
				return records, gaps, err
			}
			if h.BaseOffset > from {
				gaps = append(gaps, partitions.Span{First: from, Next: h.BaseOffset})
			}
			for _, r := range decoded {
				if r.Offset >= from {
					records = append(records, keyedRecord{r.Offset, r.Timestamp, string(r.Key), string(r.Value)})
				}
			}
			from = h.NextOffset()
		}
	}
	return records, gaps, nil
}

// check compares what the log serves from an offset with the history, as its manifest compacts it.
func (k *keyedLog) check(what string, from id.Offset) {
	k.t.Helper()
	got, gaps, err := readRecords(k.log, from, k.end())
	if err != nil || len(gaps) > 0 {
		k.t.Fatalf("%s: gaps %v, error %v", what, gaps, err)
	}
	if want := within(compactedAs(k.history, k.manifest()), from, k.end()); !slices.Equal(want, got) {
		k.t.Fatalf("%s: records (-want +got):\n%s", what, cmp.Diff(want, got))
	}
}

func (k *keyedLog) files() map[string][]byte {
	entries, err := os.ReadDir(k.replicaPath())
	must(k.t, err)
	files := map[string][]byte{}
	for _, e := range entries {
		files[e.Name()], err = os.ReadFile(filepath.Join(k.replicaPath(), e.Name()))
		must(k.t, err)
	}
	return files
}

// strays returns the temporary files, and the compacted segments that the manifest does not list.
func (k *keyedLog) strays() []string {
	files := k.files()
	for _, s := range k.manifest().Segments {
		delete(files, s.Name())
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool {
		return !strings.HasPrefix(name, compaction.SegmentPrefix) && !strings.HasSuffix(name, fsys.NewSuffix)
	})
}

// put stops the process and replaces the replica's files. A nil content leaves a file out.
func (k *keyedLog) put(files map[string][]byte) {
	k.t.Helper()
	_ = k.log.Discard() // it may be poisoned
	k.kill()
	must(k.t, os.RemoveAll(k.replicaPath()))
	must(k.t, os.Mkdir(k.replicaPath(), 0o750))
	for name, b := range files {
		if b != nil {
			must(k.t, os.WriteFile(filepath.Join(k.replicaPath(), name), b, 0o640))
		}
	}
}

// inspect inspects the replica after put. The caller closes the directory.
func (k *keyedLog) inspect() (*offline.Offline, *offline.Inspection) {
	k.t.Helper()
	o, err := k.openOffline()
	must(k.t, err)
	k.t.Cleanup(func() { o.Close() }) // if the test fails first
	i, err := o.Inspect(o.Replicas[0])
	must(k.t, err)
	return o, i
}

// reopen starts the process after put, and returns the damage that opening finds.
func (k *keyedLog) reopen() *partitions.Damage {
	k.t.Helper()
	k.start()
	k.log = k.open()
	return k.log.Recovered().Damage
}

// with returns files with some of them replaced.
func with(files, changed map[string][]byte) map[string][]byte {
	files = maps.Clone(files)
	maps.Copy(files, changed)
	return files
}
