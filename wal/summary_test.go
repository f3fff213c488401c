package wal

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/wal/internal/format"
)

// replayCounter counts the entries that a trim reads.
type replayCounter struct {
	*Log
	count *int
}

func (l replayCounter) Entries(lo, hi id.Index, maxBytes int) ([]partitions.Entry, error) {
	entries, err := l.Log.Entries(lo, hi, maxBytes)
	*l.count += len(entries)
	return entries, err
}

func newSummarizedLog(t *testing.T) *transactionLog {
	k := newTransactionLog(t, Options{}, 1)
	k.directory.SetFeatureLevel(SteadyStateLevel)
	return k
}

// fillSegments appends n segments of one record each.
func (k *keyedLog) fillSegments(n, valueBytes int) {
	for range n {
		builder := batch.NewBuilder(batch.None)
		builder.Append(k.now.Time, []byte("key"), make([]byte, valueBytes), nil)
		b, err := builder.Build(batch.NoProducer, -1, -1)
		must(k.t, err)
		k.replica.Produce(partitions.Produce{Batch: b, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}, k.now)
		must(k.t, k.settle())
	}
}

// pause lets the partition stop being busy.
func (k *keyedLog) pause() {
	for range 3000 / partitions.TickMillis {
		if k.now.Elapsed += partitions.TickMillis * time.Millisecond; !k.replica.Idle() {
			k.replica.Tick(k.now.Elapsed)
		}
		must(k.t, k.settle())
	}
}

func (k *keyedLog) summaryBytes() (n int) {
	for name, b := range k.files() {
		if strings.HasPrefix(name, summaryPrefix) {
			n += len(b)
		}
	}
	return n
}

func TestLogStartNeedsNoCheckpointUntilAFileCanGo(t *testing.T) {
	k := newSummarizedLog(t)
	k.produce(30)
	for start := range id.Offset(6) {
		k.deleteBelow(start + 1)
	}
	k.replica.LimitReplay()
	if k.pause(); k.checkpoints != 0 {
		t.Fatalf("%d checkpoints within the first segment", k.checkpoints)
	}
	if k.restart(k.files()); k.replica.Reads().Bounds().LogStart != 6 {
		t.Fatalf("after a crash the log starts at %d", k.replica.Reads().Bounds().LogStart)
	}
	if k.deleteBelow(45); k.checkpoints != 1 || k.log.front == 0 {
		t.Fatalf("%d checkpoints, and the files start at offset %d", k.checkpoints, k.log.front)
	}
}

func TestBusyPartitionTrimsInBatches(t *testing.T) {
	k := newSummarizedLog(t)
	k.fillSegments(12, 20_000)
	expect := func(checkpoints int, front id.Offset) {
		t.Helper()
		if must(t, k.settle()); k.checkpoints != checkpoints || k.log.front != front {
			t.Fatalf("%d checkpoints and offset %d, want %d and %d", k.checkpoints, k.log.front, checkpoints, front)
		}
	}
	for start := range id.Offset(5) {
		k.deleteBelow(start + 1)
	}
	expect(1, 1)
	k.replica.LimitReplay()
	expect(2, 5)
	k.deleteBelow(7)
	k.pause()
	expect(3, 7)
	k.replica.SetDiskFull(partitions.ErrDiskFull)
	k.deleteBelow(9)
	expect(4, 9)
}

func TestTrimReadsEntriesOnlyWithoutASummary(t *testing.T) {
	for name, change := range map[string]func([]byte) []byte{
		"intact":    func(b []byte) []byte { return b },
		"truncated": func(b []byte) []byte { return b[:100] },
		"zeroed":    func(b []byte) []byte { clear(b[90:]); return b },
	} {
		k := newSummarizedLog(t)
		k.write(1)
		k.fillSegments(10, 20_000)
		k.replica.SaveCheckpoint()
		must(t, k.settle())
		files := k.files()
		for file, b := range files {
			if strings.HasPrefix(file, summaryPrefix) {
				files[file] = change(b)
			}
		}
		k.restart(files)
		if k.deleteBelow(8); k.log.front != 8 || (k.replayed == 0) != (name == "intact") {
			t.Errorf("%s: the trim to offset %d read %d entries", name, k.log.front, k.replayed)
		}
		if k.restart(k.files()); k.log.Recovered().Base.Transactions == nil {
			t.Errorf("%s: the base lacks the open transaction", name)
		}
	}
}

