package sizing

import "testing"

func TestScarcestResourceDecides(t *testing.T) {
	for _, c := range []struct {
		cores, memoryMiB, files int
		want                    [4]int // connections, client MiB, compactions, uploads
	}{
		{0, 0, 0, [4]int{4096, 256, 1, 2}},
		{1, 400, 1024, [4]int{4096, 100, 1, 2}},
		{2, 2 << 10, 1 << 20, [4]int{4096, 256, 1, 2}},
		{2, 24 << 10, 20_000, [4]int{13_333, 256, 1, 2}},
		{16, 64 << 10, 1 << 20, [4]int{131_072, 2048, 8, 16}},
		{64, 2 << 10, 1 << 20, [4]int{4096, 256, 1, 2}},
		{64, 64 << 10, 1024, [4]int{4096, 256, 1, 2}},
		{512, 4 << 20, 1 << 30, [4]int{262_144, 8192, 8, 16}},
	} {
		s := For(Machine{Cores: c.cores, MemoryBytes: int64(c.memoryMiB) << 20, Files: c.files})
		if got := [4]int{s.Connections, int(s.ClientBytes >> 20), s.Compactions, s.Uploads}; got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestBudgetsFitInHalfOfTheMemory(t *testing.T) {
	const workerBytes = 64 << 20 // a segment, a decompressed batch, or the tables of a pass
	for memory := int64(unitBytes); memory < 200<<30; memory += 1 << 29 {
		s := For(Machine{Cores: 256, MemoryBytes: memory, Files: 1 << 20})
		total := s.ClientBytes + s.TailCacheBytes + s.IndexCacheBytes + s.TierCacheBytes + s.CatchUpBytes +
			int64(s.Uploads+s.Compactions+s.Decompressions)*workerBytes
		if total > memory/2 {
			t.Fatalf("budgets of %d MiB in %d MiB", total>>20, memory>>20)
		}
	}
}

func TestBudgetsOfASmallBrokerFitInThreeFifths(t *testing.T) {
	for memory := int64(230 << 20); memory < unitBytes; memory += 10 << 20 {
		s := For(Machine{Cores: 16, Threads: 16, MemoryBytes: memory, Files: 1 << 20})
		total := s.ClientBytes + 2*s.TailCacheBytes + s.IndexCacheBytes + s.TierCacheBytes*5/4 + s.CatchUpBytes +
			s.ReadAheadBytes + int64(s.Downloads)<<20
		if total > memory*3/5 || int64(max(s.Reads, s.Decompressions))*readBytes > memory {
			t.Fatalf("budgets of %d MiB in %d MiB: %+v", total>>20, memory>>20, s)
		}
	}
}

func TestRESTConnectionsShrinkOnlyBelowOneGiB(t *testing.T) {
	for memory, want := range map[int64]int{0: 4096, 256 << 20: 1024, 1 << 30: 4096, 64 << 30: 4096} {
		if got := For(Machine{MemoryBytes: memory}).RESTConnections; got != want {
			t.Errorf("%d connections with %d MiB, want %d", got, memory>>20, want)
		}
	}
}
