package wal

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys/fsystest"
	"troupe/wal/internal/offline"
)

// repair damages the scene and accepts the loss. Exactly the records that the loss names must be
// missing afterwards, and later passes must work and keep the gaps. It returns the lost records.
func (s *compactedScene) repair(what string, changed map[string][]byte) (*offline.Loss, []keyedRecord) {
	t := s.t
	t.Helper()
	s.put(with(s.stored, changed))
	before := s.files()
	o, i := s.inspect()
	if _, err := o.Repair(i, nil); !errors.Is(err, partitions.ErrDamaged) {
		t.Fatalf("%s: a repair without a loss returned %v; findings %+v", what, err, i.Findings)
	}
	loss, err := i.Loss()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	done, err := o.Repair(i, loss)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	must(t, o.Close())
	lost := s.checkRepaired(what, loss)
	for name, b := range before {
		if kept, err := os.ReadFile(filepath.Join(done.Aside, name)); err != nil || !bytes.Equal(kept, b) {
			t.Fatalf("%s: %s was not set aside unchanged: %v", what, name, err)
		}
	}
	must(t, os.RemoveAll(done.Aside))
	return loss, lost
}

func (s *compactedScene) checkRepaired(what string, loss *offline.Loss) (lost []keyedRecord) {
	t := s.t
	t.Helper()
	o, i := s.inspect()
	must(t, o.Close())
	if d := s.reopen(); d != nil || i.Health() > offline.HealthSpare || s.manifest().Through != loss.CompactedEnd() {
		t.Fatalf("%s: after the repair: damage %+v, findings %+v, manifest %+v", what, d, i.Findings, s.manifest())
	}
	s.lead()
	spans := slices.Clone(loss.Compacted.Lost)
	for _, h := range loss.Holes {
		spans = append(spans, partitions.Span{First: max(h.Offsets.First, loss.CompactedEnd()), Next: h.Offsets.Next})
	}
	named := func(offset id.Offset) bool {
		return slices.ContainsFunc(spans, func(s partitions.Span) bool { return s.First <= offset && offset < s.Next })
	}
	var want []keyedRecord
	end := loss.CompactedEnd() // above it, the log may have records that were compacted away before
	for _, r := range append(within(s.records, 0, end), within(s.history, end, s.end())...) {
		if named(r.Offset) {
			lost = append(lost, r)
		} else {
			want = append(want, r)
		}
	}
	got, gaps, err := readRecords(s.log, 0, s.replica.Status().HighWatermark)
	if err != nil || !slices.Equal(want, got) || s.replica.Status().HighWatermark < s.end() {
		t.Fatalf("%s: loss %v, error %v, records (-want +got):\n%s", what, spans, err, cmp.Diff(want, got))
	}
	for offset := range s.end() {
		if named(offset) != slices.ContainsFunc(gaps, func(g partitions.Span) bool { return g.First <= offset && offset < g.Next }) {
			t.Fatalf("%s: the loss is %v, but the gaps are %v", what, spans, gaps)
		}
	}

	later := *s.keyedLog
	later.history = want
	must(t, later.finish())
	for range 2 {
		later.produce(2)
		later.compact()
	}
	got, laterGaps, err := readRecords(s.log, 0, later.end())
	want = compactedAs(later.history, later.manifest())
	if err != nil || later.manifest().Through != later.end() || !slices.Equal(want, got) || !slices.Equal(gaps, laterGaps) {
		t.Fatalf("%s: after more passes: gaps %v, were %v; error %v; manifest %+v; records (-want +got):\n%s",
			what, laterGaps, gaps, err, later.manifest(), cmp.Diff(want, got))
	}
	return lost
}

// index returns the footer of a compacted segment.
func (s *compactedScene) index(name string) *compaction.Index {
	x, err := compaction.ReadFooter(bytes.NewReader(s.stored[name]), int64(len(s.stored[name])))
	must(s.t, err)
	return x
}

func spansBelow(spans []partitions.Span, end id.Offset) (below []partitions.Span) {
	for _, s := range spans {
		if s.First < end {
			below = append(below, partitions.Span{First: s.First, Next: min(s.Next, end)})
		}
	}
	return below
}

