package keyindex

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

var update = flag.Bool("update", false, "rewrite the golden file")

func TestReadsEqualAScan(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newReplica(t, Limits{
			RunPairs: 1 << random.IntN(10), RunBytes: 64 << random.IntN(12), HashBits: []int{2, 8, 64}[random.IntN(3)],
		})
		keys := 1 + random.IntN(30)
		key := func() string { return fmt.Sprint("k", random.IntN(keys)) }
		for range 150 {
			r.change(random, key)
			r.compareHistory(random, key())
			r.compareAppend(random, key())
			if t.Failed() || r.files.open != 0 {
				t.Fatalf("seed %d; %d files are open", seed, r.files.open)
			}
		}
	}
}

// change makes a random change to the log, the index or its files.
func (r *testReplica) change(random *rand.Rand, key func() string) {
	switch n := random.IntN(40); {
	case n == 0:
		r.trim(r.log.First + id.Offset(random.Int64N(int64(r.log.Next-r.log.First)/2+1)))
	case n == 1:
		r.compact()
	case n == 2:
		r.reopen()
	case n == 3:
		r.log.Next += 5 // a gap
	case n == 4 && len(r.files.files) > 0:
		all := r.files.List()
		f := all[random.IntN(len(all))]
		r.files.files[f.Number][random.Int64N(f.Bytes)] ^= 4
		for i := range r.index.parts { // merges assume intact files
			if run := r.index.parts[i].run; run.Number == f.Number && run.pairs > 0 {
				reader, _ := openRun(r.files, run, make([]byte, 1<<8*blockBytes))
				if reader.at(0); reader.err != nil {
					defer func() { r.index, _ = r.index.Without(run) }()
				}
				reader.file.Close()
			}
		}
	case n < 8:
		r.settle()
	case n < 12:
		r.merge(r.NextSave(r.index, nil, false))
		r.scan(r.NextRescan(r.index, r.log))
	default:
		var records []batch.Record
		for range 1 + random.IntN(20) {
			one := record(key(), fmt.Sprint(random.Int()), withID(fmt.Sprint(random.IntN(200))))
			if random.IntN(8) == 0 {
				one.Value, one.Headers = nil, nil
			}
			records = append(records, one)
		}
		r.append([]batch.Codec{batch.None, batch.None, batch.Snappy}[random.IntN(3)], records...)
	}
}

func (r *testReplica) recordsOf(key string) []batch.Record {
	return slices.DeleteFunc(slices.Clone(r.records), func(one batch.Record) bool { return string(one.Key) != key })
}

func versionOf(records []batch.Record) id.Offset {
	if len(records) == 0 {
		return NoVersion
	}
	return records[len(records)-1].Offset
}

func (r *testReplica) compareHistory(random *rand.Rand, key string) {
	q, want := history(key), r.recordsOf(key)
	version := versionOf(want)
	q.NewestFirst, q.Limit, q.MaxBytes = random.IntN(2) == 0, 1<<random.IntN(9), 256<<random.IntN(8)
	if random.IntN(3) == 0 {
		q.From = id.Offset(random.Int64N(int64(r.log.Next) + 2))
	}
	if random.IntN(3) == 0 {
		q.Until = id.Offset(random.Int64N(int64(r.log.Next) + 2))
	}
	want = slices.DeleteFunc(want, func(one batch.Record) bool { return one.Offset < q.From || one.Offset >= q.Until })
	var got []batch.Record
	for current, unbounded := false, q.Until == NoEnd; ; {
		a := r.answer(q)
		if got, current = append(got, a.Records...), current || a.Current; a.Current && a.Version != version {
			r.Errorf("%+v: got version %d, want %d", q, a.Version, version)
		}
		if !a.More {
			if current != unbounded {
				r.Errorf("%+v: a page was current: %t", q, current)
			}
			break
		}
		if q.NewestFirst {
			q.Until = a.Resume
		} else {
			q.From = a.Resume
		}
	}
	if q.NewestFirst {
		slices.Reverse(got)
	}
	same := func(a, b batch.Record) bool {
		return a.Offset == b.Offset && bytes.Equal(a.Value, b.Value) && (a.Value == nil) == (b.Value == nil) && len(a.Headers) == len(b.Headers)
	}
	if !slices.EqualFunc(got, want, same) {
		r.Errorf("%+v: %s", q, cmp.Diff(want, got))
	}
}

