package wal

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
)

// filledLog returns a log of several segments on a file system.
func filledLog(t *testing.T, path string) (*bench, *Log, *story) {
	b := &bench{t: t, path: filepath.Join(path, "data"), options: newBench(t, Options{}).options}
	b.options.SegmentBytes = 1 << 20
	b.start()
	must(t, b.directory.Create(testPartition, testReplica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
	l, s := b.open(), newStory()
	s.commit(t, l, s.empty())
	for range 150 {
		s.commit(t, l, s.batch(100_000))
	}
	return b, l, s
}

func wantSpace(t *testing.T, d *Directory, limit partitions.SpaceLimit, low, high int64) {
	t.Helper()
	if s, err := d.Space(); err != nil || s.Limit != limit || s.Free < low || s.Free > high {
		t.Fatalf("space %+v (%v), want limit %d and %d to %d bytes", s, err, limit, low, high)
	}
}

// Another program takes every inode that becomes free.
func TestDiskWithoutInodesIsFreed(t *testing.T) {
	path := smallDisk(t, "size=400m,nr_inodes=100")
	exhaust := func() {
		for {
			if _, err := os.MkdirTemp(path, ""); err != nil {
				return
			}
		}
	}
	b, l, s := filledLog(t, path)
	wantSpace(t, b.directory, partitions.SpaceInodes, 50<<20, 150<<20)
	exhaust()
	wantSpace(t, b.directory, partitions.SpaceInodes, 0, 0)
	// The entry is written, but the segment after it cannot be created.
	wantErr(t, l.Append([]partitions.Write{{Entries: []partitions.Entry{s.batch(900_000)}}}), partitions.ErrDiskFull)
	_ = l.Close()
	b.restart()
	exhaust()
	must(t, Imported.ClearReservations(b.directory))
	exhaust()
	l = b.open()
	s.commit(t, l, s.empty())
	s.check(t, l)
	exhaust()
	must(t, l.DropFront(s.baseAt(l.segments[12].first-1)))
	wantSpace(t, b.directory, partitions.SpaceInodes, 10<<20, 40<<20)
	if all, err := os.ReadDir(filepath.Join(b.path, "spare-inodes")); len(all) != 16 {
		t.Errorf("%d spare inodes (%v)", len(all), err)
	}
	must(t, l.Close())

	must(t, os.RemoveAll(filepath.Join(b.path, "spare-inodes"))) // as earlier releases leave it
	must(t, b.directory.Close())
	exhaust()
	b.start()
	must(t, b.directory.Close())
}

// statfs does not show a Btrfs quota.
func TestDiskAtItsQuotaIsFreed(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "btrfs")
	path, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, 1<<30))
	must(t, exec.Command("mkfs.btrfs", image).Run())
	if out, err := exec.Command("mount", "-o", "loop", image, path).CombinedOutput(); err != nil {
		testenv.Unsupported(t, "cannot mount Btrfs: %s", out)
	}
	t.Cleanup(func() { must(t, unix.Unmount(path, unix.MNT_DETACH)) })
	must(t, exec.Command("btrfs", "quota", "enable", path).Run())
	must(t, exec.Command("btrfs", "quota", "rescan", "-w", path).Run())
	must(t, exec.Command("btrfs", "qgroup", "limit", "30M", path).Run())
	b, l, s := filledLog(t, path)
	for size := 1 << 20; size >= 1<<12; {
		f, err := os.CreateTemp(path, "")
		if err == nil {
			_, err = f.Write(make([]byte, size))
			f.Close()
		}
		if err != nil {
			size /= 2
		}
	}
	kept := *s
	wantErr(t, l.Append([]partitions.Write{{Entries: []partitions.Entry{kept.batch(900_000)}}}), unix.EDQUOT)
	wantSpace(t, b.directory, partitions.SpaceQuota, 0, 0)
	_ = l.Close()
	b.restart()
	wantSpace(t, b.directory, partitions.SpaceQuota, 0, 0)
	l = b.open()
	s.commit(t, l, s.empty())
	s.check(t, l)
	must(t, l.DropFront(s.baseAt(l.segments[12].first-1)))
	must(t, l.Close())
	must(t, exec.Command("btrfs", "filesystem", "sync", path).Run())
	wantSpace(t, b.directory, partitions.SpaceBlocks, 100<<20, 1<<30)
	must(t, b.directory.Close())
}

func TestScarceInodesHaveAShareOfTheFreeSpace(t *testing.T) {
	const inodeBytes = format.DefaultSegmentBytes * 7 / 8
	for options, want := range map[string][2]int64{
		"size=400m,nr_inodes=100":   {inodeBytes, inodeBytes},
		"size=400m,nr_inodes=800":   {256 << 10, 1 << 20},
		"size=400m,nr_inodes=25600": {0, 0},
	} {
		b, l, _ := filledLog(t, smallDisk(t, options))
		if s, err := b.directory.Space(); err != nil || s.PerInode < want[0] || s.PerInode > want[1] {
			t.Errorf("%s: space %+v (%v), want %d to %d bytes per inode", options, s, err, want[0], want[1])
		}
		must(t, l.Close())
	}
}
