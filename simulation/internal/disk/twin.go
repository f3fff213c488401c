package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/wal"
)

// Twin is an in-memory reimplementation of wal.Log on the simulated device. It writes the same
// bytes (with wal's codecs), orders writes and syncs in the same way, and makes the same recovery
// decisions (with wal.Survey). It implements partitions.Log.
type Twin struct {
	partitions.PlainLog
	device       *Device
	disk         *Disk
	directory    string
	partition    id.Partition
	owner        id.Replica
	segmentBytes int
	recovered    partitions.Recovered

	segments    []*twinSegment // never empty, ascending
	entries     []twinEntry    // consecutive
	first       id.Index       // the index of entries[0], which may be lost, or the next index if there are none
	checkpoints []id.Index     // of the checkpoint files, ascending
	bases       []id.Index     // of the base files, ascending
	snapshots   []id.Index     // of the snapshot files that never took effect
	front       id.Offset      // the offset at which the log starts
	resting     bool           // Rest was called since the last write of entries
	durable     id.Index
	state       partitions.HardState
	slots       twinSlots
	poison      error
	closed      bool
	// renamed is set if a segment was created since the directory was last synced.
	renamed   bool
	phase     wal.Phase
	terms     wal.KnownTerms     // Highest is not maintained
	repairing *wal.SegmentRepair // of the segment that is being filled; nil when there is none
	summaries map[id.Index]partitions.Summary
	keys      twinKeyFiles
}

var _ partitions.Log = (*Twin)(nil)

type twinSegment struct {
	first id.Index
	size  int64
}

// twinEntry holds an entry's position and offsets.
type twinEntry struct {
	segment    id.Index
	at         int64 // of the frame, after its length prefix
	size       int64 // of the frame
	base, next id.Offset
	newest     id.Timestamp
	batch, gap bool // only these have offsets
	queue      bool
	lost       bool // the entry is corrupt or missing, and nothing else is known
}

// Recovered returns what Open found.
func (t *Twin) Recovered() partitions.Recovered { return t.recovered }

func (t *Twin) last() id.Index { return t.first + id.Index(len(t.entries)) - 1 }

func (t *Twin) writable() error {
	switch {
	case t.closed:
		return partitions.ErrClosed
	case t.recovered.Damage != nil:
		return fmt.Errorf("%s: %w", t.recovered.Damage.Reason, partitions.ErrDamaged)
	case t.poison != nil:
		return fmt.Errorf("%w: %w", partitions.ErrPoisoned, t.poison)
	}
	return nil
}

func (t *Twin) poisoned(err error) error {
	t.poison = err
	return err
}

// Append implements partitions.Log.
func (t *Twin) Append(writes []partitions.Write) error {
	if err := t.writable(); err != nil {
		return err
	}
	// tidwall/wal starts a new segment before it writes to one that exceeds the size.
	if s := t.segments[len(t.segments)-1]; s.size > int64(t.segmentBytes) && slices.ContainsFunc(writes, hasEntries) {
		if err := t.roll(); err != nil {
			return t.poisoned(err)
		}
	}
	for _, w := range writes {
		if w.Snapshot != nil {
			if err := t.install(&w); err != nil {
				return t.poisoned(err)
			}
		}
		t.accept(&w)
		if len(w.Entries) == 0 {
			continue
		}
		if w.Entries[0].Index <= t.last() {
			if err := t.cut(w.Entries[0].Index); err != nil {
				return t.poisoned(err)
			}
		}
		t.resting = false
		for _, e := range w.Entries {
			if err := t.append(e); err != nil {
				return t.poisoned(err)
			}
		}
	}
	return nil
}

func hasEntries(w partitions.Write) bool { return len(w.Entries) > 0 }

func (t *Twin) append(e partitions.Entry) error {
	if e.Index != t.last()+1 {
		panic(&partitions.InvariantError{Invariant: "entries must be appended without gaps", Got: e.Index, Want: t.last() + 1})
	}
	if t.phase == wal.PhaseEmpty {
		panic(&partitions.InvariantError{Invariant: "an empty log must begin with a snapshot", Got: e.Index, Want: 0})
	}
	s := t.segments[len(t.segments)-1]
	b := wal.AppendEntry(nil, t.owner, e, t.durable)
	if err := t.device.write(t.path(s.first), s.size, b); err != nil {
		return err
	}
	size := int64(wal.FrameOverhead + len(e.Payload))
	t.note(s, s.size+int64(len(b))-size, size, &e)
	s.size += int64(len(b))
	if s.size >= int64(t.segmentBytes) {
		return t.roll()
	}
	return nil
}

