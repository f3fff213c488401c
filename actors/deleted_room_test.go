package actors

import (
	"testing"

	"troupe/partitions/id"
)

func TestDiskPurgesOnlyWhatHelps(t *testing.T) {
	const usable, reserve = 100_000, 5000
	for _, c := range []struct {
		name                     string
		free, shrunk, kept, want int64
	}{
		{name: "82% full", free: 18_000, kept: 30_000},
		{name: "90% full, at rest", free: 10_000, kept: 30_000},
		{name: "90% full, and filling", free: 10_000, shrunk: 1200, kept: 30_000, want: 2000},
		{name: "a burst on a disk with room", free: 18_000, shrunk: 50_000, kept: 30_000},
		{name: "97% full", free: 3000, kept: 30_000, want: 2000},
		{name: "97% full, with little to free", free: 3000, kept: 900},
		{name: "full, and writes would resume", free: -500, kept: 900, want: 810},
		{name: "full, and it would stay so", free: -4000, kept: 3000},
		{name: "just full, with nothing to free", kept: 20},
	} {
		room := diskRoom{
			free: c.free + reserve*11/10, reserve: reserve, shrunk: c.shrunk, stored: usable - c.free,
			deleted: map[id.TopicID]int64{16: c.kept / 2, 17: c.kept / 2},
		}
		if got := room.need(); got != c.want {
			t.Errorf("%s: %d bytes are purged, want %d", c.name, got, c.want)
		}
	}
}