func TestTrimAfterCompactionReadsNothing(t *testing.T) {
	k := newSummarizedLog(t)
	k.fillSegments(10, 20_000)
	k.produce(1) // in a segment that only the trim closes
	if k.compact(); k.log.front != 13 || k.replayed != 0 || k.summaryBytes() != 0 {
		t.Errorf("offset %d, %d entries read, %d bytes of summaries", k.log.front, k.replayed, k.summaryBytes())
	}
}

func TestLargeStatesAreKeptRarely(t *testing.T) {
	const segments, size = 60, 10_000
	k := newSummarizedLog(t)
	for p := range id.Producer(20) {
		k.write(p + 1)
	}
	k.fillSegments(segments, size)
	if n := k.summaryBytes(); n > segments*size/20 {
		t.Errorf("summaries take %d bytes", n)
	}
	k.deleteBelow(41)
	k.replayed = 0
	start := id.Offset(41)
	for start < 70 || k.log.front == start && start < 80 {
		start++
		k.deleteBelow(start)
		k.replica.LimitReplay()
		must(t, k.settle())
	}
	if k.replayed != 0 || k.log.front < start-10 || k.log.front == start || k.checkpoints > 15 {
		t.Errorf("offset %d of %d, %d entries read, %d checkpoints", k.log.front, start, k.replayed, k.checkpoints)
	}
	if k.pause(); k.log.front != start {
		t.Errorf("the files of an idle partition start at offset %d, want %d", k.log.front, start)
	}
}

func TestWaitForAStateIsLimited(t *testing.T) {
	k := newSummarizedLog(t)
	k.fillSegments(20, 2100)
	k.deleteBelow(2)
	for tick := range replica.DefaultLimits.TrimDelayTicks + 1 {
		if k.log.front != 1 {
			t.Fatalf("after %d ticks the files start at offset %d", tick, k.log.front)
		}
		if tick%19 == 0 {
			k.fillSegments(1, 1)
		}
		k.replica.Tick(k.now.Elapsed)
		must(t, k.settle())
	}
	if k.log.front != 2 {
		t.Errorf("the files start at offset %d", k.log.front)
	}
}

func TestSummaryAfterARestartScansNothing(t *testing.T) {
	k := newTimedLog(t, SteadyStateLevel)
	k.rising(2)
	first, last := k.log.segments[0], k.log.segments[1].first-1
	first.cached.Store(nil)
	k.log.Summaries().Save(partitions.Summary{Last: last})
	if _, saved := k.log.Summaries().Load(last); !saved || first.cached.Load() != nil {
		t.Errorf("saved %t, scanned %t", saved, first.cached.Load() != nil)
	}
}

func TestOldSegmentsAreReplayedOnce(t *testing.T) {
	k := newTransactionLog(t, Options{}, 1)
	k.directory.SetFeatureLevel(SteadyStateLevel - 1)
	if k.fillSegments(5, 20_000); k.summaryBytes() != 0 {
		t.Fatal("summaries were written below their feature level")
	}
	k.directory.SetFeatureLevel(SteadyStateLevel)
	k.fillSegments(5, 20_000)
	for start := id.Offset(1); start < 10; start++ {
		k.deleteBelow(start)
		k.replica.LimitReplay()
		if must(t, k.settle()); k.log.front != start || k.replayed > 5 {
			t.Fatalf("offset %d of %d, %d entries read", k.log.front, start, k.replayed)
		}
	}
}

