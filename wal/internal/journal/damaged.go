package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A damaged journal is kept while a replay fails, so later starts find the same damage. They must
// not mark the replicas as lost again, because those may have been repaired or replaced since. An
// empty file, named after the journal's id, records that all replicas were marked. A kept journal
// accepts no commits, so no replica can lose a write with it afterwards.
const lossMarkedPrefix = "journal-marked-"

func lossMarkedName(state format.JournalState) string {
	return fmt.Sprintf("%s%016x", lossMarkedPrefix, state.ID)
}

// LossMarked reports whether the replicas were already marked for the damage of a journal.
func LossMarked(data string, state format.JournalState) bool {
	return fsys.HasAnyFile(data, lossMarkedName(state))
}

// noteLossMarked records that all replicas were durably marked. If that fails, the next start marks
// them again, which is safe.
func noteLossMarked(sys fsys.System, data string, state format.JournalState) {
	if fsys.WriteNewFile(sys, filepath.Join(data, lossMarkedName(state)), nil) == nil {
		_ = sys.SyncDirectory(data)
	}
}

// disposeJournal removes a journal that is no longer needed. A damaged one is moved aside instead.
func disposeJournal(sys fsys.System, data string, damaged bool) error {
	for _, name := range format.JournalNames {
		if !damaged || !fsys.HasAnyFile(data, name) {
			continue
		}
		if err := setJournalAside(sys, data, name); err != nil {
			return err
		}
	}
	names, _ := fsys.NamesIn(data) // a leftover file is harmless: no other journal has that id
	for _, name := range names {
		if strings.HasPrefix(name, lossMarkedPrefix) {
			_ = os.Remove(filepath.Join(data, name))
		}
	}
	return RemoveFiles(sys, data)
}

// maxDamagedJournals is how many copies of each journal file aside/ keeps. All that was intact in
// them has been replayed, so they serve only to examine the damage.
const maxDamagedJournals = 3

// setJournalAside moves a journal file to aside/NAME-N, with a higher N than the earlier ones, and
// deletes the oldest of those.
func setJournalAside(sys fsys.System, data, name string) error {
	to, err := fsys.AsidePath(sys, data, name)
	if err != nil {
		return err
	}
	aside := filepath.Dir(to)
	names, err := fsys.NamesIn(aside)
	if err != nil {
		return err
	}
	numbered := func(n int) string { return fmt.Sprintf("%s-%d", name, n) }
	var earlier []int
	for _, found := range names {
		if n, err := strconv.Atoi(strings.TrimPrefix(found, name+"-")); err == nil && found == numbered(n) {
			earlier = append(earlier, n)
		}
	}
	if slices.Sort(earlier); len(earlier) > 0 {
		to = filepath.Join(aside, numbered(earlier[len(earlier)-1]+1))
	}
	if err := os.Rename(filepath.Join(data, name), to); err != nil {
		return err
	}
	for ; len(earlier) >= maxDamagedJournals; earlier = earlier[1:] {
		_ = os.Remove(filepath.Join(aside, numbered(earlier[0]))) // the next call tries again
	}
	return nil
}
