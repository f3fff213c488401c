package wal

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Commits would wait behind the kernel's readahead, which the pacer does not see.
func TestPacedEntriesReadNoMoreThanTheyNeed(t *testing.T) {
	const size, count = 100_000, 4
	r := newJournalRig(t, 1, Options{SegmentBytes: 2 << 20})
	l, entries := r.logs[0], r.stories[0].batches(15, size)
	must(t, l.Append([]partitions.Write{{Entries: entries}}))
	must(t, l.Sync())
	// The rig's directory is in memory.
	path, onDisk := l.path(l.segments[0]), filepath.Join(t.TempDir(), "segment")
	content, err := os.ReadFile(path)
	must(t, errors.Join(err, os.WriteFile(onDisk, content, 0o600), os.Remove(path), os.Symlink(onDisk, path)))
	f, err := os.Open(onDisk)
	must(t, err)
	defer f.Close()
	must(t, f.Sync())
	must(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &before))
	for i := range id.Index(count) {
		_, err := l.Entries(entries[0].Index+i, l.last+1, 1)
		must(t, err)
	}
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &after))
	if read := (after.Inblock - before.Inblock) * 512; read > count*size+size*3/4 && after.Majflt == before.Majflt {
		t.Errorf("%d entries of %d bytes read %d bytes from the device", count, size, read)
	}
}
