package wal

import "testing"

func TestDirectoriesOfOneFileSystem(t *testing.T) {
	var ids []uint64
	for _, path := range []string{t.TempDir(), t.TempDir(), "/proc"} {
		space, err := measureDisk(path)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, space.FileSystem)
	}
	if ids[0] == 0 || ids[0] != ids[1] || ids[0] == ids[2] {
		t.Errorf("file systems %x, want only the first two equal", ids)
	}
}