func (r *testReplica) compareAppend(random *rand.Rand, key string) {
	records := r.recordsOf(key)
	want := Response{Version: versionOf(records)}
	q := Request{Op: OpAppend, Key: []byte(key), If: IfVersion + Condition(random.IntN(2)), ID: fmt.Append(nil, random.IntN(200))}
	if q.Version = max(want.Version-id.Offset(random.IntN(2)), 0); q.If == IfVersion {
		want.Conflict = q.Version != want.Version
	} else {
		want.Conflict = len(records) > 0 && records[len(records)-1].Value != nil
	}
	for _, one := range records {
		if len(one.Headers) > 0 && bytes.Equal(one.Headers[0].Value, q.ID) {
			want = Response{Version: one.Offset, Duplicate: true}
		}
	}
	if got := r.answer(q); got.Version != want.Version || got.Conflict != want.Conflict || got.Duplicate != want.Duplicate {
		r.Errorf("%+v: got %+v, want %+v", q, got, want)
	}
}

func TestRunsStayFewAndAreRarelyRewritten(t *testing.T) {
	for name, size := range map[string]func(i int) int{
		"equal":        func(int) int { return 512 },
		"some smaller": func(i int) int { return []int{4000, 260, 260, 260}[i%4] },
		"shrinking":    func(i int) int { return 1500 - 4*i },
	} {
		r := newReplica(t, Limits{})
		for i := range 300 {
			r.fill(size(i), 1<<20)
			if r.settle(); len(r.index.parts) > 25 {
				t.Fatalf("%s: %d runs after %d", name, len(r.index.parts), i)
			}
		}
		if times := r.written / (int64(r.log.Next) * pairBytes); times > 6 {
			t.Errorf("%s: each pair was written %d times", name, times)
		}
	}
}

func TestALookupReadsFewBlocks(t *testing.T) {
	r := newReplica(t, Limits{RunPairs: 1 << 18})
	r.fill(1<<17, 1)
	r.fill(1<<17, 1<<14)
	r.settle()
	r.files.reads = 0
	for i := range 200 {
		if a := r.answer(history(fmt.Sprint("k", i+1))); len(a.Records) != 8 {
			t.Fatalf("k%d has %d records", i+1, len(a.Records))
		}
	}
	// Bisection alone would read 11 blocks. Half of the file is one key, which misleads the guesses.
	if average := float64(r.files.reads) / 200; len(r.index.parts) != 1 || average > 9 {
		t.Errorf("%.1f reads for a key, in %d runs", average, len(r.index.parts))
	}
}

func TestLoadRemovesWhatMayBeIncomplete(t *testing.T) {
	for name, change := range map[string]func(*testReplica){
		"a shorter log":           func(r *testReplica) { r.log.Next-- },
		"less compaction":         func(r *testReplica) { r.log.Compacted.Through-- },
		"another replica":         func(r *testReplica) { r.Replica++ },
		"a truncated file":        func(r *testReplica) { r.files.files[1] = r.files.files[1][:30] },
		"a file without a block":  func(r *testReplica) { r.files.files[1] = r.files.files[1][blockBytes:] },
		"a file of another name":  func(r *testReplica) { r.files.files = map[uint64][]byte{2: r.files.files[1]} },
		"a file that is all zero": func(r *testReplica) { clear(r.files.files[1]) },
	} {
		r := newReplica(t, Limits{})
		r.fill(1000, 500)
		r.compact()
		r.settle()
		if r.reopen(); r.index.End(0) != 1000 || r.files.syncs != 0 {
			t.Fatalf("an intact index ends at %d, after %d syncs", r.index.End(0), r.files.syncs)
		}
		change(r)
		if r.reopen(); !r.index.Empty() || len(r.files.files) != 0 || r.files.syncs != 1 {
			t.Errorf("%s: %d runs and %d files are left, after %d syncs", name, len(r.index.parts), len(r.files.files), r.files.syncs)
		}
	}
}

