package wal

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// smallDisk mounts a file system of a few MiB in memory, where that is permitted.
func smallDisk(t *testing.T, options string) string {
	t.Helper()
	path := t.TempDir()
	if err := unix.Mount("tmpfs", path, "tmpfs", 0, options); err != nil {
		testenv.Unsupported(t, "no small file system can be mounted here: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(path, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return path
}

// TestDiskReallyFull fills a real file system. The log reports why it failed, keeps everything
// acknowledged, and continues once there is space. A checkpoint that does not fit costs only the
// checkpoint.
func TestDiskReallyFull(t *testing.T) {
	path := smallDisk(t, "size=6m")
	b := &bench{t: t, path: filepath.Join(path, "data"), options: newBench(t, Options{}).options}
	b.options.SegmentBytes = 1 << 20
	b.start()
	t.Cleanup(func() { fsys.Unlock(b.directory.lock) })
	must(t, b.directory.Create(testPartition, testReplica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
	ballast := filepath.Join(path, "ballast")
	must(t, os.WriteFile(ballast, make([]byte, 3<<20), 0o600))
	l, s := b.open(), newStory()
	s.commit(t, l, s.empty())
	var err error
	for err == nil {
		kept := *s
		e := s.batch(60_000)
		if err = l.Append([]partitions.Write{{Entries: []partitions.Entry{e}}}); err == nil {
			err = l.Sync()
		}
		if err != nil {
			*s = kept
		}
	}
	wantErr(t, err, partitions.ErrDiskFull)
	wantErr(t, l.Append(nil), partitions.ErrPoisoned)
	if room, err := b.directory.Space(); err != nil || room.Free > 1<<20 || room.Total < 5<<20 || room.Directory != b.path {
		t.Fatalf("space %+v (%v)", room, err)
	}
	_ = l.Close()
	for range 2 { // the disk is still full, but the log can be read
		l = b.open()
		if got := l.Recovered(); got.Damage != nil || got.Last != s.next-1 {
			t.Fatalf("recovered %+v", got)
		}
		s.check(t, l)
		must(t, l.Close())
	}
	must(t, os.Remove(ballast))
	l = b.open()
	if got := l.Recovered(); got.Damage != nil || got.Last != s.next-1 {
		t.Fatalf("recovered %+v", got)
	}
	s.check(t, l)
	// A checkpoint does not fit.
	must(t, os.WriteFile(ballast, make([]byte, 3<<20), 0o600))
	for i := 0; ; i++ { // to the last page
		if err := os.WriteFile(filepath.Join(path, format.SegmentName(l.last)), make([]byte, i<<12), 0o600); err != nil {
			break
		}
	}
	c := s.baseAt(s.next - 1)
	c.Fold = make([]byte, 100_000)
	wantErr(t, l.SaveCheckpoint(c), partitions.ErrDiskFull)
	must(t, l.Sync())
	must(t, l.DropFront(s.baseAt(l.segments[1].first-1))) // frees it
	must(t, l.SaveCheckpoint(c))
	s.commit(t, l, s.batch(1000))
	must(t, l.Close())
}

// syncfs does not report pages that a full disk dropped, so it is not used on a disk that could
// fill up meanwhile.
func TestNoSyncfsNearlyFull(t *testing.T) {
	f, err := os.Create(filepath.Join(smallDisk(t, "size=6m"), "file"))
	must(t, err)
	defer f.Close()
	wantErr(t, fsys.Disk{}.SyncAll(f), ErrAlone)
}

// TestFullDiskIsFreed: on a disk that another program has filled completely, a resting log,
// reopened or not, can append a small entry and drop its prefix. A snapshot can be installed too.
func TestFullDiskIsFreed(t *testing.T) {
	for name, opensAgain := range map[string]bool{"a log at rest": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			path := smallDisk(t, "size=12m")
			b := &bench{t: t, path: filepath.Join(path, "data"), options: newBench(t, Options{}).options}
			b.options.SegmentBytes = 1 << 20
			b.start()
			t.Cleanup(func() { fsys.Unlock(b.directory.lock) })
			must(t, b.directory.Create(testPartition, testReplica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
			l, s := b.open(), newStory()
			s.commit(t, l, s.empty())
			for range 30 {
				s.commit(t, l, s.batch(100_000))
			}
			must(t, l.Rest())
			fill := func() {
				if err := os.WriteFile(filepath.Join(path, "others"), make([]byte, 12<<20), 0o600); err == nil {
					t.Fatal("there is room left")
				}
				room, err := b.directory.Space()
				must(t, err)
				if room.Free != 0 {
					t.Fatalf("%d bytes are free", room.Free)
				}
			}
			fill()
			if opensAgain {
				must(t, l.Close())
				b.restart()
				l = b.open()
			}
			s.commit(t, l, s.empty())
			s.check(t, l)
			large := s.baseAt(s.next - 1)
			large.Fold = make([]byte, 100_000)
			wantErr(t, l.SaveCheckpoint(large), partitions.ErrDiskFull)
			large.FreesDisk = true
			must(t, l.SaveCheckpoint(large))
			must(t, l.DropFront(s.baseAt(l.segments[1].first-1)))
			if room, err := b.directory.Space(); err != nil || room.Free < 500_000 {
				t.Errorf("%d bytes are free (%v)", room.Free, err)
			}
			must(t, os.Remove(filepath.Join(path, "others")))
			_, err := b.directory.Space() // the spare file has its full size again
			must(t, err)
			fill()
			c := s.baseAt(s.next - 1)
			c.Index, c.Term = c.Index+100, c.Term+1
			must(t, l.Append([]partitions.Write{{Snapshot: c, Changed: true, HardState: partitions.HardState{Term: c.Term}}}))
			must(t, l.Sync())
			if room, err := b.directory.Space(); err != nil || room.Free < 1<<20 {
				t.Errorf("%d bytes are free behind a snapshot (%v)", room.Free, err)
			}
			must(t, l.Close())
		})
	}
}

// Another program fills the disk while frames are deferred. The log reopens whole, in the same
// process and after kill -9.
func TestDeferredFramesOnADiskThatFillsUp(t *testing.T) {
	for _, killed := range []bool{false, true} {
		path := smallDisk(t, "size=12m")
		r := layOutRig(t, Options{JournalBytes: 1 << 20}, nil)
		r.path, r.options.Steps = filepath.Join(path, "data"), nil
		r.start()
		p, replica := rigReplica(0)
		must(t, r.directory.Create(p, replica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
		r.stories = []*story{newStory()}
		r.openAll(1)
		r.commit(0, 100)
		for range 10 {
			r.commitDeferred(0, 20_000)
		}
		wantErr(t, os.WriteFile(filepath.Join(path, "ballast"), make([]byte, 12<<20), 0o600), unix.ENOSPC)
		if killed {
			must(t, fsys.Unlock(r.directory.lock))
			r.start()
		} else {
			r.tick()
			wantErr(t, r.logs[0].Sync(), partitions.ErrPoisoned)
			must(t, r.logs[0].Close())
		}
		r.stories[0].check(t, r.open(0))
		must(t, fsys.Unlock(r.directory.lock))
	}
}
