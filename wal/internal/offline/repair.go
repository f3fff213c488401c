package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A repair never modifies a damaged directory. It builds the repaired log beside it, makes that
// complete and durable, moves the old directory away, and renames the new one:
//
//	replicas/t7-p0-r12             1. the damaged log
//	replicas/t7-p0-r12.repaired    2. the new log; intact segments, compacted ones too, are links, but the last is a copy
//	aside/t7-p0-r12-1              3. the damaged log, moved; never deleted automatically
//	replicas/t7-p0-r12             4. the new log, renamed
//
// A crash before step 3 leaves the damaged log, and one between steps 3 and 4 leaves the directory
// missing. Running the repair again completes it.
const repairedSuffix = ".repaired"

// Repaired describes what a repair did.
type Repaired struct {
	// Aside is the directory that keeps the original files, or "" if none had to be kept.
	Aside string
	// Torn is the number of unacknowledged bytes that were truncated.
	Torn int64
	// Holes are the entries that were given up.
	Holes []Hole
	// Finished is set if this repair completed the last step of an interrupted one.
	Finished bool
	// Replayed is set if the commit journal was replayed first, into all logs of the data directory.
	Replayed bool
}

// Repair makes a log usable. It truncates a torn write as Open would. It repairs damage only if the
// loss is accepted, and returns partitions.ErrDamaged if accepted is nil. Unless it rejects the
// repair, it first replays the commit journal.
func (o *Offline) Repair(i *Inspection, accepted *Loss) (*Repaired, error) {
	if o.readOnly {
		return nil, fmt.Errorf("cannot repair %s: it was opened read-only", i.Stored.Path)
	}
	if o.Data == "" {
		return nil, fmt.Errorf("%s is outside a data directory: %w here; run the repair on the replica in its data directory",
			i.Stored.Path, ErrBeyondRepair)
	}
	if err := o.Problem(); err != nil {
		return nil, fmt.Errorf("data directory %s: %w; restore the file from a backup", o.Data, err)
	}
	if i.Finishable {
		return &Repaired{Finished: true}, o.rename(i.Stored)
	}
	switch health := i.Health(); {
	case health == HealthNewer:
		return nil, fmt.Errorf("%s: %w; nothing was changed; use the newer version", i.Stored, partitions.ErrNewer)
	case health >= HealthHole && accepted == nil:
		return nil, fmt.Errorf("%s: %w; nothing was changed", i.Stored, partitions.ErrDamaged)
	}
	// The inspection has already seen the files as the replay leaves them.
	replayed, err := o.replayFor(i.Stored)
	if err != nil {
		return nil, err
	}
	var done *Repaired
	if i.Health() >= HealthHole {
		if err = o.removeObsoleteJournal(); err == nil {
			done, err = o.salvage(i, accepted)
		}
	} else {
		done, err = o.keepAndRepair(i)
	}
	if done != nil {
		done.Replayed = replayed
	}
	return done, err
}

// keepAndRepair saves a copy of the segments with a torn write, and then repairs the log by opening
// it. It does nothing if no operation was interrupted. A checkpoint that does not verify is left
// for the broker to replace with the next one.
func (o *Offline) keepAndRepair(i *Inspection) (*Repaired, error) {
	done := &Repaired{Torn: i.Torn}
	if !slices.ContainsFunc(i.Findings, func(f Finding) bool { return f.Health == HealthTorn }) {
		return done, nil
	}
	if i.Torn > 0 {
		var names []string
		for _, p := range i.segmentFiles[i.verdict.Segment:] {
			names = append(names, format.SegmentName(p.first))
		}
		var err error
		if done.Aside, err = o.keep(i.Stored, names); err != nil {
			return nil, err
		}
	}
	_, err := o.logs.Reopen(o.sys, i.Stored.Path, i.Stored.Replica)
	return done, err
}

// keep copies some of a replica's files into a new directory in aside/.
func (o *Offline) keep(s Stored, names []string) (string, error) {
	aside, err := o.aside(s)
	if err != nil {
		return "", err
	}
	if err := fsys.MakeDirectory(aside); err != nil {
		return "", err
	}
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(s.Path, name))
		if err != nil {
			return "", err
		}
		if err := fsys.WriteNewFile(o.sys, filepath.Join(aside, name), b); err != nil {
			return "", fsys.MarkDiskFull(err)
		}
	}
	return aside, errors.Join(o.sys.SyncDirectory(aside), o.sys.SyncDirectory(filepath.Dir(aside)))
}

// aside returns an unused path for keeping a replica's old files.
func (o *Offline) aside(s Stored) (string, error) {
	return fsys.AsidePath(o.sys, o.Data, filepath.Base(s.Path))
}

// salvage rebuilds the log with gaps in place of its holes, and swaps the directories.
func (o *Offline) salvage(i *Inspection, l *Loss) (*Repaired, error) {
	tmp := i.Stored.Path + repairedSuffix
	if err := os.RemoveAll(tmp); err != nil {
		return nil, err
	}
	if err := fsys.MakeDirectory(tmp); err != nil {
		return nil, err
	}
	if err := rebuild(o.sys, i, l, tmp); err != nil {
		return nil, fmt.Errorf("cannot repair %s: %w; the original files are unchanged", i.Stored, fsys.MarkDiskFull(err))
	}
	found, err := o.logs.Reopen(o.sys, tmp, i.Stored.Replica)
	if err == nil && found.Damage != nil {
		err = fmt.Errorf("the rebuilt log is invalid (%+v): %w", *found.Damage, partitions.ErrDamaged)
	} else if err == nil && (found.Last != l.state.Commit || found.HardState != l.state) {
		err = fmt.Errorf("the rebuilt log is invalid (%+v): %w", found, partitions.ErrDamaged)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot repair %s: %w; the original files are unchanged", i.Stored, err)
	}
	done := &Repaired{Holes: l.Holes}
	if done.Aside, err = o.aside(i.Stored); err != nil {
		return nil, err
	}
	if err := os.Rename(i.Stored.Path, done.Aside); err != nil {
		return nil, err
	}
	if err := o.sys.SyncDirectory(filepath.Dir(done.Aside)); err != nil {
		return nil, err
	}
	return done, o.rename(i.Stored)
}

// rename moves a repaired log into place.
func (o *Offline) rename(s Stored) error {
	if err := os.Rename(s.Path+repairedSuffix, s.Path); err != nil {
		return err
	}
	return o.sys.SyncDirectory(filepath.Dir(s.Path))
}

// RepairedCopy writes a repaired copy of a log to path, whether or not the replica has peers. The copy
// ends with the last entry that is known to have existed.
func RepairedCopy(sys fsys.System, i *Inspection, path string) (*Loss, error) {
	if err := i.beyondRepair(); err != nil {
		return nil, err
	}
	loss, err := i.planLoss()
	if err != nil {
		return nil, err
	}
	loss.dropUnknownEnd(i)
	if err := errors.Join(os.RemoveAll(path), fsys.MakeDirectory(path)); err != nil {
		return nil, err
	}
	return loss, rebuild(sys, i, loss, path)
}

// dropUnknownEnd removes the hole that stands for an unknown number of entries after the log's end.
func (l *Loss) dropUnknownEnd(i *Inspection) {
	if n := len(l.Holes); n > 0 && !l.Holes[n-1].Exact && l.Holes[n-1].From > i.verdict.Last {
		l.Holes = l.Holes[:n-1]
	}
	last := i.verdict.Last
	for _, h := range l.Holes {
		last = max(last, h.To)
	}
	l.state = l.hardState(i, last, false)
}
