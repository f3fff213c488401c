package wal

import (
	"errors"
	"math"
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
	evictSegment(t, l, 0)
	checkDeviceReads(t, count*size+size*3/4, func() {
		for i := range id.Index(count) {
			_, err := l.Entries(entries[0].Index+i, l.last+1, 1)
			must(t, err)
		}
	})
}

func TestPacedFetchStartsNoReadaheadInTheNextSegment(t *testing.T) {
	const size = 300_000
	r := newJournalRig(t, 1, Options{SegmentBytes: size})
	l := r.logs[0]
	for range 3 {
		must(t, l.Append([]partitions.Write{{Entries: r.stories[0].batches(1, size)}}))
		must(t, l.Sync())
	}
	fetch := func() {
		batches, err := l.ReadBatches(0, math.MaxInt64, size+size/10)
		if err != nil || len(batches) != 2 { // the rig has written a small one
			t.Fatalf("got %d batches and error %v, want 2 batches", len(batches), err)
		}
	}
	fetch() // builds the indexes
	evictSegment(t, l, 1)
	checkDeviceReads(t, int64(pointBytes+os.Getpagesize()), fetch)
}

// evictSegment moves a segment from the rig's directory, which is in memory, to a disk, and drops it
// from the page cache.
func evictSegment(t *testing.T, l *Log, i int) {
	t.Helper()
	path, onDisk := l.path(l.segments[i]), filepath.Join(t.TempDir(), "segment")
	content, err := os.ReadFile(path)
	must(t, errors.Join(err, os.WriteFile(onDisk, content, 0o600), os.Remove(path), os.Symlink(onDisk, path)))
	f, err := os.Open(onDisk)
	must(t, err)
	defer f.Close()
	must(t, f.Sync())
	must(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// checkDeviceReads fails the test if do reads more than limit bytes from a device.
func checkDeviceReads(t *testing.T, limit int64, do func()) {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &before))
	do()
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &after))
	if read := (after.Inblock - before.Inblock) * 512; read > limit && after.Majflt == before.Majflt {
		t.Errorf("read %d bytes from the device, want at most %d", read, limit)
	}
}
