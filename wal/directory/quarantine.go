package directory

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// A replica whose files verify, but that a leader has shown to be wrong, has one of these files in its
// directory, from feature level 20 on. Only the name counts; the content is a line of text for operators.
const (
	divergedName    = "diverged"
	lostEntriesName = "lost-entries"
)

// SaveQuarantine durably records why a replica must not rejoin its partition.
func (d *Directory) SaveQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	name := lostEntriesName
	if q.Diverged {
		name = divergedName
	}
	return fsys.ReplaceFile(d.options.system, filepath.Join(d.replica(p, r), name), []byte(q.Reason+"\n"))
}

// LoadQuarantine returns what SaveQuarantine has recorded, or the zero value.
func (d *Directory) LoadQuarantine(p id.Partition, r id.Replica) (partitions.StoredQuarantine, error) {
	for _, name := range [...]string{divergedName, lostEntriesName} {
		b, err := os.ReadFile(filepath.Join(d.replica(p, r), name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		q := partitions.StoredQuarantine{Diverged: name == divergedName, Reason: strings.TrimSpace(string(b))}
		if q.Reason == "" {
			q.Reason = "the replica's directory has the file " + name
		}
		return q, err
	}
	return partitions.StoredQuarantine{}, nil
}

// KeepDiverged is like Abandon, but Abandoned does not list the log, so only the operator deletes it.
func (d *Directory) KeepDiverged(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	return d.keepLog(p, r, divergedInfix, now)
}

// Diverged returns the paths of the logs that KeepDiverged has set aside, oldest first.
func (d *Directory) Diverged() (paths []string, err error) {
	if !d.background.begin() {
		return nil, partitions.ErrClosed
	}
	defer d.background.end()
	all, err := d.holders(divergedInfix)
	for _, l := range all {
		if fsys.HasAnyFile(filepath.Split(l.Path)) {
			paths = append(paths, l.Path)
		}
	}
	return paths, err
}
