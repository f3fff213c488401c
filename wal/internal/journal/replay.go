package journal

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/hardstate"
)

// A replay writes the bytes of records to the positions in the segments where they were written
// before, and then a slot that makes the records obsolete. It creates no file, and can be repeated
// after a crash at any point. The log is opened and repaired afterwards, as if every commit had
// synced the log's own files.

// replayBatchBytes bounds what a replay writes before a syncfs, well below maxDirtyBytes.
const replayBatchBytes = 16 << 20

// Read reads the journal of a data directory.
func Read(data string, state format.JournalState) (*format.JournalContents, error) {
	files, err := readJournalFiles(data)
	if err != nil {
		return nil, err
	}
	return format.ParseJournal(state, files), nil
}

// readJournalFiles returns nil for a missing file.
func readJournalFiles(data string) (files [2][]byte, err error) {
	for i, name := range format.JournalNames {
		if files[i], err = os.ReadFile(filepath.Join(data, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return files, fmt.Errorf("cannot read the commit journal: %w", err)
		}
	}
	return files, nil
}

// redo is the replay of one replica's records.
type redo struct {
	replica   id.Replica
	directory string
	records   []format.JournalRecord // of one sequence
	sequence  uint64                 // no record of the replica has a higher one
	measure   func() (partitions.Space, error)
	err       error

	slots *hardstate.File // set by writeEntries; nil if the hard state is damaged
	place int             // of the newest fsynced slot
	next  format.Slot
}

func newRedo(r id.Replica, directory string, c *format.JournalContents, measure func() (partitions.Space, error)) *redo {
	todo := &redo{replica: r, directory: directory, records: c.Records[r], measure: measure}
	if len(todo.records) > 0 {
		todo.sequence = todo.records[0].Sequence
	}
	return todo
}

// prefetch starts to read the pages that the replay needs: the hard state, and those of the segment that it
// overwrites in part. After a reboot, waiting for each in turn would take most of the replay's time.
func (r *redo) prefetch() {
	first, last := r.records[0], r.records[len(r.records)-1]
	segment := filepath.Join(r.directory, format.SegmentName(first.Segment))
	device.StartRead(device.FileRange{Path: filepath.Join(r.directory, format.HardStateName), At: 0, N: format.HardStateBytes})
	device.StartRead(device.FileRange{Path: segment, At: first.At, N: 1})
	device.StartRead(device.FileRange{Path: segment, At: last.At + int64(len(last.Bytes)), N: 1})
}

// run replays the records. Between its steps sys must make each file durable.
func (r *redo) run(sys fsys.System) {
	r.err = r.writeEntries(sys)
	if r.err == nil {
		r.err = r.writeSlot()
	}
	if r.err == nil {
		r.err = r.repeatSlot()
	}
}

// writeEntries writes the bytes of the records, unless they are obsolete. It also rewrites the
// newest slot to the scratch position, so that the next step cannot tear its only durable copy.
func (r *redo) writeEntries(sys fsys.System) error {
	if _, err := os.Stat(r.directory); err != nil {
		return err
	}
	buffer := hardstate.Buffers.Get().(*hardstate.Buffer)
	defer hardstate.Buffers.Put(buffer)
	b, err := buffer.Read(r.directory)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	current, err := format.ParseSlots(b)
	if errors.Is(err, partitions.ErrNewer) {
		return err
	}
	if err != nil || current.Replica != r.replica {
		// The log opens as damaged. The records may be obsolete, so they only add to the segment.
		return r.writeSegment(sys, true)
	}
	r.next = current
	if n := len(r.records); n > 0 && r.records[0].Sequence >= current.Sequence {
		if err := r.writeSegment(sys, false); err != nil {
			return err
		}
		r.next.HardState, r.next.Durable = r.records[n-1].HardState, r.records[n-1].Last
	}
	r.next.Sequence = max(current.Sequence, r.sequence) + 1
	r.place = format.NewestPlace(b)
	r.slots = hardstate.Of(sys, r.directory, current, r.place)
	return r.slots.Put(current, format.ScratchPlace, true)
}

func (r *redo) writeSlot() error {
	if r.slots == nil {
		return nil
	}
	return r.slots.Put(r.next, 1-r.place, true)
}

func (r *redo) repeatSlot() error {
	if r.slots == nil {
		return nil
	}
	return r.slots.Put(r.next, format.ScratchPlace, false)
}

// writeSegment writes the bytes of the records, which all belong to one segment: a new segment
// starts with a sync of the log's own files. A segment that is gone was deleted by retention, or
// is reported by the opening.
func (r *redo) writeSegment(sys fsys.System, onlyExtend bool) error {
	if !slices.ContainsFunc(r.records, func(r format.JournalRecord) bool { return len(r.Bytes) > 0 || r.At > 0 }) {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(r.directory, format.SegmentName(r.records[0].Segment)), os.O_WRONLY, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	var stat unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &stat); err != nil {
		return &os.PathError{Op: "stat", Path: f.Name(), Err: err}
	}
	if err := r.checkSpace(min(stat.Size, stat.Blocks*512)); err != nil {
		return err
	}
	var from int64
	if onlyExtend {
		from = stat.Size
	}
	var run []byte
	for rest := r.records; len(rest) > 0; {
		at := rest[0].At
		for run = run[:0]; len(rest) > 0 && rest[0].At == at+int64(len(run)); rest = rest[1:] {
			run = append(run, rest[0].Bytes...)
		}
		if skip := max(from-at, 0); skip < int64(len(run)) {
			if err := sys.WriteAt(f, run[skip:], at+skip); err != nil {
				return err
			}
		}
	}
	return sys.SyncFile(f)
}

// checkSpace returns an error if the replay would take disk space that the next start needs. The
// segment has space for allocated bytes: a replay that only overwrites those is always allowed.
func (r *redo) checkSpace(allocated int64) error {
	var end, bytes int64
	for _, record := range r.records {
		end, bytes = max(end, record.At+int64(len(record.Bytes))), bytes+int64(len(record.Bytes))
	}
	growth := format.WholeBlocks(min(end-allocated, bytes))
	if end <= allocated || growth == 0 {
		return nil
	}
	if space, err := r.measure(); err == nil && space.Free < growth+fsys.StartBytes {
		return fmt.Errorf("%w: the replay needs %d free bytes, but the disk has %d",
			partitions.ErrDiskFull, growth+fsys.StartBytes, space.Free)
	}
	return nil
}

// ReplayError adds the replica's directory to the error of its replay.
func ReplayError(directory string, err error) error {
	return fmt.Errorf("cannot replay the commit journal into %s: %w", directory, fsys.MarkDiskFull(err))
}

// unsynced is a system whose caller makes the files durable by a syncfs.
type unsynced struct{ fsys.System }

func (unsynced) SyncFile(*os.File) error  { return nil }
func (unsynced) SyncBytes(*os.File) error { return nil }

// runTogether replays many replicas with two calls of syncAll instead of three fsyncs for each.
// After an error, each must be replayed on its own.
func runTogether(sys fsys.System, batch []*redo, syncAll func() error) error {
	steps := []func(*redo) error{
		func(r *redo) error { return r.writeEntries(unsynced{sys}) }, (*redo).writeSlot, (*redo).repeatSlot,
	}
	for i, step := range steps {
		if i > 0 {
			if err := syncAll(); err != nil {
				return err
			}
		}
		for _, r := range batch {
			if r.err == nil {
				r.err = step(r)
			}
		}
	}
	return nil
}

// markLost durably marks a replica's directory, so that its log opens with amnesia.
func markLost(sys fsys.System, directory string) error {
	err := fsys.WriteNewFile(sys, filepath.Join(directory, format.JournalLostName), nil)
	if errors.Is(err, os.ErrNotExist) {
		return nil // it has amnesia already
	}
	if err != nil {
		return err
	}
	return sys.SyncDirectory(directory)
}

// Loss returns the damage of a replica whose directory has the given names, or nil.
func Loss(names []string) *partitions.Damage {
	if !slices.Contains(names, format.JournalLostName) {
		return nil
	}
	return &partitions.Damage{
		Kind: partitions.DamageAmnesia, File: format.JournalLostName,
		Reason: "the broker's commit journal was missing or corrupt after a crash, so the replica's last writes may be lost",
	}
}

// replayAbandoned replays the records of all members whose logs are closed, and returns the errors
// of those that stay members. admin is held.
func (j *Journal) replayAbandoned() map[id.Replica]error {
	j.mu.Lock()
	abandoned := map[id.Replica]member{}
	for r, m := range j.members { // any order: into a map
		if m.log == nil {
			abandoned[r] = *m
		}
	}
	j.mu.Unlock()
	if len(abandoned) == 0 {
		return nil
	}
	c, unreadable := j.read()
	failed := map[id.Replica]error{}
	for _, r := range slices.Sorted(maps.Keys(abandoned)) {
		m, err := abandoned[r], unreadable
		if err == nil {
			todo := newRedo(r, m.directory, c, j.spaceForReplay)
			todo.sequence = m.sequence
			todo.run(j.config.Sys)
			err = todo.err
			if c.Damage != nil {
				err = errors.Join(err, markLost(j.config.Sys, m.directory))
			}
		}
		if err != nil {
			failed[r] = ReplayError(m.directory, err)
		} else {
			j.Leave(r)
		}
	}
	return failed
}

// read reads the journal while it is in use. A damaged one stops accepting commits. admin is held.
func (j *Journal) read() (*format.JournalContents, error) {
	j.setReading(true)
	defer j.setReading(false)
	j.writing.Lock()
	defer j.writing.Unlock()
	c, err := Read(j.config.Path, j.state)
	if err != nil {
		return nil, err
	}
	if w := j.writer; w != nil && c.Damage == nil {
		generation, groups := w.next.Generation, w.next.Number
		if groups == 0 && generation > j.state.Generation {
			generation, groups = generation-1, w.next.Prior
		}
		if format.EndsBefore(c, generation, groups) {
			c.Damage = fmt.Errorf("commit journal: the last commits are corrupt: %w", partitions.ErrDamaged)
		}
	}
	if c.Damage != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.accepting = false
		j.failed(c.Damage)
		j.startMaintenance()
	}
	return c, nil
}

func (j *Journal) setReading(on bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.reading = on
}

// Membership is a replica's relation to the journal.
type Membership struct {
	Member    bool // it has records that may still be needed
	Abandoned bool // its log was closed, so they must be replayed
	HoldsBack bool // it needs the generation that is being released
}

// Membership returns a replica's relation to the journal.
func (j *Journal) Membership(r id.Replica) Membership {
	j.mu.Lock()
	defer j.mu.Unlock()
	m := j.members[r]
	return Membership{Member: m != nil, Abandoned: m != nil && m.log == nil, HoldsBack: j.holdsBack(r)}
}

// BeforeOpen replays a replica's records, if its log was closed without syncing them.
func (j *Journal) BeforeOpen(r id.Replica) error {
	if !j.Membership(r).Abandoned {
		return nil
	}
	j.admin.Lock()
	defer j.admin.Unlock()
	return j.replayAbandoned()[r]
}

// Forget drops the records of a replica that was removed for good.
func (j *Journal) Forget(r id.Replica) {
	if j.Membership(r).Abandoned {
		j.admin.Lock() // a replay may be writing to its directory
		defer j.admin.Unlock()
		j.Leave(r)
	}
}
