package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

// After a crash, acknowledged writes may be only in the commit journal. The offline tools show each
// log as a replay would leave it, by laying the journal's records over the bytes that they read.
// Only Repair replays the journal.

// journalEntries bounds the entries of one log that are durable only in the commit journal. They all
// belong to one segment, so this also covers a journal that has grown for many logs.
const journalEntries = journal.MaxDefaultBytes / format.FrameOverhead

// readJournal reads the data directory's commit journal, if it has one.
func (o *Offline) readJournal() (err error) {
	if o.IdentityErr != nil {
		return nil
	}
	if o.Identity.Journal.ID == 0 {
		if o.Identity.Journal, err = journal.Unnamed(o.Data); err != nil {
			return err
		}
	}
	if o.Identity.Journal.ID != 0 {
		o.journal, err = journal.Read(o.Data, o.Identity.Journal)
	}
	return err
}

// removeObsoleteJournal durably removes journal files that hold no needed record. A repair writes
// new slots, after which Unnamed could not tell that the records are obsolete.
func (o *Offline) removeObsoleteJournal() error {
	if o.Identity.Journal.ID != 0 {
		return nil
	}
	if err := journal.RemoveFiles(o.sys, o.Data); err != nil {
		return err
	}
	return fsys.Disk{}.SyncDirectory(o.Data)
}

// journalOverlay is what a replay would do to one log. The zero value does nothing.
type journalOverlay struct {
	records []format.JournalRecord // that are not obsolete
	// onlyExtend is set if the hard state is damaged: the records may be obsolete, so they replace no byte.
	onlyExtend bool
	sequence   uint64 // the highest of the log's records, obsolete or not
	damage     error  // why a replay would mark the log as lost, or nil
}

// overlay returns what a replay would do to a log.
func (o *Offline) overlay(s Stored) (journalOverlay, error) {
	if o.journal == nil || s.Partition.Topic == format.CatalogTopic {
		return journalOverlay{}, nil
	}
	v := journalOverlay{records: o.journal.Records[s.Replica]}
	if !journal.LossMarked(o.Data, o.Identity.Journal) {
		v.damage = o.journal.Damage
	}
	if len(v.records) == 0 {
		return v, nil
	}
	v.sequence = v.records[0].Sequence
	b, err := os.ReadFile(filepath.Join(s.Path, format.HardStateName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return journalOverlay{}, err
	}
	switch current, err := format.ParseSlots(b); {
	case errors.Is(err, partitions.ErrNewer), err == nil && current.Replica == s.Replica && current.Sequence > v.sequence:
		v.records = nil
	case err != nil || current.Replica != s.Replica:
		v.onlyExtend = true
	}
	return v, nil
}

// readSegment reads a segment as a replay would leave it.
func (v journalOverlay) readSegment(directory string, first id.Index) (format.SegmentBytes, error) {
	s, err := fsys.ReadSegment(directory, first)
	if err != nil {
		return s, err
	}
	var from int64
	if v.onlyExtend {
		from = int64(len(s.Bytes))
	}
	for _, r := range v.records {
		skip, end := max(from-r.At, 0), r.At+int64(len(r.Bytes))
		if r.Segment != first || skip >= int64(len(r.Bytes)) {
			continue
		}
		s.Bytes = append(s.Bytes, make([]byte, max(end-int64(len(s.Bytes)), 0))...)
		copy(s.Bytes[r.At+skip:], r.Bytes[skip:])
	}
	return s, nil
}

// inspectJournal adds what the journal says to the hard state that was read.
func (i *Inspection) inspectJournal(names []string) {
	v := i.overlay
	i.Journaled = len(v.records)
	if i.Journaled > 0 && !v.onlyExtend {
		newest := v.records[len(v.records)-1]
		i.slot.HardState, i.slot.Durable = newest.HardState, newest.Last
	}
	if marked := journal.Loss(names); marked != nil {
		i.JournalLost = true
		i.addFinding(Finding{Health: HealthAmnesia, File: marked.File, Text: marked.Reason})
	} else if v.damage != nil {
		i.JournalLost = true
		i.addFinding(Finding{Health: HealthAmnesia, Text: fmt.Sprintf("the replica's last writes may be lost: %v", v.damage)})
	}
}

// replayFor replays the journal before a log is repaired, and reports whether this call did.
// It is no error if the replay fails for other logs; the journal then stays for them.
func (o *Offline) replayFor(s Stored) (replayed bool, err error) {
	if o.journal == nil || s.Partition.Topic == format.CatalogTopic {
		return false, nil
	}
	replayed = o.unreplayed == nil
	if replayed {
		if o.unreplayed, err = o.replayJournal(); err != nil {
			return false, fmt.Errorf("cannot replay the commit journal of %s: %w", o.Data, fsys.MarkDiskFull(err))
		}
		if len(o.unreplayed) == 0 {
			o.journal = nil
		}
	}
	if err := o.unreplayed[s.Replica]; err != nil {
		return false, journal.ReplayError(s.Path, err)
	}
	return replayed, nil
}

// replayJournal does what a broker does when it starts. It returns the replicas that it failed for.
func (o *Offline) replayJournal() (map[id.Replica]error, error) {
	directories := map[id.Replica]string{}
	clear := func() error {
		next := o.Identity
		next.Journal = format.JournalState{}
		if err := fsys.ReplaceFile(o.sys, filepath.Join(o.Data, format.IdentityName), next.AppendTo(nil)); err != nil {
			return err
		}
		o.Identity = next
		return nil
	}
	for _, s := range o.All {
		if s.Partition.Topic != format.CatalogTopic {
			directories[s.Replica] = s.Path
		}
	}
	return journal.ReplayOffline(o.sys, o.Data, o.Identity.Journal, directories, clear)
}
