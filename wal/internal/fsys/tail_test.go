package fsys

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	tidwall "github.com/tidwall/wal"
)

// With borrowed buffers, the library writes the same files as it does on its own.
func TestTailWritesTheSameFiles(t *testing.T) {
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 0))
		plainPath, lentPath, index := fastDirectory(t), fastDirectory(t), uint64(1)
		for range 4 { // a smaller segment size finds the last segment above it
			maxEntry := []int{600, 4 * largeEntryBytes}[seed%2]
			segmentBytes := maxEntry / 3 << r.IntN(5)
			plain, err := tidwall.Open(plainPath, &tidwall.Options{NoSync: true, AllowEmpty: true, SegmentSize: segmentBytes})
			must(t, err)
			lent, err := openTidwall(lentPath, segmentBytes)
			must(t, err)
			for range 4 {
				var b tidwall.Batch
				for range 1 + r.IntN(4) {
					entry := NextEntryBuffer(&b, maxEntry)[:1+r.IntN(maxEntry)]
					for i := range entry {
						entry[i] = byte(r.Uint32())
					}
					b.Write(index, entry)
					index++
				}
				must(t, lent.WriteBatch(&b))
				must(t, plain.WriteBatch(&b))
			}
			must(t, plain.Close())
			must(t, lent.Close())
		}
		plain, lent := fileContents(t, plainPath), fileContents(t, lentPath)
		if !maps.EqualFunc(plain, lent, bytes.Equal) { // cmp.Diff takes seconds for equal files
			t.Fatalf("seed %d: files differ (-plain +lent):\n%s", seed, cmp.Diff(plain, lent))
		}
	}
}

func TestHugeEntriesAreWrittenWithoutACopy(t *testing.T) {
	plainPath, lentPath, index := fastDirectory(t), fastDirectory(t), uint64(1)
	const huge = hugeEntryBytes + 1
	for _, step := range []struct {
		segmentBytes int
		sizes        []int
	}{{3 * huge, []int{100, huge, 100}}, {1 << 10, []int{huge, 100, huge, huge, 100}}} { // the first segment is then too large
		plain, err := tidwall.Open(plainPath, &tidwall.Options{NoSync: true, AllowEmpty: true, SegmentSize: step.segmentBytes})
		must(t, err)
		lent, err := openTidwall(lentPath, step.segmentBytes)
		must(t, err)
		var b tidwall.Batch
		for _, size := range step.sizes {
			b.Write(index, bytes.Repeat([]byte{byte(index)}, size))
			index++
		}
		var before, after runtime.MemStats
		runtime.GC() // twice, to empty the pool of loans
		runtime.GC()
		runtime.ReadMemStats(&before)
		must(t, lent.WriteBatch(&b))
		runtime.ReadMemStats(&after)
		if n := after.TotalAlloc - before.TotalAlloc; step.segmentBytes < huge && n >= huge {
			t.Errorf("the write has allocated %d bytes", n)
		}
		must(t, plain.WriteBatch(&b))
		must(t, plain.Close())
		must(t, lent.Close())
	}
	if !maps.EqualFunc(fileContents(t, plainPath), fileContents(t, lentPath), bytes.Equal) {
		t.Error("the files differ from the library's")
	}
}

func fileContents(t *testing.T, directory string) map[string][]byte {
	entries, err := os.ReadDir(directory)
	must(t, err)
	files := map[string][]byte{}
	for _, e := range entries {
		files[e.Name()], err = os.ReadFile(filepath.Join(directory, e.Name()))
		must(t, err)
	}
	return files
}

func TestSameLayout(t *testing.T) {
	for _, c := range []struct {
		other any
		want  bool
	}{
		{[]struct{ pos, end int }{}, true},
		{[]struct{ end, pos int }{}, false},
		{[]struct{ pos, end int32 }{}, false},
		{[]struct{ pos, end, more int }{}, false},
		{[]*struct{ pos, end int }{}, false},
	} {
		if got := sameLayout(reflect.TypeOf(c.other), reflect.TypeFor[[]tidwallPosition]()); got != c.want {
			t.Errorf("sameLayout(%T) = %v", c.other, got)
		}
	}
}

func TestTailSyncsAtCloseOnlyIfNeeded(t *testing.T) {
	for steps, want := range map[string]bool{"": true, "w": true, "ws": false, "wsw": true} {
		tail, err := openTidwall(fastDirectory(t), 1<<10)
		must(t, err)
		for i, step := range steps {
			var b tidwall.Batch
			if b.Write(uint64(1+i/2), []byte("x")); step == 'w' {
				must(t, tail.WriteBatch(&b))
			} else {
				must(t, tail.Sync())
			}
		}
		must(t, (*fieldOf[*os.File](tail.Log, fileField)).Close()) // so that the error names the next call
		if got := tail.Close().(*os.PathError).Op; (got == "sync") != want {
			t.Errorf("after %q, Close begins with %s", steps, got)
		}
	}
}

func TestOpenLogsHoldNoEntriesInMemory(t *testing.T) {
	const logs, entryBytes = 8, 600 << 10
	heap := func() int64 {
		runtime.GC()
		runtime.GC() // empties the pools
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	for range logs {
		tail, err := openTidwall(t.TempDir(), 1<<20)
		must(t, err)
		defer tail.Close()
		var b tidwall.Batch
		for index := range uint64(3) { // one full segment, and one entry in the next
			b.Write(index+1, make([]byte, entryBytes))
		}
		must(t, tail.WriteBatch(&b))
	}
	if held := heap() - before; held > entryBytes {
		t.Errorf("%d open logs hold %d bytes", logs, held)
	}
}

// fastDirectory is a temporary directory in memory where the system has one: tidwall fsyncs whenever it closes a file.
func fastDirectory(t testing.TB) string {
	path, err := os.MkdirTemp("/dev/shm", "troupe-wal-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(path) })
	return path
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