func TestDamageIsNeverAnAnswer(t *testing.T) {
	for name, damage := range map[string]func(file []byte) []byte{
		"zeros":          func(b []byte) []byte { return make([]byte, len(b)) },
		"truncation":     func(b []byte) []byte { return b[:10] },
		"shifted blocks": func(b []byte) []byte { return b[blockBytes:] },
	} {
		r := newReplica(t, Limits{RunPairs: 1024})
		r.fill(5*1024, 1024)
		for r.catchUp(); r.merge(r.NextSave(r.index, nil, false)); {
		}
		r.files.files[2] = damage(r.files.files[2])
		if _, err := r.try(history("k5")); !errors.As(err, new(*DamageError)) {
			t.Errorf("%s: a read got %v", name, err)
		}
		if _, _, err := r.NextMerge(r.index, Compacted{}, nil).Step(9); !errors.As(err, new(*DamageError)) {
			t.Errorf("%s: a merge got %v", name, err)
		}
		if a := r.answer(history("k5")); len(a.Records) != 5 {
			t.Errorf("%s: %d records after the repair", name, len(a.Records))
		}
	}
}

func TestWorkStartsOverAfterACompactionPass(t *testing.T) {
	r := newReplica(t, Limits{})
	r.fill(10, 1)
	r.catchUp()
	r.fill(1, 1)
	scan, _ := r.NextScan(r.index, r.log, nil)
	reader := r.NewReader(r.index, r.log, r)
	r.compact()
	if a, err := reader.Answer(new(history("k0"))); err != ErrChanged {
		t.Errorf("a read got %+v, %v", a, err)
	}
	r.log.Compacted, r.onRead = Compacted{}, r.compact
	if _, _, err := r.Scan(scan, r); err != ErrChanged {
		t.Errorf("a scan got %v", err)
	}
}

func TestHashesOfRemovedRecordsLeaveTheFiles(t *testing.T) {
	pairs := func(r *testReplica) (n int64) {
		for _, p := range r.index.parts {
			n += p.run.pairs
		}
		return n
	}
	r := newReplica(t, Limits{RunPairs: 1000})
	r.fill(9000, 300)
	r.settle()
	r.trim(2000)
	if r.settle(); pairs(r) != 7000 {
		t.Errorf("%d pairs after a trim", pairs(r))
	}
	r.compact()
	if r.settle(); pairs(r) != 300 {
		t.Errorf("%d pairs after a compaction pass", pairs(r))
	}
}

func TestAReadStopsAtItsLimits(t *testing.T) {
	r := newReplica(t, Limits{ReadBytes: 3 * minReadCost})
	for range 5 {
		r.append(batch.None, record("k", string(make([]byte, 1000))))
	}
	q := history("k")
	if a := r.answer(q); len(a.Records) != 3 || !a.More || a.Resume != 3 || a.Current || a.ReadBytes < 3000 {
		t.Errorf("got %d records, and %+v", len(a.Records), a)
	}
	q.MaxBytes = 500
	if a := r.answer(q); len(a.Records) != 0 || !a.More || a.NextBytes < 1000 || a.Current {
		t.Errorf("got %+v", a)
	}
	r.batches = nil // stale pairs must not end in "no record"
	if _, err := r.try(Request{Op: OpAppend, Key: q.Key, If: IfNew}); !errors.Is(err, partitions.ErrNotReady) {
		t.Errorf("got %v", err)
	}
}

func TestMisplacedKeysAreCounted(t *testing.T) {
	r := newReplica(t, Limits{RunPairs: 700})
	r.Placement.Partitions = 3
	r.fill(1000, 1000)
	r.append(batch.None, record("", "v"), batch.Record{})
	r.settle()
	for _, start := range []id.Offset{0, 100, 800, 1000} {
		r.trim(start)
		want := int64(0)
		for _, one := range r.records {
			if len(one.Key) > 0 && batch.PartitionFor(one.Key, 3) != 0 {
				want++
			}
		}
		if got := r.answer(Request{Op: OpDescribe}).Misplaced; got != want {
			t.Errorf("from offset %d on: got %d, want %d", start, got, want)
		}
	}
}

func TestOffsetsWithoutRecordsAreRemembered(t *testing.T) {
	r := newReplica(t, Limits{RunPairs: 300})
	r.fill(1000, 10)
	r.batches, r.log.Next = append(r.batches, batch.Hole(1000, 1005)), 1005
	r.fill(3000, 10)
	r.settle()
	r.reopen()
	r.catchUp()
	for from, want := range map[id.Offset]bool{0: false, 1004: false, 1005: true} {
		q := history("k1")
		if q.From = from; r.answer(q).Dense != want {
			t.Errorf("from offset %d on: Dense is not %t", from, want)
		}
	}
}