// TestRepairUsesTheLog loses all compacted segments and one batch of a log that was not trimmed after
// the pass. The records after that batch must survive. Those before it may have been deleted by it.
func TestRepairUsesTheLog(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"first pass", "later pass"} {
		s := &compactedScene{keyedLog: newKeyedLog(t, Options{})}
		compactionJobs[job](s.keyedLog)
		must(t, s.runJob())
		m := s.manifest()
		s.stored, s.records = s.files(), compactedAs(s.history, m)
		gone := map[string][]byte{}
		for _, segment := range m.Segments {
			gone[segment.Name()] = nil
		}
		var entries []offline.Stretch
		must(t, new(offline.Offline).Frames(offline.Stored{Path: s.replicaPath(), Replica: testReplica}, 0, func(f offline.Stretch) (bool, error) {
			entries = append(entries, f)
			return true, nil
		}))
		front := id.Offset(-1)
		for _, f := range entries {
			span, isBatch := format.BatchSpan(&f.Frame.Entry)
			if isBatch && front < 0 {
				front = span.Base
			}
			end := span.Next
			if front < 0 {
				continue
			} else if !isBatch || span.Base >= m.Through {
				end = front // the log is complete below the compacted end
			}
			what := fmt.Sprintf("%s, entry %d", job, f.Index)
			flipped := corrupt("flip", s.stored[f.Segment], int(f.End)-1)
			loss, _ := s.repair(what, with(gone, map[string][]byte{f.Segment: flipped}))
			want := spansBelow([]partitions.Span{{Next: m.Through}}, end)
			if c := loss.Compacted; c.End != end || !slices.Equal(c.Lost, want) {
				t.Fatalf("%s: compacted end %d and loss %v, want %d and %v", what, c.End, c.Lost, end, want)
			}
		}
	}
}

// TestRepairCompactedSegment damages each block and the footer of each segment.
func TestRepairCompactedSegment(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newCompactedScene(t)
	for _, name := range s.segments {
		x, content, at := s.index(name), s.stored[name], 0
		expect := func(what string, changed []byte, want ...partitions.Span) {
			t.Helper()
			what = fmt.Sprintf("%s, %s at byte %d", name, what, at)
			loss, _ := s.repair(what, map[string][]byte{name: changed})
			want = spansBelow(want, s.base.NextOffset) // the log has the other offsets
			if c := loss.Compacted; !slices.Equal(c.Lost, want) || c.Rewritten != 1 || c.Rebuilt || len(loss.Holes) > 0 {
				t.Fatalf("%s: loss %+v, want %v", what, c, want)
			}
		}
		for _, b := range x.Blocks {
			span, footerless := partitions.Span{First: b.First, Next: b.Next}, corrupt("flip", content, len(content)-1)
			expect("base offset flipped", corrupt("flip", content, at+7), span)
			expect("cut", content[:at+10], partitions.Span{First: b.First, Next: x.Segment.Next})
			if len(x.Blocks) > 1 && !bytes.Contains(content[at+61:at+int(b.Size)], content[at+12:at+17]) { // one batch
				expect("base offset and footer flipped", corrupt("flip", footerless, at+7), span)
				expect("record and footer flipped", corrupt("flip", footerless, at+64), span)
			}
			at += int(b.Size)
		}
		expect("footer flipped", corrupt("flip", content, at+20))
		expect("bytes appended", append(bytes.Clone(content), "more"...))
		all := partitions.Span{First: x.Segment.First, Next: x.Segment.Next}
		expect("missing", nil, all)
		expect("replaced by another", s.stored[s.segments[(slices.Index(s.segments, name)+1)%len(s.segments)]], all)
	}
}

func TestRebuildManifest(t *testing.T) {
	t.Parallel()
	s := newCompactedScene(t)
	foreign := *s.manifest()
	foreign.Partition.Number++
	for what, content := range map[string][]byte{
		"missing": nil, "corrupt": corrupt("flip", s.stored[format.ManifestName], 50), "older": s.olderManifest, "foreign": foreign.AppendTo(nil),
	} {
		loss, lost := s.repair(what, map[string][]byte{format.ManifestName: content})
		if c := loss.Compacted; !c.Rebuilt || c.End != s.through || len(c.Lost)+len(lost)+c.Rewritten > 0 {
			t.Fatalf("%s: %+v", what, c)
		}
	}
	// A segment is missing or short as well. Whatever the log has of its offsets is not lost.
	for _, name := range s.segments {
		for at := 0; at < len(s.stored[name]); at += 250 {
			what, content := fmt.Sprintf("%s cut at byte %d", name, at), s.stored[name][:at]
			if at == 0 {
				content = nil
			}
			loss, _ := s.repair(what, map[string][]byte{format.ManifestName: nil, name: content})
			for _, span := range loss.Compacted.Lost {
				if x := s.index(name).Segment; span.First < x.First || span.Next > x.Next {
					t.Fatalf("%s: lost %v", what, span)
				}
			}
		}
	}
}

