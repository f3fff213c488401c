package wal

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/offline"
)

// offlineView is what the offline tools show of one log.
type offlineView struct {
	Health  offline.Health
	State   partitions.HardState
	Durable uint64
	Frames  []offline.Stretch
}

// viewOffline inspects all logs of a directory, and counts the commits that come from its journal.
func viewOffline(t *testing.T, path string) (views []offlineView, journaled int) {
	t.Helper()
	o, err := Imported.OpenReadOnly(path)
	must(t, err)
	defer o.Close()
	for _, s := range o.Replicas {
		i, err := o.Inspect(s)
		must(t, err)
		v := offlineView{Health: i.Health(), State: offline.HardState(i), Durable: uint64(i.Durable)}
		must(t, o.Frames(s, 0, func(f offline.Stretch) (bool, error) {
			v.Frames = append(v.Frames, f)
			return true, nil
		}))
		views, journaled = append(views, v), journaled+i.Journaled
	}
	return views, journaled
}

// repairOffline repairs all logs of a directory without accepting a loss.
func repairOffline(t *testing.T, path string) (errs []error) {
	t.Helper()
	o, err := Imported.OpenOffline(path, "test")
	must(t, err)
	defer o.Close()
	for _, s := range o.Replicas {
		i, err := o.Inspect(s)
		must(t, err)
		_, err = o.Repair(i, nil)
		errs = append(errs, err)
	}
	return errs
}

// crashedWithJournal returns a directory of three logs after a power loss. The records of log 2 are obsolete.
func crashedWithJournal(t *testing.T, seed uint64) *journalRig {
	r, random := newJournalRig(t, 3, Options{JournalBytes: 1 << 20}), rand.New(rand.NewPCG(seed, 0))
	for n := range 9 {
		r.commit(n%3, 100+random.IntN(3000))
	}
	must(t, r.logs[2].Close())
	after := layOutRig(t, r.options, r.cache.powerLoss(random, 40))
	after.stories = r.stories
	return after
}

func TestOfflineToolsSeeWhatAReplayGives(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(5) {
		r := crashedWithJournal(t, seed)
		files := r.cache.files()
		before, journaled := viewOffline(t, r.path)
		if journaled != 6 {
			t.Errorf("seed %d: %d commits come from the journal, want 6", seed, journaled)
		}
		if !cmp.Equal(files, r.cache.files()) {
			t.Errorf("seed %d: reading changed the directory", seed)
		}
		must(t, errors.Join(repairOffline(t, r.path)...))
		if r.storedJournal().ID != 0 {
			t.Errorf("seed %d: the repair left the journal", seed)
		}
		after, _ := viewOffline(t, r.path)
		if diff := cmp.Diff(after, before); diff != "" {
			t.Errorf("seed %d: (-after the replay +before):\n%s", seed, diff)
		}
		r.verify()
	}
}

func TestRepairLeavesADamagedJournal(t *testing.T) {
	r := crashedWithJournal(t, 0)
	must(t, os.Truncate(filepath.Join(r.path, format.JournalNames[1]), 3*format.JournalBlock))
	views, _ := viewOffline(t, r.path)
	for n, err := range repairOffline(t, r.path) {
		if views[n].Health != offline.HealthAmnesia || !errors.Is(err, partitions.ErrDamaged) {
			t.Errorf("log %d is %v, and its repair returns %v; want amnesia", n, views[n].Health, err)
		}
	}
	if r.storedJournal().ID == 0 {
		t.Error("the journal was given up, although no loss was accepted")
	}
}

func TestRepairKeepsTheJournalForAMissingReplica(t *testing.T) {
	r := crashedWithJournal(t, 0)
	path, away := filepath.Join(r.path, format.ReplicasName, format.ReplicaName(rigReplica(0))), filepath.Join(r.path, "away")
	must(t, os.Rename(path, away))
	if errs := repairOffline(t, r.path); errs[0] == nil || errors.Join(errs[1:]...) != nil {
		t.Errorf("the repairs return %v, want an error for the first log only", errs)
	}
	must(t, os.Rename(away, path))
	r.verify()
}
