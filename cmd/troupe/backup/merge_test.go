package backup

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// TestMergePlanBoundsFilesAndRewrites simulates a month of backups at five-minute intervals.
func TestMergePlanBoundsFilesAndRewrites(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for name, size := range map[string]func(run int) int64{
		"1 KiB":     func(int) int64 { return 1 << 10 },
		"1 MiB":     func(int) int64 { return 1 << 20 },
		"random":    func(int) int64 { return 100 << random.IntN(14) },
		"shrinking": func(run int) int64 { return int64(1e6 * math.Pow(0.999, float64(run))) },
		"empty":     func(int) int64 { return 0 },
	} {
		var segments []Segment
		var total, rewritten, small int64
		for run := range 30 * 288 {
			var merged []Segment
			for _, series := range planMerges(segments, defaultSegmentBytes) {
				var sum Segment
				for _, s := range series {
					sum.Bytes += s.Bytes
				}
				if merged = append(merged, sum); len(series) > 1 {
					rewritten += sum.Bytes
				}
				if sum.Bytes > defaultSegmentBytes {
					t.Fatalf("%s: a segment has %d bytes", name, sum.Bytes)
				}
			}
			added := size(run)
			segments, total = append(merged, Segment{Bytes: added}), total+added
			small = max(small, int64(len(segments))-total/(defaultSegmentBytes/mergeWidth))
		}
		t.Logf("%s: %d files at the end, at most %d more than one for each 16 MiB; each byte was rewritten %.1f times",
			name, len(segments), small, float64(rewritten)/float64(max(total, 1)))
		if small > 25 || rewritten > 6*total {
			t.Errorf("%s: too many files or rewrites", name)
		}
	}
}

func TestScheduledBackupsDoNotPileUp(t *testing.T) {
	testenv.Long(t)
	const partitions, keep = 2, 10
	for name, runs := range map[string]int{"bucket": 300, "directory": 60} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, random, s, dir := t.Context(), rand.New(rand.NewPCG(1, 0)), newSite(nil), t.TempDir()
			c := troupetest.Start(t, troupetest.WithTopic("t", partitions), troupetest.WithTopic("u", 1)).Client(t)
			d, count := NewDirectory(dir), func() int { return len(files(dir)) }
			if name == "bucket" {
				d, count = s.process().Directory, func() int { return len(keys(s, "")) }
			}
			if testenv.Reduced() {
				runs = 40
			}
			peak, end := 0, id.Offset(0)
			for run := range runs {
				n := 1 + random.IntN(2)
				produce(t, c, "t", 0, n)
				produce(t, c, "t", 1, random.IntN(2))
				if end += id.Offset(10 * n); run%7 == 0 { // retention
					must(c.DeleteRecords(ctx, "t", map[int32]id.Offset{0: max(end-405, 0)}))
				}
				if run%20 == 0 {
					check(c.DeleteTopic(ctx, "u"))
					must(c.CreateTopic(ctx, "u", 1, nil))
					produce(t, c, "u", 0, 1)
				}
				m := must(d.Create(ctx, c, CreateOptions{}))
				must(d.Rotate(ctx, keep, nil))
				if first := m.Topics[0].Partitions[0].Segments[0].First; end-first > 2*550 {
					t.Fatalf("run %d: the backup still has offset %d of %d", run, first, end)
				}
				if peak = max(peak, count()); run%10 == 0 {
					verifyAll(t, d, fmt.Sprint("run ", run))
				}
			}
			// A partition has the files of its oldest backup, and up to 4 more for each 3 later ones.
			bound := partitions*(12+keep*4/3) + keep + 4
			if t.Logf("at most %d files in %d runs", peak, runs); peak > bound {
				t.Errorf("want at most %d files", bound)
			}
			if name == "bucket" {
				wantNoGarbage(t, s, "at the end")
				dir = downloaded(t, s)
			}
			wantEqual(t, len(must(filepath.Glob(dir+"/topics/*"))), 2)
			restoresTo(t, dir, c)
		})
	}
}

func TestEarlierBackupsRestoreAfterAMerge(t *testing.T) {
	c, dir := source(t, 0)
	var m *Manifest
	for i := range 2 * mergeWidth {
		transact(t, c, "k", fmt.Sprint("committed ", i), commit)
		transact(t, c, "k", "aborted", abort)
		m = must(Create(t.Context(), c, dir, CreateOptions{}))
	}
	if n := len(m.segments()); n >= 2*mergeWidth || m.Format > tailFormat {
		t.Errorf("the backup has %d segments and format %d", n, m.Format)
	}
	d := must(Open(dir))
	must(d.Prune(2*mergeWidth - 2))
	for _, number := range []int{3, 2 * mergeWidth} {
		var got []string
		for _, v := range restoredValues(t, dir, must(d.Manifest(number))) {
			got = append(got, v.value)
		}
		if len(got) != number || slices.Contains(got, "aborted") {
			t.Errorf("backup %d restores %q", number, got)
		}
	}
}

func TestMergeKeepsTombstones(t *testing.T) {
	testenv.Long(t)
	x := newTable(t)
	var p Partition
	for i, keys := range []string{"ab", "cd", "Ae", "fg", "Ch", "ai", "jk", "lm"} {
		x.write(keys)
		p = must(Create(t.Context(), x.c, x.dir, CreateOptions{})).Topics[0].Partitions[0]
		must(must(Open(x.dir)).Rotate(t.Context(), 1, nil))
		if i == 2 || i == 5 {
			x.purge()
		}
	}
	if p.Generation != 0 || len(p.Segments) >= 8 {
		t.Errorf("generation %d has %d segments", p.Generation, len(p.Segments))
	}
	x.restores()
}

func TestMergeReplacesDamagedSegments(t *testing.T) {
	c, _ := source(t, 0)
	ctx, s, r := t.Context(), newSite(nil), new(recorder)
	p := s.process()
	for range mergeWidth {
		produce(t, c, "t", 0, 1+len(keys(s, topicsDir)))
		must(p.Create(ctx, c, CreateOptions{}))
	}
	key := keys(s, topicsDir)[1]
	flipBit(s, key)
	must(p.Create(ctx, c, CreateOptions{Observer: r}))
	if verifyAll(t, p.Directory, "after the damage"); !r.warned(key) {
		t.Errorf("warnings: %q", r.warnings)
	}

	// A merged segment that is lost is merged again from its inputs, which repairs its backups too.
	m := must(p.Create(ctx, c, CreateOptions{}))
	wantEqual(t, len(m.segments()), 1)
	for key := range m.segments() {
		check(s.Delete(ctx, key))
	}
	r = new(recorder)
	must(s.process().Create(ctx, c, CreateOptions{Observer: r}))
	wantEqual(t, r.records["copying"], 0)
	verifyAll(t, p.Directory, "after the loss")
}

func TestLinkedTopicFolderIsReusedButNotPruned(t *testing.T) {
	c, dir := source(t, 1)
	create(t, c, dir)
	topic, moved := must(filepath.Glob(dir + "/topics/*"))[0], filepath.Join(t.TempDir(), "moved")
	check(os.Rename(topic, moved))
	check(os.Symlink(moved, topic))
	_, r := create(t, c, dir)
	wantEqual(t, r.records["copying"], 0)
	must(c.DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 10}))
	create(t, c, dir)
	wantEqual(t, must(must(Open(dir)).Prune(1)), Pruned{Backups: 2})
}
