package fsys

import (
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
)

func TestHugeDisksAreCapped(t *testing.T) {
	const limit = partitions.MaxDiskBytes
	for _, c := range []struct {
		blocks, available uint64
		total, free       int64
	}{
		{100, 30, 100 << 12, 30 << 12},
		{1<<51 - 1, 1<<51 - 11, limit, limit - 10<<12},
		{1 << 60, 1 << 60, limit, limit},
		{1 << 51, 1 << 50, limit, limit / 2},
		{1 << 51, 7, limit, 7 << 12},
	} {
		s := spaceOf("", &unix.Statfs_t{Bsize: 4096, Blocks: c.blocks, Bavail: c.available})
		if s.Total != c.total || s.Free != c.free {
			t.Errorf("%+v: %d of %d bytes are free", c, s.Free, s.Total)
		}
	}
}