// note records an entry's position and checks its offset.
func (t *Twin) note(s *twinSegment, at, size int64, e *partitions.Entry) {
	place := placed(s.first, at, size, e)
	if place.batch || place.gap {
		t.dense(place.base)
	}
	t.entries = append(t.entries, place)
}

// placed returns the twinEntry for an entry.
func placed(segment id.Index, at, size int64, e *partitions.Entry) twinEntry {
	place := twinEntry{segment: segment, at: at, size: size, queue: e.Type == partitions.EntryQueue}
	if e.Type == partitions.EntryBatch {
		if h, err := batch.ParseHeader(e.Payload); err == nil {
			place.base, place.next, place.newest, place.batch = h.BaseOffset, h.NextOffset(), partitions.RetentionTime(&h, e.AppendTime), true
		}
	}
	if e.Type == partitions.EntryGap {
		if g, err := partitions.ParseGap(e.Payload); err == nil {
			place.base, place.next, place.gap = g.First, g.Next, true
		}
	}
	return place
}

// dense checks that a batch or gap starts where the previous one ends.
func (t *Twin) dense(base id.Offset) {
	if len(t.bases) > 0 && t.recovered.Base == nil && t.front == 0 {
		return // the base checkpoint is invalid, so the start offset is unknown
	}
	// An initial checkpoint that is invalid need not have been at offset 0.
	due, known := t.front, t.recovered.Newest == nil || t.recovered.Base != nil || t.front != 0
	for i := len(t.entries) - 1; i >= 0; i-- {
		if t.entries[i].lost {
			return
		}
		if t.entries[i].batch || t.entries[i].gap {
			due, known = t.entries[i].next, true
			break
		}
	}
	if known && base != due {
		t.disk.checks.Violate(oracle.NewViolation("dense-offsets", "entry %d of %s starts at offset %d, expected %d",
			t.last()+1, t.directory, base, due))
	}
}

// roll starts a new segment when the last is full. Like tidwall/wal, it syncs the full one.
func (t *Twin) roll() error {
	if err := t.device.sync(t.path(t.segments[len(t.segments)-1].first)); err != nil {
		return err
	}
	next := &twinSegment{first: t.last() + 1}
	if err := t.device.create(t.path(next.first)); err != nil {
		return err
	}
	t.segments = append(t.segments, next)
	t.renamed = true
	t.disk.checks.count(EventRoll)
	return nil
}

// Sync implements partitions.Log: entries first, then the hard state.
func (t *Twin) Sync() error {
	if err := t.writable(); err != nil {
		return err
	}
	if err := t.syncSegments(); err != nil {
		return t.poisoned(err)
	}
	s := t.slot()
	var err error
	switch kept := t.slots.kept.HardState; {
	case kept.Term != s.HardState.Term || kept.Vote != s.HardState.Vote:
		err = t.keep(s)
	case t.slots.noted.HardState != s.HardState || t.slots.noted.Durable != s.Durable:
		err = t.scratch(s)
	}
	if err != nil {
		return t.poisoned(err)
	}
	return nil
}

// syncSegments makes the entries and their files' directory entries durable.
func (t *Twin) syncSegments() error {
	if t.durable == t.last() && !t.renamed {
		return nil
	}
	if err := t.device.sync(t.path(t.segments[len(t.segments)-1].first)); err != nil {
		return err
	}
	if t.renamed {
		if err := t.device.syncDirectory(t.directory); err != nil {
			return err
		}
		t.renamed = false
	}
	t.durable = t.last()
	return nil
}

func (t *Twin) slot() wal.Slot {
	return wal.Slot{Replica: t.owner, HardState: t.state, Durable: t.durable, Phase: t.phase}
}

// cut removes the entries from index on. It first lowers the durable index, and then removes later
// segments, newest first.
func (t *Twin) cut(index id.Index) error {
	if index < t.first {
		panic(&partitions.InvariantError{Invariant: "truncation must not go back beyond the log's first entry",
			Got: index, Want: t.first})
	}
	if t.durable >= index {
		t.durable = index - 1
		s := t.slots.noted
		s.Durable = t.durable
		s.HardState.Commit = min(s.HardState.Commit, t.durable)
		if err := t.keep(s); err != nil {
			return err
		}
	}
	end := t.entries[index-t.first]
	return t.cutFiles(index, end.segment, end.at-int64(uvarintBytes(end.size)))
}

