package wal

import (
	"os"
	"path/filepath"
	"slices"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// unnamedJournal returns the state of journal files that the identity file does not name, if some
// replica still needs their records. Otherwise it returns the zero state.
//
// A crash while the journal is created or removed leaves such files with obsolete records only.
// They are needed if an operator has restored the identity file from a backup after a crash.
func unnamedJournal(data string) (format.JournalState, error) {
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
