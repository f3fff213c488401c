package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/offline"
)

// The broker's user and group, for tests that run as root.
const testUser, testGroup = 12345, 54321

// chownAll gives a data directory to the broker's user, and gives one file a mode that must be
// preserved.
func chownAll(t *testing.T, b *bench) {
	t.Helper()
	must(t, filepath.WalkDir(b.path, func(name string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chown(name, testUser, testGroup))
	}))
	must(t, os.Chmod(filepath.Join(b.replicaPath(), format.HardStateName), 0o660))
}

// checkOwner checks that the broker's user still owns everything.
func checkOwner(t *testing.T, b *bench) {
	t.Helper()
	must(t, filepath.WalkDir(b.path, func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if s := info.Sys().(*syscall.Stat_t); s.Uid != testUser || s.Gid != testGroup {
			t.Errorf("%s belongs to user %d and group %d", name, s.Uid, s.Gid)
		}
		return nil
	}))
}

// TestRootLeavesTheOwner: whatever root does to a data directory, the broker's user can still use
// it.
func TestRootLeavesTheOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can give files away")
	}
	t.Run("a broker runs", func(t *testing.T) {
		b := newBench(t, Options{SegmentBytes: 2048})
		chownAll(t, b)
		b.restart()
		l, s := b.open(), newStory()
		s.commit(t, l, s.empty())
		for range 5 {
			s.commit(t, l, s.batches(10, 1000)...) // several segments at once
		}
		must(t, l.SaveCheckpoint(s.baseAt(s.next-1)))
		must(t, l.DropFront(s.baseAt(l.segments[1].first-1)))
		s.commit(t, l, s.batch(restBytes)) // from this size on a log that rests begins a segment
		must(t, l.Rest())
		must(t, l.Close())
		info, err := os.Stat(filepath.Join(b.replicaPath(), format.HardStateName))
		must(t, err)
		if info.Mode().Perm() != 0o660 {
			t.Errorf("the hard state has the mode %v", info.Mode())
		}
		checkOwner(t, b)
		_, err = b.directory.Adopt(id.Epoch(1<<32|7), testPartition)
		must(t, err)
		checkOwner(t, b)
	})
	for name, spoiled := range map[string]func(b []byte) []byte{
		"an end is cut off":  func(b []byte) []byte { return append(b, "torn"...) },
		"a loss is accepted": func(b []byte) []byte { return corrupt("zero", b, 100) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			last := s.segments()[len(s.segments())-1]
			s.put(map[string][]byte{last: spoiled(s.files[last])})
			chownAll(t, s.bench)
			o, err := Imported.OpenOffline(s.path, "a test")
			must(t, err)
			i, err := o.Inspect(o.Replicas[0])
			must(t, err)
			var l *offline.Loss
			if i.Health() >= offline.HealthHole {
				l, err = i.Loss()
				must(t, err)
			}
			done, err := o.Repair(i, l)
			must(t, err)
			if done.Aside == "" {
				t.Error("nothing was repaired")
			}
			must(t, o.Close())
			checkOwner(t, s.bench)
		})
	}
}

// TestWholeLogIsLeftAlone: a repair that has nothing to do replaces no file.
func TestWholeLogIsLeftAlone(t *testing.T) {
	s := newScene(t, 17)
	o, i := s.inspectWith(nil)
	before := stats(t, s.replicaPath())
	done, err := o.Repair(i, nil)
	must(t, err)
	must(t, o.Close())
	if d := cmp.Diff(&offline.Repaired{}, done); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	for name, info := range stats(t, s.replicaPath()) {
		if was := before[name]; was == nil || !os.SameFile(was, info) || was.ModTime() != info.ModTime() {
			t.Errorf("%s was written", name)
		}
	}
}

func stats(t *testing.T, directory string) map[string]os.FileInfo {
	t.Helper()
	entries, err := os.ReadDir(directory)
	must(t, err)
	all := map[string]os.FileInfo{}
	for _, e := range entries {
		all[e.Name()], err = e.Info()
		must(t, err)
	}
	return all
}