func TestStateOfAnotherTermIsIgnored(t *testing.T) {
	k := newTransactionLog(t, Options{}, 1)
	k.fillSegments(3, 20_000)
	k.directory.SetFeatureLevel(SteadyStateLevel)
	_, last := k.log.Summaries().SegmentAt(0)
	k.log.Summaries().Save(partitions.Summary{Last: last, State: &partitions.Checkpoint{Index: last, Term: 1}})
	if k.deleteBelow(1); k.log.front != 1 || k.replayed == 0 {
		t.Errorf("offset %d, %d entries read", k.log.front, k.replayed)
	}
}

// summarizeAll saves the summaries of all closed segments, and forgets their sparse indexes.
func (k *timedLog) summarizeAll() {
	k.commitAll()
	for i, s := range k.log.segments[1:] {
		k.log.Summaries().Save(partitions.Summary{Last: s.first - 1})
		k.log.segments[i].cached.Store(nil)
	}
}

func TestFindExpiryReadsNoSegment(t *testing.T) {
	k := newTimedLog(t, SteadyStateLevel)
	for i := range id.Timestamp(40) {
		k.add(1000 * i)
	}
	k.summarizeAll()
	for _, s := range k.log.segments[:len(k.log.segments)-1] {
		must(t, os.Truncate(k.log.path(s), 0))
	}
	for i := range id.Timestamp(40) {
		at, stamp, found, err := k.log.Summaries().FindExpiry(1000*i-500, 0, 80, math.MaxInt64)
		if err != nil || !found || at != id.Offset(2*i) || stamp != 1000*i {
			t.Fatalf("batch %d: offset %d, time %d, found %t: %v", i, at, stamp, found, err)
		}
	}
}

func TestFindExpiryIsNeverEarlyAndHardlyLate(t *testing.T) {
	k, random := newTimedLog(t, SteadyStateLevel), rand.New(rand.NewPCG(1, 2))
	for i := range 80 {
		k.add(id.Timestamp(1000 + 100*i + random.IntN(1<<random.IntN(13))))
	}
	k.summarizeAll()
	offset := func(at id.Offset, _ id.Timestamp, found bool, err error) id.Offset {
		if must(t, err); !found {
			return k.offset
		}
		return at
	}
	for range 2000 {
		at, from := id.Timestamp(random.IntN(12_000)), id.Offset(random.IntN(160))
		got := offset(k.log.Summaries().FindExpiry(at, from, k.offset, math.MaxInt64))
		lo, hi := offset(k.log.FindTime(at-expiryStepMillis, from, k.offset)), offset(k.log.FindTime(at, from, k.offset))
		if got < lo || got > hi {
			t.Fatalf("time %d from offset %d: got %d, want %d to %d", at, from, got, lo, hi)
		}
	}
}

func sampleSummary() []byte {
	var table expiryTable
	for i, at := range []id.Timestamp{1000, 1200, 900, 1300, 5000} {
		table.add(format.Span{Base: id.Offset(7 + 100*i), Newest: at})
	}
	state := &partitions.Checkpoint{Index: goldenIndexRecord.end - 1, Term: 3}
	return summaryRecord{goldenIndexRecord, table.encode(), state}.encode(testReplica)
}

func findSample(b []byte) (summaryRecord, bool) {
	return findSummary(io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))), testReplica, goldenIndexRecord, true)
}

func TestSummaryGolden(t *testing.T) {
	b := sampleSummary()
	golden(t, "summary", b)
	r, ok := findSample(b)
	if step, _ := (&expiryTable{closed: r.expiry}).find(1201); !ok || r.state.Term != 3 || step != (expiryStep{307, 1300}) {
		t.Fatalf("decoded %+v, %t, with step %v", r, ok, step)
	}
	for bit := range 8 * len(b) {
		flipped := slices.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		if _, ok := findSample(flipped); ok {
			t.Errorf("accepted a record with bit %d flipped", bit)
		}
	}
}

func FuzzSummary(f *testing.F) {
	f.Add(sampleSummary())
	f.Fuzz(func(t *testing.T, b []byte) {
		(&expiryTable{closed: b}).find(math.MaxInt64)
		if r, ok := findSample(b); ok && !bytes.Contains(b, r.encode(testReplica)) {
			t.Fatalf("%x decodes to %+v, which encodes differently", b, r)
		}
	})
}