func TestRecent(t *testing.T) {
	r := newReplica(t, Limits{RecentPairs: 8})
	recent := r.NewRecent(10)
	recent.Add(r.build(batch.Gzip, 0, record("a", "v"), record("b", "v", withID("x")), batch.Record{}), 10)
	for _, c := range []struct {
		key, id           string
		position, retryAt id.Offset
	}{{"a", "", 10, 11}, {"a", "", 11, 0}, {"c", "", 10, 0}, {"c", "", 9, 10}, {"b", "x", 10, 12}, {"b", "y", 10, 0}, {"a", "x", 10, 0}} {
		q := &Request{Key: []byte(c.key), ID: []byte(c.id)}
		if c.id == "" {
			q.If = IfNew
		}
		if retryAt, ok := recent.Unchanged(q, c.position); retryAt != c.retryAt || ok != (c.retryAt == 0) {
			t.Errorf("%+v: got %d, %t", c, retryAt, ok)
		}
	}
	recent.Add(r.build(batch.None, 13, slices.Repeat([]batch.Record{record("c", "v")}, 20)...), 13)
	if retryAt, ok := recent.Unchanged(&Request{Key: []byte("a"), If: IfNew}, 10); ok || retryAt <= 11 || len(recent.pairs) > 9 || recent.Next() != 33 {
		t.Errorf("after an overflow: got %d, %t, with %d pairs", retryAt, ok, len(recent.pairs))
	}
}

func goldenFile(t testing.TB) *testReplica {
	r := newReplica(t, Limits{RunPairs: 4})
	r.Placement, r.log.Compacted = batch.Placement{Partitioner: batch.Librdkafka, Partitions: 2}, Compacted{Through: 2, Purged: 1}
	r.append(batch.None, record("ann", "v"), record("dan", "v"), record("d", "v", withID("x")), record("e", "v"))
	r.settle()
	return r
}

func TestFileBytes(t *testing.T) {
	const path = "testdata/run.golden"
	r := goldenFile(t)
	got := []byte(hex.Dump(r.files.files[1]))
	if *update {
		r.check(os.WriteFile(path, got, 0o644))
	}
	want, err := os.ReadFile(path)
	if r.check(err); !bytes.Equal(got, want) {
		t.Errorf("the format of a run has changed; give it a new version:\n%s", got)
	}
}

func FuzzRunFile(f *testing.F) {
	f.Add(goldenFile(f).files.files[1])
	f.Fuzz(func(t *testing.T, file []byte) {
		r := goldenFile(t)
		want := r.answer(history("d")).Records
		r.files.files = map[uint64][]byte{1: file}
		if r.reopen(); !cmp.Equal(r.answer(history("d")).Records, want) {
			t.Error("a file has changed the answer")
		}
	})
}

func FuzzMessages(f *testing.F) {
	type message interface{ Code(*codec.Coder) }
	encode := func(m message) []byte {
		c := codec.Writer(nil)
		m.Code(c)
		return c.Written()
	}
	records := []batch.Record{record("k", "", withID("x"), batch.RecordHeader{Key: "null"}), {Offset: 3, Timestamp: 4}}
	response, decoded := Response{Term: 2, Version: NoVersion, Records: records, More: true, Misplaced: 5}, Response{}
	if decoded.Code(codec.Reader(encode(&response))); !cmp.Equal(decoded, response, cmpopts.EquateErrors()) {
		f.Errorf("got %+v, want %+v", decoded, response)
	}
	f.Add(encode(&response))
	f.Add(encode(new(history("k"))))
	f.Add(encode(&Request{Op: OpAppend, Key: []byte("k"), Batch: []byte("b"), If: IfVersion, Version: 9, ID: []byte("x")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, m := range []message{new(Request), new(Response)} {
			c := codec.Reader(b)
			if m.Code(c); c.Whole() && !bytes.Equal(encode(m), b) {
				t.Errorf("%+v has two encodings", m)
			}
		}
	})
}

func BenchmarkIndex(b *testing.B) {
	r := newReplica(b, Limits{})
	r.fill(1<<20, 1<<17)
	b.ReportAllocs()
	for b.Loop() {
		r.index = Index{}
		r.settle()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(1<<20), "ns/record")
}
