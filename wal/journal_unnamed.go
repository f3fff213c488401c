package wal

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
)

// unnamedJournal returns the state of journal files that the identity file does not name, if some
// replica still needs their records. Otherwise it returns the zero state.
//
// A crash while the journal is created or removed leaves such files with obsolete records only.
// They are needed if an operator has restored the identity file from a backup after a crash.
func unnamedJournal(data string) (JournalState, error) {
	if !hasAnyFile(data, journalNames[:]...) {
		return JournalState{}, nil
	}
	files, err := readJournalFiles(data)
	if err != nil {
		return JournalState{}, err
	}
	var state JournalState
	for _, file := range files {
		if g := firstGroup(file); g.valid && (state.ID == 0 || g.generation < state.Generation) {
			state = JournalState{ID: g.id, Generation: g.generation}
		}
	}
	if state.ID == 0 {
		return JournalState{}, nil
	}
	replicas := filepath.Join(data, replicasName)
	names, err := namesIn(replicas)
	if err != nil {
		return JournalState{}, err
	}
	records := ParseJournal(state, files).Records
	needed := slices.ContainsFunc(names, func(name string) bool {
		_, r, ok := parseReplicaName(name)
		if !ok || len(records[r]) == 0 {
			return false
		}
		b, _ := os.ReadFile(filepath.Join(replicas, name, hardStateName)) // without it the log is damaged anyway
		slot, err := ParseSlots(b)
		return err == nil && slot.Replica == r && records[r][0].Sequence >= slot.Sequence
	})
	if !needed {
		return JournalState{}, nil
	}
	return state, nil
}

// firstGroup returns the first group of the generation that a file holds, whichever that is.
func firstGroup(file []byte) parsedGroup {
	if len(file) < 2*journalBlock {
		return parsedGroup{}
	}
	header := file[journalBlock:]
	return parseGroup(file, journalBlock, binary.LittleEndian.Uint64(header[16:]), binary.LittleEndian.Uint64(header[24:]))
}
