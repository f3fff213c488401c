package broker

import (
	"runtime"
	"testing"
)

func TestGarbageGrowsOnlyWithTheScannableHeap(t *testing.T) {
	for _, c := range []struct {
		name            string
		live, scannable uint64
		want            int
	}{
		{"before the first collection", 0, 0, 100},
		{"idle", 20 << 20, 10 << 20, 100},
		{"mostly batches", 400 << 20, 32 << 20, 40},
		{"only pointers", headroomBytes + 1<<30, 1 << 30, 100},
		{"gigabytes of batches", 8 << 30, 32 << 20, minGCPercent},
	} {
		if got := gcPercent(c.live, c.scannable); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.name, got, c.want)
		}
	}
}

func TestNextCollectionIsNoticed(*testing.T) {
	collected := nextCollection()
	runtime.GC()
	<-collected
}
