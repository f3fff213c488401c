package simulation

import (
	"math"
	"os"
	"runtime"
	"testing"
	"time"

	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
	"troupe/simulation/testenv"
)

// TestLongRunLevelsOff compares the third and fourth minute of a run with its last two: the load must
// go on, and the live heap must hardly grow.
func TestLongRunLevelsOff(t *testing.T) {
	testenv.Long(t)
	const (
		length            = 8 * time.Minute
		maxBytesPerMinute = 250 << 10
	)
	w := newWorld(Config{
		Seed: 5, Nodes: 1, Compaction: CompactionNever, Transactions: TransactionsNever, Queues: QueuesNever,
		Mirrors: MirrorsAlways, Schemas: SchemasNever, Tiering: TieringNever,
		Modes: map[string]string{streamsEntry.name: "never", keyEntry.name: "never"},
	})
	o := &w.options // slow clients, few restarts and small segments make it cheap, and level early
	o.Pace, o.CrashEvery, o.DiskCrash, o.DiskError, o.SegmentBytes = 150*time.Millisecond, 10*time.Second, 0, 0, 4<<10
	o.Members, o.UncommittedBytes = 0, 0
	defer w.cluster.close()
	defer w.takeRandomness()()
	type period struct {
		heap        int64 // the lowest
		first, last oracle.Totals
	}
	measure := func(from time.Duration) *period {
		p := &period{heap: math.MaxInt64}
		for at := from; at <= from+2*time.Minute; at += reviewEvery {
			w.scheduler.At(&engine.Life{}, at, func() {
				if p.last = w.history.Totals(); at == from {
					p.first = p.last
				}
				w.cluster.swept = -sweepEvery
				w.scheduler.Ready(&engine.Life{}, func() { p.heap = min(p.heap, liveHeap()) })
			})
		}
		return p
	}
	early, late := measure(2*time.Minute), measure(6*time.Minute)
	if w.runPhases(length); w.broken != nil {
		t.Fatal(w.broken)
	}
	growth := (late.heap - early.heap) / 4
	before, after := early.last.Acknowledged-early.first.Acknowledged, late.last.Acknowledged-late.first.Acknowledged
	t.Logf("%d KiB more per minute; %d and then %d batches acknowledged", growth>>10, before, after)
	if growth > maxBytesPerMinute {
		t.Errorf("the heap grows by %d KiB per simulated minute, want at most %d", growth>>10, maxBytesPerMinute>>10)
	}
	if after <= before*2/3 {
		t.Errorf("the load fell from %d to %d acknowledged batches in two minutes", before, after)
	}
	if kept, all := len(w.history.Sends), w.history.Totals().Sends; kept > all/2 {
		t.Errorf("the history still has %d of %d sends", kept, all)
	}
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the contents of a sync.Pool survive one collection
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestRealFilesCountAsMemory(t *testing.T) {
	leave, err := enterRoot()
	if err != nil {
		t.Fatal(err)
	}
	defer leave()
	if err := os.WriteFile("segment", make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := fileBytes(); got < 1<<20 {
		t.Errorf("a file of 1 MiB counts as %d bytes", got)
	}
}
