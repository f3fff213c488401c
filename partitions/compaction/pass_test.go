package compaction

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// checkShape checks the rules of doc.go: the only jumps are the recorded gaps, and batches are
// empty only where they must be.
func checkShape(t *testing.T, log *memLog, m *Manifest, batches [][]byte) {
	t.Helper()
	inGap := func(offset id.Offset) *Entry {
		i := slices.IndexFunc(log.entries, func(e Entry) bool { return e.Batch == nil && e.First <= offset && offset < e.Next })
		if i < 0 {
			return nil
		}
		return &log.entries[i]
	}
	next := m.Start
	skipGaps := func() {
		for gap := inGap(next); gap != nil; gap = inGap(next) {
			next = gap.Next
		}
	}
	for _, b := range batches {
		h, err := batch.Verify(b)
		if err != nil {
			t.Fatal(err)
		}
		skipGaps()
		if h.BaseOffset != next {
			t.Fatalf("a batch begins at offset %d, want %d", h.BaseOffset, next)
		}
		next = h.NextOffset()
		if slices.ContainsFunc(log.entries, func(e Entry) bool {
			return e.Batch == nil && e.First < next && e.Next > h.BaseOffset
		}) {
			t.Fatalf("the batch at offset %d hides a recorded gap", h.BaseOffset)
		}
		records := decodeAll(t, [][]byte{b})
		switch {
		case h.Producer != batch.NoProducer || h.Epoch != batch.NoEpoch || h.FirstSequence != batch.NoSequence:
			t.Fatalf("the batch at offset %d has a producer: %+v", h.BaseOffset, h)
		case len(records) > 0 && records[len(records)-1].Offset != next-1:
			t.Fatalf("the batch at offset %d does not end with a record", h.BaseOffset)
		case len(records) == 0 && inGap(next) == nil:
			t.Fatalf("the batch at offset %d is empty, and no gap follows", h.BaseOffset)
		}
	}
	skipGaps()
	if next < m.Through {
		t.Fatalf("the batches end at offset %d, want %d", next, m.Through)
	}
}

func randomBatch(t *testing.T, r *rand.Rand, log *memLog, keys int, s style) {
	records := make([]batch.Record, 1+r.IntN(1<<r.IntN(6)))
	fresh := r.IntN(4) == 0 // keys that are never written again, so that whole batches survive
	for i := range records {
		record := &records[i]
		record.Timestamp = id.Timestamp(r.IntN(10_000) - 1)
		switch n := r.IntN(keys + 2); {
		case fresh:
			record.Key = fmt.Appendf(nil, "once-%d-%d", log.end, i)
		case n == keys:
			record.Key = []byte{}
		case n < keys:
			record.Key = fmt.Appendf(nil, "key-%d", n)
		}
		if r.IntN(5) > 0 {
			record.Value = []byte(strings.Repeat(fmt.Sprint(log.end), r.IntN(20)))
		}
		if r.IntN(8) == 0 {
			record.Headers = []batch.RecordHeader{{Key: "h", Value: []byte{byte(i)}}, {Key: "nil"}}
		}
	}
	log.append(t, s, records...)
}

// Passes with random sizes, some of them skipped, must always yield what the definition says.
func TestPassesMatchTheDefinition(t *testing.T) {
	var kept, spilled, segments int
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 27))
		limits := Limits{
			SegmentBytes: 256 << r.IntN(6), BlockBytes: 64 << r.IntN(6), TableBytes: 128 << r.IntN(8),
			WindowBits: 1 + r.IntN(1<<r.IntN(12)), StepBytes: 1 << r.IntN(14),
		}
		log, files, m := new(memLog), newMemFiles(), new(Manifest)
		keys, s := 1<<r.IntN(9), style{term: 1}
		for round := range 5 {
			for range r.IntN(20) {
				switch r.IntN(40) {
				case 0:
					log.gap(1 + id.Offset(r.IntN(2))<<48)
				case 1:
					s.term++
				case 2:
					s.codec = []batch.Codec{batch.None, batch.Snappy, batch.LZ4, batch.Gzip, batch.Zstd}[r.IntN(3+int(seed%8/7)*2)]
				case 3:
					s.appendTime = id.Timestamp(r.IntN(3) * 777)
				}
				randomBatch(t, r, log, keys, s)
			}
			o := Options{From: m, Start: m.Start, Through: log.end, Purged: m.Purged, Log: log, Files: files, Limits: limits}
			if len(log.records) > 0 && r.IntN(2) == 0 {
				o.Purged = log.records[r.IntN(len(log.records))].Offset + 1
			}
			if len(log.records) > 0 && r.IntN(6) == 0 {
				o.Start = log.records[r.IntN(len(log.records))].Offset
			}
			if r.IntN(3) == 0 {
				randomBatch(t, r, log, keys, s) // above the compaction point
			}
			created, before := files.created, m
			m = runPass(t, o)
			for log.first < len(log.entries) && log.entries[log.first].Next <= m.Through && r.IntN(8) > 0 {
				log.first++
			}
			batches := readAll(t, files, m, r.IntN(2000))
			if got, want := decodeAll(t, batches), log.survivors(m); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, round %d (-want +got):\n%s", seed, round, cmp.Diff(want, got))
			} else if m.Records() != int64(len(want)) {
				t.Fatalf("seed %d, round %d: the manifest counts %d records, want %d", seed, round, m.Records(), len(want))
			}
			checkShape(t, log, m, batches)
			written := len(m.Segments)
			for _, segment := range m.Segments {
				if before.Lists(segment) && segment.Size >= int64(limits.SegmentBytes/2) {
					kept, written = kept+1, written-1
				}
			}
			segments += len(m.Segments)
			if files.created-created > written {
				spilled++
			}
		}
	}
	if kept < 100 || spilled < 100 || segments < 2000 {
		t.Errorf("too little was covered: %d segments, %d kept, %d passes with a scratch file", segments, kept, spilled)
	}
}