// cutFiles truncates the log at a position in a segment. index is the first entry to be removed.
func (t *Twin) cutFiles(index, segment id.Index, at int64) error {
	for last := t.segments[len(t.segments)-1]; last.first > segment; last = t.segments[len(t.segments)-1] {
		if err := t.device.unlink(t.path(last.first)); err != nil {
			return err
		}
		if err := t.device.syncDirectory(t.directory); err != nil {
			return err
		}
		t.segments, t.renamed = t.segments[:len(t.segments)-1], false
	}
	if err := t.device.truncate(t.path(segment), at); err != nil {
		return err
	}
	if err := t.device.sync(t.path(segment)); err != nil {
		return err
	}
	t.terms, t.repairing = t.terms.Through(index-1), nil
	t.segments[len(t.segments)-1].size = at
	t.entries = t.entries[:index-t.first]
	return nil
}

// SaveCheckpoint implements partitions.Log. Base and the newest checkpoint are kept.
func (t *Twin) SaveCheckpoint(c *partitions.Checkpoint) error {
	if err := t.writable(); err != nil {
		return err
	}
	if c.Index > t.durable {
		panic(&partitions.InvariantError{Invariant: "a checkpoint must cover only durable entries", Got: c.Index, Want: t.durable})
	}
	if err := t.writeCheckpoint(checkpointFile(c.Index), c); err != nil {
		return err
	}
	t.disk.checks.count(EventCheckpoint)
	if !slices.Contains(t.checkpoints, c.Index) {
		t.checkpoints = append(t.checkpoints, c.Index)
	}
	return t.pruneCheckpoints()
}

// writeCheckpoint writes a checkpoint to its own file. If the disk is full, the log is unchanged.
func (t *Twin) writeCheckpoint(name string, c *partitions.Checkpoint) error {
	err := t.replace(name, wal.AppendCheckpoint(nil, t.owner, c))
	if errors.Is(err, partitions.ErrDiskFull) {
		t.disk.checks.count(EventCheckpointPostponed)
	}
	return err
}

// replace replaces a file atomically. If the disk is full, nothing changes.
func (t *Twin) replace(name string, b []byte) error {
	err := t.device.replace(t.file(name), b)
	if !errors.Is(err, partitions.ErrDiskFull) {
		return t.poisonedBy(err)
	}
	if unlinked := t.device.unlink(t.file(name + TempSuffix)); unlinked != nil {
		return t.poisoned(unlinked)
	}
	return err
}

func (t *Twin) poisonedBy(err error) error {
	if err == nil {
		return nil
	}
	return t.poisoned(err)
}

// Size implements partitions.Log.
func (t *Twin) Size() partitions.LogSize {
	size := partitions.LogSize{Segments: len(t.segments), Bytes: wal.HardStateBytes}
	for _, s := range t.segments {
		size.Bytes += s.size
	}
	count := func(name string) {
		if b, err := t.device.volume.ReadFile(t.file(name)); err == nil {
			size.Bytes += int64(len(b))
		}
	}
	for _, index := range t.checkpoints {
		count(checkpointFile(index))
	}
	for _, index := range t.bases {
		count(baseFile(index))
	}
	return size
}

// Close implements partitions.Log.
func (t *Twin) Close() error {
	if t.closed {
		return nil
	}
	var err error
	if t.writable() == nil {
		err = t.Sync()
		if s := t.slot(); err == nil && (t.slots.kept.HardState != s.HardState || t.slots.kept.Durable != s.Durable) {
			if err = t.keep(s); err != nil {
				err = t.poisoned(err)
			}
		}
	}
	return errors.Join(err, t.Discard())
}

// Discard implements partitions.Log.
func (t *Twin) Discard() error {
	if !t.closed {
		t.closed = true
		t.disk.released(t)
	}
	return nil
}

func (t *Twin) path(segment id.Index) string { return t.file(SegmentFile(segment)) }
func (t *Twin) file(name string) string      { return t.directory + "/" + name }

// HardStateFile is the name of the hard state in a replica's directory.
const HardStateFile = "hardstate"

// SegmentFile returns the name of the segment that starts with an entry.
func SegmentFile(first id.Index) string { return fmt.Sprintf("%020d", uint64(first)) }

func checkpointFile(index id.Index) string { return "checkpoint-" + SegmentFile(index) }
func baseFile(index id.Index) string       { return "base-" + SegmentFile(index) }

func uvarintBytes(n int64) int { return len(binary.AppendUvarint(nil, uint64(n))) }
