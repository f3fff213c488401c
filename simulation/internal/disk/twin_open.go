package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// create durably writes the initial files of a log, the same as wal's. Without an initial
// checkpoint the log is empty.
func (t *Twin) create(initial *partitions.Checkpoint, state partitions.HardState) error {
	for _, name := range t.device.volume.List(t.directory) {
		if err := t.device.unlink(t.file(name)); err != nil {
			return err
		}
	}
	type content struct {
		name  string
		bytes []byte
	}
	slot := wal.Slot{Sequence: 1, Replica: t.owner, HardState: state, Phase: wal.PhaseEmpty}
	if initial != nil {
		slot.Durable, slot.Phase = initial.Index, wal.PhaseBegun
	}
	files := []content{{HardStateFile, wal.NewSlots(slot)}}
	if initial != nil {
		files = append(files, content{checkpointFile(initial.Index), wal.AppendCheckpoint(nil, t.owner, initial)})
	}
	files = append(files, content{SegmentFile(slot.Durable + 1), nil})
	for _, f := range files {
		if err := t.device.create(t.file(f.name)); err != nil {
			return err
		}
		if err := t.device.write(t.file(f.name), 0, f.bytes); err != nil {
			return err
		}
		if err := t.device.sync(t.file(f.name)); err != nil {
			return err
		}
	}
	return t.device.syncDirectory(t.directory)
}

// open recovers a log. It removes temporary files, reads the hard state and the newest checkpoint,
// and lets wal.Survey decide which entries to keep. It truncates the rest, and makes the kept
// entries durable before they are used.
func (t *Twin) open(known *knowledge) error {
	firsts, err := t.list()
	if err != nil {
		return err
	}
	damage, err := t.hardState(known)
	if err != nil {
		return err
	}
	if known.slot.Phase == wal.PhaseInstalling {
		if firsts, err = t.finishInstall(known, firsts); err != nil {
			return err
		}
	}
	var leftovers []id.Index
	if len(t.bases) > 0 {
		n := wal.FrontSegments(firsts, t.bases[len(t.bases)-1])
		leftovers, firsts = firsts[:n], firsts[n:]
	}
	newest, base := t.loadCheckpoints(firsts)
	t.phase = known.slot.Phase
	if !t.readable(firsts, newest) {
		return fmt.Errorf("replica %d has segments %v and checkpoint %v: %w", t.owner, firsts, newest, partitions.ErrDamaged)
	}
	evidence := known.evidence(newest)
	segments, surveyed, err := t.load(firsts, evidence.Durable)
	if err != nil {
		return err
	}
	verdict, err := wal.Survey(t.owner, segments[surveyed:], evidence)
	if err != nil {
		return err
	}
	t.recovered = partitions.Recovered{
		Replica: known.slot.Replica, Base: base, Newest: newest, First: firsts[0], Last: verdict.Last, Durable: verdict.Durable,
		Torn: verdict.Torn,
	}
	unknown, err := t.scan(segments, surveyed+verdict.Segment, verdict.At)
	if err != nil {
		return err
	}
	t.recoverState(known.slot, newest)
	t.terms = wal.KnownTerms{Found: t.recovered.Terms, Last: t.recovered.Last}
	if base != nil {
		t.terms.Base = base.Term
	}
	t.recovered.Damage = worst(damage, verdict.Damage, t.discontinuity(segments[:surveyed]), unknown)
	if t.recovered.Damage != nil {
		t.recovered.Torn = 0 // nothing is truncated
		return nil
	}
	if err := t.repair(segments[surveyed:], verdict, known.poisoned); err != nil {
		return err
	}
	if err := t.ready(known, verdict.Torn > 0); err != nil {
		return err
	}
	if err := t.finishDrop(leftovers); err != nil {
		return err
	}
	return t.dropSnapshots()
}

// readable reports whether there is a log to read. An empty log must have no other files.
func (t *Twin) readable(firsts []id.Index, newest *partitions.Checkpoint) bool {
	if t.phase == wal.PhaseEmpty {
		return slices.Equal(firsts, []id.Index{1}) && t.device.volume.Size(t.path(1)) == 0 && len(t.checkpoints)+len(t.bases) == 0
	}
	return newest != nil && len(firsts) > 0
}

// evidence returns what is known from the hard state, the newest checkpoint and this process's
// earlier failures.
func (k *knowledge) evidence(newest *partitions.Checkpoint) wal.Known {
	index, _ := checkpointPosition(newest)
	known := wal.Known{
		Durable: max(k.slot.Durable, index), Commit: max(k.slot.HardState.Commit, index), Poisoned: k.poisoned,
	}
	if k.poisoned {
		known.Durable = max(known.Durable, k.durable)
	}
	return known
}

