package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

var goldenIndexRecord = indexRecord{
	first: 0x0102030405060708, end: 0x1112131415161718, size: 0x21222324, term: 0x3132333435363738,
	bounds: bounds{hasOffsets: true, base: 0x4142434445464748, next: 0x5152535455565758, newest: 0x6162636465666768},
}

func TestIndexGolden(t *testing.T) {
	empty := indexRecord{first: 1, end: 2, size: 45, term: 3}
	golden(t, "index", empty.appendTo(goldenIndexRecord.appendTo(nil, testReplica), testReplica))
	b := goldenIndexRecord.appendTo(nil, testReplica)
	if r, ok := parseIndexRecord(b, testReplica); !ok || r != goldenIndexRecord {
		t.Errorf("decoded %+v, %v", r, ok)
	}
	if _, ok := parseIndexRecord(b, testReplica+1); ok {
		t.Error("accepted the record of another replica")
	}
	for bit := range 8 * len(b) {
		flipped := slices.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		if _, ok := parseIndexRecord(flipped, testReplica); ok {
			t.Errorf("accepted a record with bit %d flipped", bit)
		}
	}
}

// FuzzIndexRecord corrects the checksum, so that the fuzzer reaches the fields behind it.
func FuzzIndexRecord(f *testing.F) {
	f.Add(goldenIndexRecord.appendTo(nil, testReplica))
	f.Add(indexRecord{first: 1, end: 2}.appendTo(nil, testReplica))
	f.Fuzz(func(t *testing.T, b []byte) {
		b = slices.Clone(b)
		if len(b) >= 8 {
			for i, crc := 4, format.Checksum(testReplica, b[8:]); i < 8; i, crc = i+1, crc>>8 {
				b[i] = byte(crc)
			}
		}
		if r, ok := parseIndexRecord(b, testReplica); ok && !bytes.Equal(r.appendTo(nil, testReplica), b) {
			t.Fatalf("%x decodes to %+v, which encodes differently", b, r)
		}
	})
}

// timedLog is a log at the index's feature level, and the entries that it must hold.
type timedLog struct {
	*bench
	*story
	log    *Log
	disk   *indexDisk
	commit id.Index
}

// indexDisk fails the writes to the index file on demand, after half of their bytes.
type indexDisk struct {
	fsystest.Faulty
	full bool
}

func (d *indexDisk) WriteAt(f *os.File, b []byte, at int64) error {
	if !d.full || filepath.Base(f.Name()) != indexName && filepath.Base(f.Name()) != indexName+fsys.NewSuffix {
		return fsys.Disk{}.WriteAt(f, b, at)
	}
	_ = fsys.Disk{}.WriteAt(f, b[:len(b)/2], at)
	return &os.PathError{Op: "write", Path: f.Name(), Err: syscall.ENOSPC}
}

const timedBatchBytes = 200

// newTimedLog creates a log whose segments hold four batches of timedBatchBytes.
func newTimedLog(t testing.TB, level id.Level) *timedLog {
	k := &timedLog{story: newStory(), disk: &indexDisk{}, commit: bornAt}
	k.bench = newBench(t, Options{SegmentBytes: 4 * timedBatchBytes, system: k.disk})
	k.directory.SetFeatureLevel(level)
	k.log = k.open()
	return k
}

func (k *timedLog) indexPath() string { return filepath.Join(k.replicaPath(), indexName) }

// add appends and syncs one batch for each timestamp.
func (k *timedLog) add(times ...id.Timestamp) {
	from := len(k.entries)
	for _, at := range times {
		base := k.offset
		k.batch(timedBatchBytes)
		k.entries[len(k.entries)-1].Payload = makeBatch(base, 2, at, timedBatchBytes)
	}
	k.write(k.entries[from:])
}

func (k *timedLog) write(entries []partitions.Entry) {
	must(k.t, k.log.Append([]partitions.Write{{Entries: entries, HardState: k.state(k.commit), Changed: true}}))
	must(k.t, k.log.Sync())
}

func (k *timedLog) commitAll() {
	k.commit = k.next - 1
	k.write(nil)
}

// rising appends and commits n segments, in which a batch's timestamp is its base offset.
func (k *timedLog) rising(n int) {
	times := make([]id.Timestamp, 4*n)
	for i := range times {
		times[i] = id.Timestamp(k.offset) + id.Timestamp(2*i)
	}
	k.add(times...)
	k.commitAll()
}

// rewind removes the entries from an index on from the model, and starts a new term.
func (k *timedLog) rewind(index id.Index) {
	for ; k.next > index; k.next-- {
		if s, ok := format.BatchSpan(&k.entries[len(k.entries)-1]); ok {
			k.offset = s.Base
		}
		k.entries = k.entries[:len(k.entries)-1]
	}
	k.term++
}

