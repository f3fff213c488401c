package directory

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

// stepHook calls its function, if it has one, before each step. An error fails the step.
type stepHook struct{ before func(wal.Step) error }

func (h *stepHook) Do(s wal.Step, do func() error) error {
	if h.before != nil {
		if err := h.before(s); err != nil {
			return err
		}
	}
	return do()
}

const unregisteredReplica = testReplica + 1

// failRegistration returns a bench after a Create that could not write the register, and that
// replica's path.
func failRegistration(t *testing.T, initial *partitions.Checkpoint) (*bench, *stepHook, string) {
	hook := &stepHook{}
	b := newBench(t, Options{Steps: hook})
	hook.before = func(s wal.Step) error {
		if filepath.Base(s.Path) == format.RegisterName {
			return fsystest.ErrDisk
		}
		return nil
	}
	err := b.directory.Create(testPartition, unregisteredReplica, initial, partitions.HardState{})
	hook.before = nil
	path := b.directory.replica(testPartition, unregisteredReplica)
	if err == nil || !pathExists(path) {
		t.Fatalf("Create returned %v, and its directory exists: %v", err, pathExists(path))
	}
	return b, hook, path
}

func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func TestRemoveUnregisteredDeletesAFailedCreation(t *testing.T) {
	for _, initial := range []*partitions.Checkpoint{nil, newInitial()} {
		b, hook, path := failRegistration(t, initial)
		remove := func() error { return b.directory.RemoveUnregistered(testPartition, unregisteredReplica) }
		if err := remove(); err == nil || !pathExists(path) {
			t.Fatalf("while the registration may be durable: %v; the directory exists: %v", err, pathExists(path))
		}
		b.restart()
		hook.before = func(s wal.Step) error {
			if s.Kind == wal.StepSyncDirectory {
				return fsystest.ErrDisk
			}
			return nil
		}
		for range 2 {
			if err := remove(); !errors.Is(err, fsystest.ErrDisk) {
				t.Fatalf("while the deletion is not durable: %v", err)
			}
		}
		hook.before = nil
		must(t, remove())
		must(t, remove())
		if pathExists(path) || pathExists(path+fsys.NewSuffix) {
			t.Error("the directory is still there")
		}
	}
}

func TestRemoveUnregisteredKeepsWhatWasUsed(t *testing.T) {
	voted := format.NewSlots(wal.Slot{Sequence: 2, Replica: unregisteredReplica, Phase: wal.PhaseEmpty})
	for name, file := range map[string]struct {
		name    string
		content []byte
	}{
		"an entry":             {format.SegmentName(1), []byte("entry")},
		"another file":         {"notes", nil},
		"a later hard state":   {format.HardStateName, voted},
		"a damaged hard state": {format.HardStateName, []byte("x")},
	} {
		b, _, path := failRegistration(t, nil)
		b.restart()
		must(t, os.WriteFile(filepath.Join(path, file.name), file.content, 0o600))
		if err := b.directory.RemoveUnregistered(testPartition, unregisteredReplica); err != nil || !pathExists(path) {
			t.Errorf("with %s: %v; the directory exists: %v", name, err, pathExists(path))
		}
	}
}

func TestRemoveUnregisteredLeavesOtherReplicas(t *testing.T) {
	b, hook, path := failRegistration(t, nil)
	b.restart()
	must(t, b.directory.RemoveUnregistered(id.Partition{Topic: 99}, unregisteredReplica))
	during := errors.New("no step was taken")
	hook.before = func(wal.Step) error {
		during = b.directory.RemoveUnregistered(testPartition, unregisteredReplica)
		return nil
	}
	must(t, b.directory.Create(testPartition, unregisteredReplica, nil, partitions.HardState{}))
	hook.before = nil
	after := b.directory.RemoveUnregistered(testPartition, unregisteredReplica)
	if !errors.Is(during, ErrOpen) || !errors.Is(after, ErrOpen) || !pathExists(path) {
		t.Errorf("during the creation: %v; after it: %v; the directory exists: %v", during, after, pathExists(path))
	}
}