// checkpointPosition returns a checkpoint's index and term, or zeros for nil.
func checkpointPosition(c *partitions.Checkpoint) (id.Index, id.Term) {
	if c == nil {
		return 0, 0
	}
	return c.Index, c.Term
}

// list removes temporary files, records the checkpoints, bases and snapshots, and returns the
// segments.
func (t *Twin) list() (firsts []id.Index, err error) {
	for _, name := range t.device.volume.List(t.directory) {
		if strings.HasSuffix(name, TempSuffix) {
			if err := t.device.unlink(t.file(name)); err != nil {
				return nil, err
			}
			continue
		}
		list := &firsts
		digits, ok := strings.CutPrefix(name, "checkpoint-")
		if ok {
			list = &t.checkpoints
		} else if digits, ok = strings.CutPrefix(name, "base-"); ok {
			list = &t.bases
		} else if digits, ok = strings.CutPrefix(name, snapshotPrefix); ok {
			list = &t.snapshots
		}
		if index, err := strconv.ParseUint(digits, 10, 64); err == nil {
			*list = append(*list, id.Index(index))
		}
	}
	slices.Sort(firsts)
	slices.Sort(t.checkpoints)
	slices.Sort(t.bases)
	return firsts, nil
}

// loadCheckpoints returns the newest valid checkpoint, and the one just before the first segment.
func (t *Twin) loadCheckpoints(firsts []id.Index) (newest, base *partitions.Checkpoint) {
	take := func(name string) {
		b, _ := t.device.volume.ReadFile(t.file(name))
		c, err := wal.ParseCheckpoint(b, t.owner)
		if err != nil {
			return
		}
		if newest == nil || c.Index > newest.Index {
			newest = c
		}
		if len(firsts) > 0 && c.Index+1 == firsts[0] {
			base, t.front = c, c.NextOffset
		}
	}
	for _, index := range t.checkpoints {
		take(checkpointFile(index))
	}
	for _, index := range t.bases {
		take(baseFile(index))
	}
	return newest, base
}

// load reads all segments, and returns the index of the first that Survey needs. It needs the last
// two, and earlier ones back to the durable index.
func (t *Twin) load(firsts []id.Index, durable id.Index) (segments []wal.SegmentBytes, surveyed int, err error) {
	for i, first := range firsts {
		b, err := t.device.volume.ReadFile(t.path(first))
		if err != nil {
			return nil, 0, err
		}
		segments = append(segments, wal.SegmentBytes{First: first, Bytes: b})
		if first <= durable+1 {
			surveyed = i
		}
	}
	return segments, min(surveyed, max(len(firsts)-2, 0)), nil
}

// scan records every entry up to the recovered end, and the gaps with corrupt bytes. It returns
// damage if a gap may hide the start of a term.
func (t *Twin) scan(segments []wal.SegmentBytes, last, end int) (unknown *partitions.Damage, err error) {
	t.first = segments[0].First
	if begins := t.baseIndex(); begins != 0 {
		t.first = min(t.first, begins+1)
	}
	for i, s := range segments[:last+1] {
		size := int64(len(s.Bytes))
		if i == last {
			size = int64(end)
		}
		t.segments = append(t.segments, &twinSegment{first: s.First, size: size})
		t.lose(s.First)
		for at, b := 0, s.Bytes[:size]; at < len(b); {
			frame, n, length, err := t.frameAt(b, at)
			if errors.Is(err, partitions.ErrNewer) {
				return nil, fmt.Errorf("segment %s at byte %d: %w", SegmentFile(s.First), at, err)
			}
			if err != nil || frame.Entry.Index <= t.last() {
				at++ // resynchronise
				continue
			}
			t.lose(frame.Entry.Index)
			gap := len(t.entries) > 0 && t.entries[len(t.entries)-1].lost
			t.note(t.segments[i], int64(at+n), int64(length), &frame.Entry)
			if k := len(t.recovered.Terms); k == 0 || t.recovered.Terms[k-1].Term != frame.Entry.Term {
				t.recovered.Terms = append(t.recovered.Terms, partitions.TermStart{Index: frame.Entry.Index, Term: frame.Entry.Term})
				if gap && k > 0 && unknown == nil {
					unknown = &partitions.Damage{
						Kind: partitions.DamageAmnesia, File: SegmentFile(s.First), At: int64(at), Index: frame.Entry.Index,
						Reason: "the corrupt bytes may hide the start of a new Raft term",
					}
				}
			}
			at += n + length
		}
	}
	t.lose(t.recovered.Last + 1)
	return unknown, nil
}

// frameAt parses the entry at a position: an n-byte length prefix, then the frame.
func (t *Twin) frameAt(b []byte, at int) (frame wal.Frame, n, length int, err error) {
	size, n := binary.Uvarint(b[at:])
	if n <= 0 || size > uint64(len(b)-at-n) {
		return frame, 0, 0, partitions.ErrDamaged
	}
	frame, err = wal.ParseFrame(b[at+n:at+n+int(size)], t.owner)
	return frame, n, int(size), err
}