// reopen restarts at the index's level. change is called while nothing runs.
func (k *timedLog) reopen(change func()) {
	must(k.t, k.log.Discard()) // like a kill, it writes nothing
	if change != nil {
		change()
	}
	k.restart()
	k.directory.SetFeatureLevel(IndexLevel)
	k.log = k.open()
	if k.log.recovered.Damage != nil {
		k.t.Fatalf("damage: %+v", k.log.recovered.Damage)
	}
}

func (k *timedLog) build() {
	for !k.log.Index().Complete() {
		must(k.t, k.log.Index().Build(1))
	}
}

// scanned counts the closed segments whose sparse index was built since the log was opened.
func (k *timedLog) scanned() (n int) {
	for _, s := range k.log.segments {
		if s.cached.Load() != nil {
			n++
		}
	}
	return n
}

// checkTime compares a lookup, in steps of one segment, with a walk over all entries.
func (k *timedLog) checkTime(t id.Timestamp, from, until id.Offset) {
	k.t.Helper()
	want := "none"
	for i := range k.entries {
		if s, ok := format.BatchSpan(&k.entries[i]); ok && s.Newest >= t && s.Next > from {
			if s.Next <= until {
				want = fmt.Sprint(max(s.Base, from), s.Newest)
			}
			break
		}
	}
	at, stamp, found, err := k.log.Index().FindTime(t, from, until, 1)
	for errors.Is(err, partitions.ErrIndexing) {
		at, stamp, found, err = k.log.Index().FindTime(t, from, until, 1)
	}
	must(k.t, err)
	got := "none"
	if found {
		got = fmt.Sprint(at, stamp)
	}
	if got != want {
		k.t.Fatalf("time %d in offsets %d to %d: got %s, want %s", t, from, until, got, want)
	}
}

// checkSegments compares what the log knows about its segments with a full scan of the files.
func (k *timedLog) checkSegments() {
	k.t.Helper()
	l, bytes, batchBytes := k.log, int64(0), int64(0)
	for i := len(l.segments) - 1; i >= 0; i-- {
		file, err := fsys.ReadSegment(l.directory, l.segments[i].first)
		must(k.t, err)
		x, err := scan(testReplica, file, 0)
		must(k.t, err)
		if v, _ := l.viewAt(i); v.known && v.bounds != x.bounds {
			k.t.Fatalf("segment %d has the bounds %+v, but a scan finds %+v", v.first, v.bounds, x.bounds)
		}
		bytes, batchBytes = bytes+int64(len(file.Bytes)), batchBytes+l.batchBytes(i)
		if l.bytesFrom(i) != bytes || l.batchBytesFrom(i) != batchBytes {
			k.t.Fatalf("totals from segment %d: %d and %d, want %d and %d", i, l.bytesFrom(i), l.batchBytesFrom(i), bytes, batchBytes)
		}
	}
}

// randomStep applies one random operation to a log. saved is an earlier content of the index file.
func (k *timedLog) randomStep(r *rand.Rand, saved *[]byte) {
	switch l := k.log; r.IntN(14) {
	default:
		times := make([]id.Timestamp, 1+r.IntN(12))
		for i := range times {
			times[i] = id.Timestamp(r.IntN(int(k.offset) + 20))
		}
		k.add(times...)
	case 0, 1:
		k.commitAll()
	case 2: // a new leader replaces entries by as many of the same size, or by one
		if n := int(k.next - 1 - k.commit); n > 0 {
			n = 1 + r.IntN(n)
			k.rewind(k.next - id.Index(n))
			k.add(slices.Repeat([]id.Timestamp{id.Timestamp(r.IntN(500))}, max(1, n*r.IntN(2)))...)
		}
	case 3: // segments without offsets
		from := len(k.entries)
		for range 40 {
			k.empty()
		}
		k.write(k.entries[from:])
	case 4:
		if i := r.IntN(len(l.segments)); i > 0 && l.segments[i].first <= k.commit {
			base := initialCheckpoint()
			base.Index, base.NextOffset = l.segments[i].first-1, l.front
			for ; len(k.entries) > 0 && k.entries[0].Index <= base.Index; k.entries = k.entries[1:] {
				base.Term = k.entries[0].Term
				if k.entries[0].Type == partitions.EntryBatch {
					base.NextOffset += 2
				}
			}
			base.LogStart = base.NextOffset
			must(k.t, l.DropFront(&base))
		}
	case 5:
		if r.IntN(3) == 0 {
			snapshot := initialCheckpoint()
			k.rewind(k.commit + 1)
			snapshot.Index, snapshot.Term, snapshot.NextOffset, snapshot.LogStart = k.next, k.term, k.offset, k.offset
			k.entries, k.commit, k.next = nil, k.next, k.next+1
			must(k.t, l.Append([]partitions.Write{{Snapshot: &snapshot, HardState: k.state(k.commit), Changed: true}}))
		}
	case 6:
		k.disk.full = !k.disk.full
		must(k.t, l.Rest())
		*saved, _ = os.ReadFile(k.indexPath())
	case 7:
		must(k.t, l.Index().Build(int64(r.IntN(4)*minScanCost)))
	case 8, 9:
		k.reopen(func() {
			b, _ := os.ReadFile(k.indexPath())
			switch at := r.IntN(len(b) + 1); r.IntN(6) {
			case 0:
				b = b[:at]
			case 1:
				clear(b[at:min(at+100, len(b))])
			case 2:
				b = append(b, *saved...)
			case 3:
				b = *saved
			}
			must(k.t, os.WriteFile(k.indexPath(), b, 0o640))
		})
	}
}

