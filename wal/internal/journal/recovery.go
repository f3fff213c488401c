package journal

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// SyncAllFor returns a function that makes the files in some replicas' directories durable with one
// syncfs, or nil if each file needs its own fsync.
type SyncAllFor func(directories []string) (syncAll func() error)

// recovery replays the journal that a crashed process left in a data directory.
type recovery struct {
	sys   fsys.System
	data  string
	state format.JournalState
	// directories has every replica that was not removed for good, except those of the catalog.
	directories map[id.Replica]string
	syncAllFor  SyncAllFor // may be nil
	// clear durably stores in the identity file that there is no journal.
	clear func() error
	// measure returns the space of the disk.
	measure func() (partitions.Space, error)

	// damage is why the replicas were marked as lost, in this run or an earlier one, or nil.
	damage error
}

// run replays the journal and removes it. If some replicas cannot be replayed, it returns them and
// keeps the journal.
func (v *recovery) run() (failed []*redo, err error) {
	if v.state.ID == 0 {
		return nil, disposeJournal(v.sys, v.data, false)
	}
	c, err := Read(v.data, v.state)
	if err != nil {
		return nil, err
	}
	replicas := slices.Sorted(maps.Keys(v.directories))
	var all []*redo
	for _, r := range replicas {
		if len(c.Records[r]) > 0 {
			all = append(all, newRedo(r, v.directories[r], c, v.measure))
		}
	}
	v.replay(all)
	failed = slices.DeleteFunc(all, func(r *redo) bool { return r.err == nil })
	v.damage = c.Damage
	if v.damage != nil && !LossMarked(v.data, v.state) {
		for _, r := range replicas {
			if err := markLost(v.sys, v.directories[r]); err != nil {
				return nil, fmt.Errorf("%w; cannot mark %s as possibly missing writes: %w", c.Damage, v.directories[r], err)
			}
		}
		if len(failed) > 0 {
			noteLossMarked(v.sys, v.data, v.state)
		}
	}
	if len(failed) > 0 {
		return failed, nil
	}
	if err := v.clear(); err != nil {
		return nil, err
	}
	return nil, disposeJournal(v.sys, v.data, v.damage != nil)
}

// replay replays replicas in batches.
func (v *recovery) replay(all []*redo) {
	for _, r := range all {
		r.prefetch()
	}
	for len(all) > 0 {
		n := 0
		for bytes := 0; n < len(all) && bytes < replayBatchBytes; n++ {
			bytes += 3 * format.JournalBlock // the pages of its hard state, and a partial one of its segment
			for _, r := range all[n].records {
				bytes += len(r.Bytes)
			}
		}
		if !v.together(all[:n]) {
			for _, r := range all[:n] {
				r.run(v.sys)
			}
		}
		all = all[n:]
	}
}

// together replays a batch of replicas with shared syncs, and reports whether it did.
func (v *recovery) together(batch []*redo) bool {
	if v.syncAllFor == nil {
		return false
	}
	directories := make([]string, len(batch))
	for i, r := range batch {
		directories[i] = r.directory
	}
	syncAll := v.syncAllFor(directories)
	return syncAll != nil && runTogether(v.sys, batch, syncAll) == nil
}

// Recovered is what [Journal.Recover] found.
type Recovered struct {
	// Damage is why the replicas were marked as lost, at this start or an earlier one, or nil.
	Damage error
	// Failures has an error for each replica that could not be replayed.
	Failures []error
}

// Recover replays the journal of an earlier process, before any log is opened. directories has every
// replica that was not removed for good, except those of the catalog.
//
// Replicas that cannot be replayed stay members of a draining journal: they do not open until a replay
// succeeds, and all others sync their own files.
func (j *Journal) Recover(state format.JournalState, directories map[id.Replica]string, syncAll SyncAllFor) (Recovered, error) {
	v := &recovery{
		sys: j.config.Sys, data: j.config.Path, state: state, directories: directories, syncAllFor: syncAll, measure: j.spaceForReplay,
		clear: func() error { return j.config.Store(format.JournalState{}) },
	}
	failed, err := v.run()
	if len(failed) > 0 {
		j.state, j.current = v.state, v.state.Generation+1
	}
	found := Recovered{Damage: v.damage}
	for _, r := range failed {
		j.members[r.replica] = &member{directory: r.directory, sequence: r.sequence, oldest: v.state.Generation}
		found.Failures = append(found.Failures, ReplayError(r.directory, r.err))
	}
	return found, err
}

// ReplayOffline is [Journal.Recover] for a directory that no broker has open. clear must durably store in
// the identity file that there is no journal. It returns an error for each replica that it failed for.
func ReplayOffline(
	sys fsys.System, data string, state format.JournalState, directories map[id.Replica]string, clear func() error,
) (map[id.Replica]error, error) {
	v := &recovery{sys: sys, data: data, state: state, directories: directories, clear: clear}
	reserve := fsys.NewSpare(data)
	v.measure = func() (partitions.Space, error) {
		return reserve.SpaceForReplay(func() (partitions.Space, error) { return fsys.MeasureDisk(data) })
	}
	failed, err := v.run()
	if err != nil {
		return nil, err
	}
	failures := map[id.Replica]error{}
	for _, r := range failed {
		failures[r.replica] = r.err
	}
	return failures, nil
}

// Unnamed returns the state of journal files that the identity file does not name, if some
// replica still needs their records. Otherwise it returns the zero state.
//
// A crash while the journal is created or removed leaves such files with obsolete records only.
// They are needed if an operator has restored the identity file from a backup after a crash.
func Unnamed(data string) (format.JournalState, error) {
	if !fsys.HasAnyFile(data, format.JournalNames[:]...) {
		return format.JournalState{}, nil
	}
	files, err := readJournalFiles(data)
	if err != nil {
		return format.JournalState{}, err
	}
	var state format.JournalState
	for _, file := range files {
		if g := format.FirstGroup(file); g.Valid && (state.ID == 0 || g.Generation < state.Generation) {
			state = format.JournalState{ID: g.ID, Generation: g.Generation}
		}
	}
	if state.ID == 0 {
		return format.JournalState{}, nil
	}
	replicas := filepath.Join(data, format.ReplicasName)
	names, err := fsys.NamesIn(replicas)
	if err != nil {
		return format.JournalState{}, err
	}
	records := format.ParseJournal(state, files).Records
	needed := slices.ContainsFunc(names, func(name string) bool {
		_, r, ok := format.ParseReplicaName(name)
		if !ok || len(records[r]) == 0 {
			return false
		}
		b, _ := os.ReadFile(filepath.Join(replicas, name, format.HardStateName)) // without it the log is damaged anyway
		slot, err := format.ParseSlots(b)
		return err == nil && slot.Replica == r && records[r][0].Sequence >= slot.Sequence
	})
	if !needed {
		return format.JournalState{}, nil
	}
	return state, nil
}