// lose records all entries below an index that were not found as lost.
func (t *Twin) lose(below id.Index) {
	for t.last()+1 < below {
		t.entries = append(t.entries, twinEntry{segment: t.segments[len(t.segments)-1].first, lost: true})
	}
}

// discontinuity detects missing entries before the surveyed segments, from file names and sizes
// alone.
func (t *Twin) discontinuity(front []wal.SegmentBytes) *partitions.Damage {
	first := t.recovered.First
	newest, _ := checkpointPosition(t.recovered.Newest)
	if first > newest+1 {
		return &partitions.Damage{
			Kind: partitions.DamageAmnesia, File: SegmentFile(first), Index: newest + 1,
			Reason: fmt.Sprintf("entries are missing: the log starts at entry %d, but the newest valid checkpoint is "+
				"at entry %d",
				first, newest),
		}
	}
	if begins := t.baseIndex(); begins != 0 && first > begins+1 || len(t.bases) > 0 && first != begins+1 {
		return &partitions.Damage{
			Kind: partitions.DamageHole, File: SegmentFile(first), Index: begins + 1,
			Reason: fmt.Sprintf("entries are missing: the log starts at entry %d, but was only trimmed up to entry %d",
				first, begins),
		}
	}
	for _, s := range front {
		if len(s.Bytes) == 0 {
			return &partitions.Damage{
				Kind: partitions.DamageHole, File: SegmentFile(s.First), Index: s.First,
				Reason: "a segment is empty, but is not the last segment",
			}
		}
	}
	return nil
}

// baseIndex returns the index after which the log starts according to the names of its checkpoints,
// or 0 if there are none.
func (t *Twin) baseIndex() id.Index {
	if n := len(t.bases); n > 0 {
		return t.bases[n-1]
	}
	if len(t.checkpoints) > 0 {
		return t.checkpoints[0]
	}
	return 0
}

// worst returns the first damage of the most severe kind.
func worst(found ...*partitions.Damage) (w *partitions.Damage) {
	for _, d := range found {
		if d != nil && (w == nil || d.Kind > w.Kind) {
			w = d
		}
	}
	return w
}

// repair truncates the files as the verdict says, and makes the kept entries durable.
func (t *Twin) repair(segments []wal.SegmentBytes, v wal.Verdict, poisoned bool) error {
	for i := len(segments) - 1; i > v.Segment; i-- {
		if err := t.device.unlink(t.path(segments[i].First)); err != nil {
			return err
		}
		if err := t.device.syncDirectory(t.directory); err != nil {
			return err
		}
	}
	tail := segments[v.Segment]
	switch {
	case poisoned:
		// This file's pages may be marked clean without being on the disk. Only a new file can be
		// made durable.
		if err := t.device.replace(t.path(tail.First), tail.Bytes[:v.At]); err != nil {
			return err
		}
	case v.At < len(tail.Bytes):
		if err := t.device.truncate(t.path(tail.First), int64(v.At)); err != nil {
			return err
		}
		if err := t.device.sync(t.path(tail.First)); err != nil {
			return err
		}
	}
	if v.Torn > 0 {
		t.disk.checks.count(EventTearCut)
		t.disk.device.trace.StorageEvent(t.disk.device.broker, "disk", "torn write", "%s: truncated %d bytes after entry %d", t.directory, v.Torn, v.Last)
	}
	return t.rewrite(v)
}

// rewrite rewrites the entries above the durable index in place, and syncs them. After a failed
// sync in an earlier instance, another sync alone would do nothing.
func (t *Twin) rewrite(v wal.Verdict) error {
	if v.Last == v.Durable {
		return nil
	}
	from := t.entries[v.Durable+1-t.first]
	for _, s := range t.segments {
		if s.first < from.segment {
			continue
		}
		at := int64(0)
		if s.first == from.segment {
			at = from.at - int64(uvarintBytes(from.size))
		}
		b, err := t.device.volume.ReadFile(t.path(s.first))
		if err != nil {
			return err
		}
		if err := t.device.write(t.path(s.first), at, b[at:]); err != nil {
			return err
		}
		if err := t.device.sync(t.path(s.first)); err != nil {
			return err
		}
	}
	return nil
}

// recoverState derives the recovered hard state.
func (t *Twin) recoverState(slot wal.Slot, newest *partitions.Checkpoint) {
	state := slot.HardState
	index, term := checkpointPosition(newest)
	if n := len(t.recovered.Terms); n > 0 {
		term = max(term, t.recovered.Terms[n-1].Term)
	}
	if term > state.Term {
		state.Term, state.Vote = term, 0
	}
	last := t.recovered.Last
	state.Commit = min(last, max(state.Commit, index))
	t.state, t.durable, t.recovered.HardState = state, last, state
}