func TestIndexAgreesWithAFullScan(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(25) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, k := rand.New(rand.NewPCG(seed, 0)), newTimedLog(t, IndexLevel)
			var saved []byte
			for range 60 {
				k.randomStep(r, &saved)
				k.directory.shared.indexCache.maxBytes = 1000
				for range r.IntN(3) {
					front := k.log.front
					from := front + id.Offset(r.IntN(int(k.offset-front)+1))
					k.checkTime(id.Timestamp(r.IntN(int(k.offset)+20)), from, k.offset-id.Offset(r.IntN(2)*r.IntN(20)))
				}
				k.checkSegments()
			}
			must(t, k.log.Close())
		})
	}
}

func TestLookupAfterARestartScansOneSegment(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.rising(50)
	k.reopen(nil)
	if !k.log.Index().Complete() {
		t.Error("the index is incomplete")
	}
	at, _, found, err := k.log.Index().FindTime(300, 0, k.offset, 0)
	if at != 300 || !found || err != nil {
		t.Fatalf("got offset %d, %v, %v", at, found, err)
	}
	k.checkTime(math.MaxInt64, 0, k.offset)
	_, err = k.log.ReadBatches(300, 302, 1)
	must(t, err)
	start, err := k.log.StartKeeping(10 * 4 * (timedBatchBytes - 11))
	must(t, err)
	end, err := k.log.FrontEnd(start, k.commit)
	must(t, err)
	if start != 320 || end != bornAt+160 || k.scanned() != 1 {
		t.Errorf("retention keeps offset %d and drops entry %d; %d segments were scanned", start, end, k.scanned())
	}
}

func TestIndexWaitsForItsLevelAndIsBuiltLater(t *testing.T) {
	k := newTimedLog(t, IndexLevel-1)
	k.rising(20)
	must(t, k.log.Close())
	if _, err := os.Stat(k.indexPath()); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("an index below its feature level: %v", err)
	}
	k.reopen(nil)
	_, _, _, err := k.log.Index().FindTime(150, 0, k.offset, 3*minScanCost)
	if !errors.Is(err, partitions.ErrIndexing) || k.scanned() != 3 {
		t.Fatalf("a step of three segments scanned %d and returned %v", k.scanned(), err)
	}
	k.build()
	if k.scanned() != 3 {
		t.Errorf("%d sparse indexes are cached after the build", k.scanned())
	}
	k.reopen(nil)
	if !k.log.Index().Complete() {
		t.Error("the index is incomplete after a restart")
	}
}

// Concurrent lookups and a build store each segment once, and agree with the entries.
func TestConcurrentLookupsShareTheirScans(t *testing.T) {
	k := newTimedLog(t, IndexLevel-1)
	k.rising(200)
	k.reopen(nil)
	var all sync.WaitGroup
	all.Go(k.build)
	for range 4 {
		all.Go(func() { k.checkTime(1598, 0, k.offset) })
	}
	all.Wait()
	must(t, k.log.Rest())
	if cached, stored := len(k.directory.shared.indexCache.queue), k.log.index.fileBytes.Load(); cached > 204 || stored != 200*indexRecordBytes {
		t.Errorf("%d scans and %d bytes of records for 200 segments", cached, stored)
	}
}