// TestRebuildManifestAfterCrash loses the manifest at each step of a pass. The repair either loses
// nothing, or refuses because the segments of two passes overlap.
func TestRebuildManifestAfterCrash(t *testing.T) {
	t.Parallel()
	disk := &volatileDisk{t: t}
	k := newKeyedLog(t, Options{Steps: disk})
	compactionJobs["later pass"](k)
	disk.track(k.replicaPath())
	must(t, k.finish())
	disk.directory = ""
	table := func(records []keyedRecord) map[string]string {
		values := map[string]string{}
		for _, r := range records {
			values[r.Key] = r.Value
		}
		maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
		return values
	}
	refused, repaired := 0, 0
	for n, image := range disk.images {
		k.put(with(image.crashes(nil, 0)[0], map[string][]byte{format.ManifestName: []byte("corrupt")}))
		o, i := k.inspect()
		loss, err := i.Loss()
		if err == nil {
			_, err = o.Repair(i, loss)
		}
		must(t, o.Close())
		if errors.Is(err, offline.ErrBeyondRepair) && strings.Contains(err.Error(), "overlap") {
			refused++
			if !strings.Contains(err.Error(), "keep the set of segments that covers all offsets") {
				t.Fatalf("step %d: wrong advice: %v", n, err)
			}
			continue
		}
		must(t, err)
		repaired++
		k.reopen()
		k.lead()
		must(t, k.finish())
		got, gaps, err := readRecords(k.log, 0, k.end())
		if err != nil || len(gaps) > 0 || !maps.Equal(table(got), table(k.history)) {
			t.Fatalf("step %d: gaps %v, error %v, values (-want +got):\n%s", n, gaps, err, cmp.Diff(table(k.history), table(got)))
		}
	}
	if refused == 0 || repaired == 0 {
		t.Fatalf("%d refused, %d repaired", refused, repaired)
	}
}

// TestRepairWithWholeLog discards damaged compacted segments while the log has all their records.
func TestRepairWithWholeLog(t *testing.T) {
	t.Parallel()
	s := &compactedScene{keyedLog: newKeyedLog(t, Options{})}
	compactionJobs["first pass"](s.keyedLog)
	must(t, s.runJob())
	s.stored = s.files()
	for _, name := range []string{format.ManifestName, s.manifest().Segments[0].Name()} {
		if loss, lost := s.repair(name, map[string][]byte{name: corrupt("flip", s.stored[name], 30)}); !loss.Compacted.Dropped || len(lost) > 0 {
			t.Fatalf("%s: %+v", name, loss.Compacted)
		}
	}
}

// TestRepairCompactedLog damages each entry of a compacted partition's log: those below the
// compacted end, the compaction entry, and those above.
func TestRepairCompactedLog(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newCompactedScene(t)
	s.put(s.stored)
	o, i := s.inspect()
	var all []offline.Stretch
	must(t, o.Frames(i.Stored, 0, func(f offline.Stretch) (bool, error) {
		all = append(all, f)
		return true, nil
	}))
	must(t, o.Close())
	newest, base := format.CheckpointName(newestCheckpoint(i)), format.BaseName(s.base.Index)
	covered, points := 0, 0
	for _, f := range all {
		span, isBatch := format.BatchSpan(&f.Frame.Entry)
		flipped := map[string][]byte{f.Segment: corrupt("flip", s.stored[f.Segment], int(f.End)-1)}
		what := fmt.Sprintf("entry %d", f.Index)
		loss, lost := s.repair(what, flipped)
		if isBatch && span.Next <= s.through {
			covered++
		}
		if !isBatch || span.Next <= s.through {
			span.Next = span.Base
		}
		if c := loss.Compacted; c.End != s.through || c.Rewritten > 0 || len(lost) != int(span.Next-span.Base) {
			t.Fatalf("%s: %+v, lost %v", what, c, lost)
		}
		if f.Frame.Entry.Type == partitions.EntryCompaction {
			points++
		}
		// Without the newest checkpoint, a lost compaction entry leaves the manifest ahead of the point.
		s.repair(what+" and the newest checkpoint", with(flipped, map[string][]byte{newest: nil}))
		s.repair(what+" and the base", with(flipped, map[string][]byte{base: []byte("corrupt")}))
	}
	if covered == 0 || points == 0 {
		t.Fatalf("the log has %d compacted batches and %d compaction entries", covered, points)
	}
	gone := map[string][]byte{}
	for _, f := range all {
		s.repair(f.Segment+" missing", map[string][]byte{f.Segment: nil})
		gone[f.Segment] = nil
	}
	s.repair("all segments missing", gone)
	s.repair("hard state missing", map[string][]byte{format.HardStateName: nil})
}

