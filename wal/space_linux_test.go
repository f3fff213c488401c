package wal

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
