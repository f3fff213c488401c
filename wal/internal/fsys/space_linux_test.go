package fsys

import (
	"testing"

	"golang.org/x/sys/unix"
)

// TestBlocksAreCountedInFragments covers virtiofs under Docker Desktop, and a file system that
// reports only one block size.
func TestBlocksAreCountedInFragments(t *testing.T) {
	for _, c := range []struct {
		stat unix.Statfs_t
		want int64
	}{
		{unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096}, 4096},
		{unix.Statfs_t{Bsize: 4096}, 4096},
	} {
		if got := blockBytes(&c.stat); got != c.want {
			t.Errorf("f_bsize %d, f_frsize %d: blocks of %d bytes, want %d", c.stat.Bsize, c.stat.Frsize, got, c.want)
		}
	}
}

func TestDirectoriesOfOneFileSystem(t *testing.T) {
	var ids []uint64
	for _, path := range []string{t.TempDir(), t.TempDir(), "/proc"} {
		space, err := MeasureDisk(path)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, space.FileSystem)
	}
	if ids[0] == 0 || ids[0] != ids[1] || ids[0] == ids[2] {
		t.Errorf("file systems %x, want only the first two equal", ids)
	}
}

func TestUnwrittenBytes(t *testing.T) {
	meminfo := "MemTotal:       24682604 kB\nDirty:               120 kB\nWriteback:             4 kB\nWritebackTmp:          8 kB\n"
	if got := unwrittenBytes([]byte(meminfo)); got != 124<<10 {
		t.Errorf("%d bytes", got)
	}
}