// The end of a log is lost in a way that looks like a torn write, and a later term writes entries of the
// same sizes. Only the term distinguishes the old record.
func TestIndexRejectsRecordsOfALostEnd(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.rising(1)
	must(t, k.log.Close())
	before := readFiles(t, k.replicaPath())
	k.reopen(nil)
	k.rising(1)
	stale, err := os.ReadFile(k.indexPath())
	must(t, err)
	k.reopen(func() {
		must(t, os.Remove(filepath.Join(k.replicaPath(), format.SegmentName(k.next))))
		for name, b := range before {
			must(t, os.WriteFile(filepath.Join(k.replicaPath(), name), b, 0o640))
		}
	})
	k.rewind(k.next - 4)
	k.commit = k.next - 1
	k.add(900, 901, 902, 903)
	k.reopen(func() { must(t, os.WriteFile(k.indexPath(), stale, 0o640)) })
	if len(stale) != 2*indexRecordBytes || !k.log.segments[0].known {
		t.Fatalf("%d bytes of records, first segment %+v", len(stale), k.log.segments[0].bounds)
	}
	k.checkTime(900, 0, k.offset)
}

func TestIndexStoresOnlyCommittedSegments(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.add(1, 2, 3, 4, 5, 6, 7, 8)
	k.commit = k.next - 2
	k.write(nil)
	if got := k.log.index.fileBytes.Load(); got != indexRecordBytes {
		t.Errorf("%d bytes of records while one segment is committed", got)
	}
}

func TestIndexOnAFullDisk(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.disk.full = true
	k.rising(5)
	k.rising(5)
	k.disk.full = false
	must(t, k.log.Close())
	k.reopen(nil)
	if !k.log.Index().Complete() {
		t.Error("the failed records were not written later")
	}
	k.checkSegments()
}

func TestIndexShrinksWithTheLog(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.rising(100)
	must(t, k.log.DropFront(k.baseAt(k.log.segments[97].first-1)))
	k.rising(1)
	k.reopen(nil)
	if got := k.log.index.fileBytes.Load(); got != 4*indexRecordBytes || !k.log.Index().Complete() {
		t.Errorf("%d bytes of records for 4 segments, complete: %v", got, k.log.Index().Complete())
	}
}

// Stored bounds let a lookup pass a damaged segment, but never hide damage where the result may be.
func TestIndexAndDamage(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.rising(10)
	path := k.log.path(k.log.segments[3])
	whole, err := os.ReadFile(path)
	must(t, err)
	k.reopen(func() { must(t, os.WriteFile(path, append(whole[:300:300], make([]byte, len(whole)-300)...), 0o640)) })
	_, _, _, err = k.log.FindTime(28, 0, k.offset)
	wantErr(t, err, partitions.ErrDamaged)
	_, err = k.log.ReadBatches(28, k.offset, 1<<20)
	wantErr(t, err, partitions.ErrDamaged)
	k.checkTime(32, 0, k.offset)
	must(t, k.log.Fill(k.entries[13:16]))
	k.checkTime(28, 0, k.offset)
	k.checkSegments()
}

func TestSparseIndexesAreBounded(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.directory.shared.indexCache.maxBytes = 2000
	k.rising(100)
	k.check(t, k.log)
	if n := k.scanned(); n == 0 || n > 10 {
		t.Errorf("%d sparse indexes are cached", n)
	}
}

// A long log opens for appending without a listing of its directory, in which the library would take this
// file for an interrupted truncation, and delete segments.
func TestLongLogWakesWithoutListing(t *testing.T) {
	k := newTimedLog(t, IndexLevel)
	k.rising(maxListedSegments + 1)
	k.add(1)
	must(t, k.log.Rest())
	trap := filepath.Join(k.replicaPath(), format.SegmentName(k.next+100)+".START")
	must(t, os.WriteFile(trap, nil, 0o640))
	k.rising(3)
	must(t, os.Remove(trap))
	if fsys.HasAnyFile(k.replicaPath(), "tail"+fsys.NewSuffix) {
		t.Error("the temporary directory was left")
	}
	k.reopen(nil)
	k.check(t, k.log)
}

func TestTimeTree(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for n := 1; n < 70; n++ {
		times := make([]id.Timestamp, n)
		times[n-1] = math.MaxInt64
		var tree timeTree
		tree.build(n, func(i int) id.Timestamp { return times[i] })
		for ; len(times) > 1; times = times[1:] {
			i, from, stamp := r.IntN(len(times)-1), r.IntN(len(times)), id.Timestamp(r.IntN(100))
			times[i] = id.Timestamp(r.IntN(100))
			tree.set(i, times[i])
			want := from + slices.IndexFunc(times[from:], func(t id.Timestamp) bool { return t >= stamp })
			if got := tree.first(from, stamp); got != want {
				t.Fatalf("%v: first from %d at or above %d is %d, want %d", times, from, stamp, got, want)
			}
			tree.dropFirst(1)
		}
	}
}
