package directory

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys/fsystest"
)

const (
	firstEpoch  = id.Epoch(1<<32 | 7)
	secondEpoch = id.Epoch(2<<32 | 9)
)

// TestRecoveryKeepsBrokersOut: the directory cannot be opened by accident until the new epoch's log
// is complete.
func TestRecoveryKeepsBrokersOut(t *testing.T) {
	b := newBench(t, Options{})
	must(t, b.directory.BeginRecovery(firstEpoch))
	wantErr(t, b.directory.BeginRecovery(secondEpoch), ErrEpoch)
	b.kill()
	_, err := OpenDirectory(b.path, b.options)
	wantErr(t, err, ErrRecovering)
	b.options.Recovers = true
	b.start()
	_, err = b.directory.Adopt(secondEpoch, testPartition)
	wantErr(t, err, ErrEpoch)
	must(t, b.directory.EndRecovery())
	b.kill()
	b.options.Recovers = false
	b.start()
	if i := b.directory.Identity(); i.Epoch != firstEpoch || i.Recovering {
		t.Fatalf("%+v", i)
	}
	wantErr(t, b.directory.BeginRecovery(firstEpoch+1), ErrEpoch)
}

// TestAdopt: replicas of the partition are removed, and what they held is kept; others stay.
func TestAdopt(t *testing.T) {
	b := newBench(t, Options{})
	other := id.Partition{Topic: 77}
	must(t, b.directory.Create(other, 78, nil, partitions.HardState{}))
	l := b.open()
	_, err := b.directory.Adopt(firstEpoch, testPartition)
	wantErr(t, err, ErrOpen)
	must(t, l.Close())
	aside, err := b.directory.Adopt(firstEpoch, testPartition)
	must(t, err)
	if want := []string{filepath.Join(b.path, format.AsideName, format.ReplicaName(testPartition, testReplica)+"-1")}; !cmp.Equal(want, aside) {
		t.Fatalf("kept in %v, not in %v", aside, want)
	}
	if _, err := os.Stat(filepath.Join(aside[0], format.HardStateName)); err != nil {
		t.Fatal(err)
	}
	if got := [2]int{len(b.directory.Replicas(testPartition)), len(b.directory.Replicas(other))}; got != [2]int{0, 1} {
		t.Fatalf("replicas left: %v", got)
	}
	if d := cmp.Diff(map[id.Replica]id.Partition{78: other}, b.directory.Held()); d != "" {
		t.Fatalf("held (-want +got):\n%s", d)
	}
	again, err := b.directory.Adopt(firstEpoch, other)
	must(t, err)
	if len(again) != 0 {
		t.Fatalf("an epoch that was adopted takes %v", again)
	}
	b.kill()
	b.start()
	_, err = b.directory.Open(testPartition, testReplica)
	wantErr(t, err, wal.ErrRemoved)
	_, err = b.directory.Adopt(id.Epoch(3), testPartition)
	wantErr(t, err, ErrEpoch)
	_, err = b.directory.Adopt(firstEpoch+1, other) // one of two independent recoveries yields
	must(t, err)
}

// TestAdoptInterrupted fails the disk at every step. The replica is then unchanged in the old epoch
// or unusable, and never usable in the new one. Adopt can be repeated.
func TestAdoptInterrupted(t *testing.T) {
	for failAt, done := 1, false; !done; failAt++ {
		for _, after := range []bool{false, true} {
			sys := &fsystest.Faulty{}
			b := newBench(t, Options{Hooks: Hooks{System: sys}})
			sys.Count, sys.FailAt, sys.After = 0, failAt, after
			_, err := b.directory.Adopt(firstEpoch, testPartition)
			done = err == nil
			if !done && !errors.Is(err, fsystest.ErrDisk) {
				t.Fatal(err)
			}
			sys.FailAt = 0
			b.kill()
			b.start()
			epoch := b.directory.Identity().Epoch
			l, err := b.directory.Open(testPartition, testReplica)
			if err == nil {
				must(t, l.Close())
				if epoch != 0 {
					t.Fatalf("failed at %d: the replica opens in epoch %v", failAt, epoch)
				}
			}
			_, err = b.directory.Adopt(firstEpoch, testPartition)
			must(t, err)
			_, err = b.directory.Open(testPartition, testReplica)
			wantErr(t, err, wal.ErrRemoved)
			if _, err := os.Stat(filepath.Join(b.path, format.AsideName, format.ReplicaName(testPartition, testReplica)+"-1", format.HardStateName)); err != nil {
				t.Fatal(err)
			}
		}
	}
}