func keysAndValues(t *testing.T, files *memFiles, m *Manifest) string {
	t.Helper()
	var all []string
	for _, r := range decodeAll(t, readAll(t, files, m, 1<<20)) {
		value := string(r.Value)
		if r.Value == nil {
			value = "-"
		}
		all = append(all, fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, value))
	}
	return strings.Join(all, " ")
}

func TestTombstones(t *testing.T) {
	log, files := new(memLog), newMemFiles()
	log.put(t, "a", "1", "b", "1", "c", "1", "a", "-", "c", "", "b", "-")
	m := runPass(t, Options{Through: 6, Log: log, Files: files})
	if got, want := keysAndValues(t, files, m), "3:a=- 4:c= 5:b=-"; got != want || m.Purges(3) || !m.Purges(4) {
		t.Fatalf("got %q, want %q; Purges(3) = %v, Purges(4) = %v", got, want, m.Purges(3), m.Purges(4))
	}
	m = runPass(t, Options{From: m, Purged: 6, Log: log, Files: files})
	if got, want := keysAndValues(t, files, m), "4:c= 5:b=-"; got != want || m.Purges(6) {
		t.Fatalf("got %q, want %q; Purges(6) = %v", got, want, m.Purges(6))
	}
	log.put(t, "d", "1")
	m = runPass(t, Options{From: m, Through: 7, Log: log, Files: files})
	if got, want := keysAndValues(t, files, m), "4:c= 6:d=1"; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestLongSpansWithoutRecords(t *testing.T) {
	log, files := new(memLog), newMemFiles()
	log.put(t, "a", "1")
	for range 3 {
		log.hole(math.MaxInt32)
	}
	log.put(t, "b", "1")
	m := runPass(t, Options{Through: log.end, Log: log, Files: files})
	next := id.Offset(0)
	for _, b := range readAll(t, files, m, 1) {
		h, _ := batch.ParseHeader(b)
		if h.BaseOffset != next {
			t.Fatalf("a batch begins at offset %d, want %d", h.BaseOffset, next)
		}
		next = h.NextOffset()
	}
	if got, want := keysAndValues(t, files, m), fmt.Sprintf("0:a=1 %d:b=1", log.end-1); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestBatchesKeepCodecAndTerm(t *testing.T) {
	log, files := new(memLog), newMemFiles()
	styles := []style{{batch.None, 1, 0}, {batch.None, 2, 0}, {batch.Zstd, 2, 0}, {batch.Zstd, 2, 70}, {batch.Zstd, 2, 80}}
	for i, s := range styles {
		for range 2 {
			log.append(t, s, batch.Record{Key: fmt.Append(nil, i, log.end), Value: []byte("v")})
		}
	}
	var got []style
	for _, b := range readAll(t, files, runPass(t, Options{Through: log.end, Log: log, Files: files}), 1<<20) {
		h, _ := batch.ParseHeader(b)
		s := style{codec: h.Codec(), term: id.Term(h.Term)}
		if h.AppendTime() {
			s.appendTime = h.MaxTimestamp
		}
		got = append(got, s)
	}
	if !slices.Equal(got, styles) {
		t.Errorf("got batches %v, want %v", got, styles)
	}
}

func TestIncompleteInputFailsThePass(t *testing.T) {
	history := func() *memLog {
		log := new(memLog)
		for range 3 {
			log.put(t, "a", "1", "b", "2")
		}
		return log
	}
	for name, c := range map[string]struct {
		change  func(*memLog)
		through id.Offset
		want    string
	}{
		"front":        {func(l *memLog) { l.first = 1 }, 6, "offsets 0 to 1 are not in the log"},
		"middle":       {func(l *memLog) { l.entries = slices.Delete(l.entries, 1, 2) }, 6, "offsets 2 to 3 are not in the log"},
		"end":          {func(*memLog) {}, 8, "the log ends at offset 6"},
		"inside batch": {func(*memLog) {}, 5, "inside the batch at offset 4"},
		"bad batch":    {func(l *memLog) { l.entries[1].Batch[70]++ }, 6, "CRC"},
	} {
		log, files := history(), newMemFiles()
		c.change(log)
		if _, err := tryPass(Options{Through: c.through, Log: log, Files: files}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// changingLog returns other records when it is read the second time.
type changingLog struct {
	*memLog
	second  *memLog
	rewinds int
}

func (l *changingLog) Rewind() {
	l.rewinds++
	if l.rewinds == 2 {
		l.memLog = l.second
	}
	l.memLog.Rewind()
}

func TestOutputIsComparedWithTheScan(t *testing.T) {
	first, second := new(memLog), new(memLog)
	first.put(t, "a", "1", "b", "1")
	second.put(t, "a", "1", "c", "1")
	_, err := tryPass(Options{Through: 2, Log: &changingLog{memLog: first, second: second}, Files: newMemFiles()})
	if !errors.Is(err, ErrMismatch) {
		t.Errorf("got %v, want ErrMismatch", err)
	}
}

// Whichever write fails or is corrupted, the pass fails without blaming the replica's data and closes
// its files. A corrupt footer is not read back, so reading the result must detect it.
func TestFailedWrites(t *testing.T) {
	log := new(memLog)
	for i := range 300 {
		log.put(t, fmt.Sprint(i%200), "value")
	}
	limits := Limits{SegmentBytes: 2048, BlockBytes: 128, TableBytes: 512, WindowBits: 64}
	for _, corrupt := range []bool{false, true} {
		for failing := 1; ; failing += 3 {
			files, writes, footer := newMemFiles(), 0, false
			files.alter = func(b []byte) error {
				writes++
				if writes != failing {
					return nil
				}
				footer = strings.HasSuffix(string(b), string(segmentMagic[:]))
				if !corrupt {
					return errors.New("no space")
				}
				b[len(b)/2]++
				return nil
			}
			_, err := tryPass(Options{Through: log.end, Log: log, Files: files, Limits: limits})
			if writes < failing {
				break
			}
			if err == nil && !(corrupt && footer) || errors.Is(err, ErrCorrupt) || files.open != 0 {
				t.Fatalf("write %d, corrupt %v: got %v, with %d open files", failing, corrupt, err, files.open)
			}
		}
	}
}

func TestCorruptSegmentFailsThePass(t *testing.T) {
	log, files := new(memLog), newMemFiles()
	log.put(t, "a", "1", "b", "1")
	m := runPass(t, Options{Through: 2, Log: log, Files: files})
	files.segments[m.Segments[0].Name()][7]++ // the base offset, which the batch's own CRC omits
	log.put(t, "a", "2")
	if _, err := tryPass(Options{From: m, Through: 3, Log: log, Files: files}); !errors.Is(err, ErrCorrupt) || files.open != 0 {
		t.Errorf("got %v with %d open files, want ErrCorrupt", err, files.open)
	}
}

func manyRecords(t testing.TB, n, keys int) *memLog {
	log, records, value := new(memLog), make([]batch.Record, 500), make([]byte, 80)
	r := rand.New(rand.NewPCG(1, 2))
	for range n / len(records) {
		for i := range records {
			records[i] = batch.Record{Key: fmt.Appendf(nil, "key-%012d", r.IntN(keys)), Value: value}
		}
		log.append(t, style{term: 1}, records...)
		log.records = log.records[:0]
	}
	return log
}

func TestPassAllocatesNothingPerRecord(t *testing.T) {
	const records = 50_000
	log := manyRecords(t, records, records/2)
	allocations := testing.AllocsPerRun(1, func() { runPass(t, Options{Through: log.end, Log: log, Files: newMemFiles()}) })
	if allocations > records/50 {
		t.Errorf("%v allocations for %d records", allocations, records)
	}
}

func BenchmarkPass(b *testing.B) {
	const records = 4_000_000
	for _, keys := range []int{1000, records / 2} {
		b.Run(fmt.Sprint(keys, " keys"), func(b *testing.B) {
			log := manyRecords(b, records, keys)
			b.SetBytes(int64(len(log.entries) * len(log.entries[0].Batch)))
			for b.Loop() {
				runPass(b, Options{Through: log.end, Log: log, Files: newMemFiles()})
			}
		})
	}
}

// A table of this size spills in several parts.
func TestManyKeys(t *testing.T) {
	log, files := new(memLog), newMemFiles()
	for i := 0; i < 20_000; i += 4 {
		log.put(t, fmt.Sprint(i%9000), "a", fmt.Sprint(i%7001), "-", fmt.Sprint(i), "c", fmt.Sprint(i%13), "d")
	}
	limits := Limits{TableBytes: 4 * spillSlots * keyEntrySize, BlockBytes: 1024}
	m := runPass(t, Options{Through: log.end, Purged: log.end / 2, Log: log, Files: files, Limits: limits})
	if got, want := decodeAll(t, readAll(t, files, m, 1<<20)), log.survivors(m); !reflect.DeepEqual(got, want) || files.created != 2 {
		t.Errorf("got %d records, want %d; %d files", len(got), len(want), files.created)
	}
}
