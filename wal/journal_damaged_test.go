package wal

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/offline"
)

// withUnreplayedDamage returns a started rig whose journal has lost its empty file, and whose log 1
// cannot be written. The last commit of each log is only in the journal.
func withUnreplayedDamage(t *testing.T) *journalRig {
	r := newJournalRig(t, 2, Options{})
	r.commit(0, 100)
	r.commit(1, 100)
	r = r.powerLoss()
	must(t, os.Remove(filepath.Join(r.path, format.JournalNames[0])))
	delete(r.cache.durable, format.JournalNames[0])
	r.failing("-r11/0", StepWrite)
	r.start()
	wantErr(t, r.directory.JournalDamage(), partitions.ErrDamaged)
	return r
}

func TestDamagedJournalIsKeptWhileAReplayFails(t *testing.T) {
	r := withUnreplayedDamage(t)
	wantErr(t, errors.Join(r.directory.ReplayErrors()...), syscall.EIO)
	_, err := r.directory.Open(rigReplica(1))
	wantErr(t, err, syscall.EIO)
	r.age()

	restarted := r.powerLoss()
	restarted.start()
	r.cache.before = nil
	for name, r := range map[string]*journalRig{"after a restart": restarted, "in the background": r} {
		r.age()
		if found := r.open(1).Recovered(); found.Damage == nil || found.Last != r.stories[1].next-1 {
			t.Errorf("%s: the log ends at %d with damage %v, want %d and damage",
				name, found.Last, found.Damage, r.stories[1].next-1)
		}
		left, _ := filepath.Glob(filepath.Join(r.path, "journal-*"))
		if len(left) > 0 || !fsys.HasAnyFile(filepath.Join(r.path, format.AsideName), format.JournalNames[1]+"-1") {
			t.Errorf("%s: the journal was not moved aside; left are %v", name, left)
		}
	}
}

func TestKeptJournalDoesNotMarkNewReplicas(t *testing.T) {
	r := withUnreplayedDamage(t)
	p, replica := rigReplica(2)
	must(t, r.directory.Create(p, replica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
	r = r.powerLoss()
	if views, _ := viewOffline(t, r.path); views[0].Health != offline.HealthAmnesia || views[2].Health != offline.HealthWhole {
		t.Errorf("offline, the old log is %v and the new one %v", views[0].Health, views[2].Health)
	}
	r.start()
	if d := r.open(2).Recovered().Damage; d != nil {
		t.Errorf("a replica that never used the journal is damaged: %v", d)
	}
}

func TestReplayLeavesSpaceForTheNextStart(t *testing.T) {
	free := int64(1 << 30)
	measure := func() partitions.Space { return partitions.Space{Free: free, Total: 1 << 30} }
	r := newJournalRig(t, 1, Options{Measure: measure})
	r.commit(0, 5000)
	killed := layOutRig(t, r.options, r.cache.powerLoss(rand.New(rand.NewPCG(0, 0)), 100))
	killed.stories = r.stories
	r = r.powerLoss()

	free = fsys.StartBytes
	killed.verify() // its segment has the bytes, so the replay needs no space
	r.start()
	wantErr(t, errors.Join(r.directory.ReplayErrors()...), partitions.ErrDiskFull)
	_, err := r.directory.Open(rigReplica(0))
	wantErr(t, err, partitions.ErrDiskFull)

	free = 2 * fsys.StartBytes
	r.stories[0].check(t, r.open(0))
}