// TestRepairLosesPendingPoint loses the batch at which a pass that has not run yet must end.
func TestRepairLosesPendingPoint(t *testing.T) {
	t.Parallel()
	s := &compactedScene{keyedLog: newKeyedLog(t, Options{})}
	compactionJobs["later pass"](s.keyedLog)
	s.stored, s.records = s.files(), compactedAs(s.history, s.manifest())
	through := s.replica.Status().Compaction.Through
	var last offline.Stretch
	must(t, new(offline.Offline).Frames(offline.Stored{Path: s.replicaPath(), Replica: testReplica}, 0, func(f offline.Stretch) (bool, error) {
		last = f
		span, _ := format.BatchSpan(&f.Frame.Entry)
		return span.Next != through, nil
	}))
	_, lost := s.repair("the last batch", map[string][]byte{last.Segment: corrupt("flip", s.stored[last.Segment], int(last.End)-1)})
	if len(lost) != 3 || lost[2].Offset != through-1 {
		t.Fatalf("lost %v, want the batch below offset %d", lost, through)
	}
}

// TestCompactedRepairInterrupted fails each step of a repair. It leaves the damaged files as they
// were, or only its last step to do.
func TestCompactedRepairInterrupted(t *testing.T) {
	t.Parallel()
	s := newCompactedScene(t)
	name := s.segments[1]
	damaged := with(s.stored, map[string][]byte{name: corrupt("flip", s.stored[name], 70), format.ManifestName: []byte("corrupt")})
	for failAt := 1; ; failAt++ {
		s.put(damaged)
		sys := &fsystest.Faulty{FailAt: failAt}
		s.offlineSystem = sys
		o, i := s.inspect()
		s.offlineSystem = nil
		loss, err := i.Loss()
		must(t, err)
		_, failure := o.Repair(i, loss)
		must(t, o.Close())
		if failure == nil && (sys.Count >= failAt || failAt < 10) {
			t.Fatalf("step %d of %v failed without an error", failAt, sys.Trace)
		}
		o, i = s.inspect()
		if !i.Finishable && i.Health() > offline.HealthWhole && !maps.EqualFunc(damaged, s.files(), bytes.Equal) {
			t.Fatalf("step %d: the damaged files were changed", failAt)
		}
		_, err = o.Repair(i, loss)
		must(t, errors.Join(err, o.Close()))
		s.checkRepaired(fmt.Sprintf("step %d", failAt), loss)
		if failure == nil {
			return
		}
	}
}

// TestCompactedDamageWithPeers checks that nothing is discarded while other replicas may have it.
func TestCompactedDamageWithPeers(t *testing.T) {
	t.Parallel()
	s := newCompactedScene(t)
	newest := *s.log.Recovered().Newest
	newest.Configuration.Voters = []id.Replica{testReplica, 8, 9}
	s.put(with(s.stored, map[string][]byte{
		format.CheckpointName(newest.Index): format.AppendCheckpoint(nil, testReplica, &newest), s.segments[0]: nil,
	}))
	o, i := s.inspect()
	_, err := i.Loss()
	wantErr(t, err, offline.ErrHasPeers)
	must(t, o.Close())
}

// FuzzCompactedRepair damages up to four files of a compacted replica. A repair either is refused,
// or loses exactly what it reports.
func FuzzCompactedRepair(f *testing.F) {
	for seed := range uint64(40) {
		f.Add(seed)
	}
	f.Add(uint64(153))  // the base checkpoint and the first segment
	f.Add(uint64(1978)) // those two, the manifest and the last compacted segment
	s := newCompactedScene(f)
	names := slices.Sorted(maps.Keys(s.stored))
	f.Fuzz(func(t *testing.T, seed uint64) {
		s.t = t
		random := rand.New(rand.NewPCG(seed, 5))
		changed := map[string][]byte{}
		var story []string
		for range random.IntN(4) + 1 {
			name := names[random.IntN(len(names))]
			if b := s.stored[name]; len(b) > 0 {
				how, at := []string{"flip", "zero", "cut", "missing"}[random.IntN(4)], random.IntN(len(b))
				changed[name] = corrupt(how, b, at)
				story = append(story, fmt.Sprintf("%s %s at %d", how, name, at))
			}
		}
		s.put(with(s.stored, changed))
		o, i := s.inspect()
		must(t, o.Close())
		if i.Health() < offline.HealthHole {
			if d := s.reopen(); d != nil {
				t.Fatalf("%v: opening finds %+v, but the inspection does not", story, d)
			}
			s.check(fmt.Sprint(story), 0)
			return
		}
		if _, err := i.Loss(); err != nil {
			wantErr(t, err, offline.ErrBeyondRepair)
			return
		}
		s.repair(fmt.Sprint(story), changed)
	})
}
