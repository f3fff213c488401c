package wal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A damaged journal is kept while a replay fails, so later starts find the same damage. They must
// not mark the replicas as lost again, because those may have been repaired or replaced since. An
// empty file, named after the journal's id, records that all replicas were marked. A kept journal
// accepts no commits, so no replica can lose a write with it afterwards.
const lossMarkedPrefix = "journal-marked-"

func lossMarkedName(state JournalState) string {
	return fmt.Sprintf("%s%016x", lossMarkedPrefix, state.ID)
}

// lossMarked reports whether the replicas were already marked for the damage of a journal.
func lossMarked(data string, state JournalState) bool { return hasAnyFile(data, lossMarkedName(state)) }

// noteLossMarked records that all replicas were durably marked. If that fails, the next start marks
// them again, which is safe.
func noteLossMarked(sys system, data string, state JournalState) {
	if writeNewFile(sys, filepath.Join(data, lossMarkedName(state)), nil) == nil {
		_ = sys.syncDirectory(data)
	}
}

// disposeJournal removes a journal that is no longer needed. A damaged one is moved aside instead.
func disposeJournal(sys system, data string, damaged bool) error {
	for _, name := range journalNames {
		if !damaged || !hasAnyFile(data, name) {
			continue
		}
		to, err := asidePath(sys, data, name)
		if err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(data, name), to); err != nil {
			return err
		}
	}
	names, _ := namesIn(data) // a leftover file is harmless: no other journal has that id
	for _, name := range names {
		if strings.HasPrefix(name, lossMarkedPrefix) {
			_ = os.Remove(filepath.Join(data, name))
		}
	}
	return removeJournalFiles(sys, data)
}
