package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// recordGaps adds the new gaps to the checkpoints that follow them, because a replica that starts
// from such a checkpoint does not apply their entries. A checkpoint below feature level 10 keeps its
// format.
func (b *rebuilder) recordGaps(i *Inspection, l *Loss) error {
	for _, f := range i.Checkpoints {
		if f.Checkpoint == nil || !f.Checkpoint.TracksGaps || len(l.Holes) == 0 || l.Holes[0].To > f.Checkpoint.Index {
			continue
		}
		content, err := os.ReadFile(filepath.Join(b.to, f.Name)) // correctCheckpoints may have changed it
		if err != nil {
			return err
		}
		c, err := format.ParseCheckpoint(content, b.owner)
		if err != nil {
			return err
		}
		for _, h := range l.Holes {
			if h.To <= c.Index {
				c.Gaps = c.Gaps.With(id.Gap(h.Offsets))
			}
		}
		if err := b.overwrite(f.Name, format.AppendCheckpoint(nil, b.owner, c)); err != nil {
			return err
		}
	}
	return nil
}

// rebuilder writes a log into a new directory: the valid entries of an old log, with gaps in place
// of the others.
//
// Invariant: every entry before next is in a finished segment or in bytes.
type rebuilder struct {
	sys      fsys.System
	from, to string
	owner    id.Replica
	holes    []Hole // not written yet
	next     id.Index
	first    id.Index // of the current segment; 0: none
	bytes    []byte   // of the current segment
	term     id.Term  // term and time are those of the entry before next; a gap inherits them
	time     id.Timestamp
}

// rebuild writes the repaired log into an empty directory.
func rebuild(sys fsys.System, i *Inspection, l *Loss, to string) error {
	b := &rebuilder{sys: sys, from: i.Stored.Path, to: to, owner: i.Stored.Replica, next: l.first, holes: l.Holes}
	return b.build(i, l)
}

// build writes the whole log and makes it durable.
func (b *rebuilder) build(i *Inspection, l *Loss) error {
	for _, c := range i.Checkpoints {
		if err := b.link(c.Name); err != nil {
			return err
		}
	}
	if err := b.linkAborted(); err != nil {
		return err
	}
	if err := b.compacted(i, l.Compacted); err != nil {
		return err
	}
	if l.base != nil {
		b.term, b.time = l.base.Term, l.base.Clock
	}
	for _, p := range i.segmentFiles {
		if err := b.fill(p.first); err != nil {
			return err
		}
		if err := b.segment(p, i.verdict.Last); err != nil {
			return err
		}
	}
	if err := b.fill(l.state.Commit + 1); err != nil {
		return err
	}
	if err := b.end(); err != nil {
		return err
	}
	if err := b.correctCheckpoints(i, l); err != nil {
		return err
	}
	if err := b.recordGaps(i, l); err != nil {
		return err
	}
	if err := b.keepTierState(i); err != nil {
		return err
	}
	sequence := max(i.slot.Sequence, i.overlay.sequence) + 1 // no record of the journal applies to the new log
	slot := format.Slot{Sequence: sequence, Replica: b.owner, HardState: l.state, Durable: l.state.Commit}
	if err := fsys.WriteNewFile(b.sys, filepath.Join(b.to, format.HardStateName), format.NewSlots(slot)); err != nil {
		return err
	}
	return errors.Join(b.sys.SyncDirectory(b.to), b.sys.SyncDirectory(filepath.Dir(b.to)))
}

// linkAborted keeps the files of aborted ranges. They also cover markers that are now lost.
func (b *rebuilder) linkAborted() error {
	names, err := fsys.NamesIn(b.from)
	if err != nil {
		return err
	}
	for _, index := range format.IndicesOf(names, format.AbortedPrefix) {
		if err := b.link(format.AbortedName(index)); err != nil {
			return err
		}
	}
	return nil
}

// link hard-links a file of the old directory into the new one, or copies it if that fails. The
// file must never be written again.
func (b *rebuilder) link(name string) error {
	if os.Link(filepath.Join(b.from, name), filepath.Join(b.to, name)) == nil {
		return nil
	}
	content, err := os.ReadFile(filepath.Join(b.from, name))
	if err != nil {
		return err
	}
	return fsys.WriteNewFile(b.sys, filepath.Join(b.to, name), content)
}

// fill writes the gaps that precede entry before.
func (b *rebuilder) fill(before id.Index) error {
	for b.next < before {
		for len(b.holes) > 0 && b.holes[0].To < b.next {
			b.holes = b.holes[1:]
		}
		if len(b.holes) == 0 || b.holes[0].From > b.next {
			return nil // the next entry is in an old segment
		}
		g := b.holes[0].Offsets
		if b.next > b.holes[0].From {
			g.First = g.Next
		}
		e := partitions.Entry{Index: b.next, Term: b.term, Type: partitions.EntryGap, AppendTime: b.time, Payload: g.AppendTo(nil)}
		if err := b.put(e, format.AppendEntry(nil, b.owner, e, b.next-1)); err != nil {
			return err
		}
	}
	return nil
}

// put appends an entry.
func (b *rebuilder) put(e partitions.Entry, bytes []byte) error {
	if e.Index != b.next || e.Term < b.term {
		panic(&partitions.InvariantError{
			Invariant: "a log must be rebuilt in entry order", Got: fmt.Sprint(e.Index, " of term ", e.Term), Want: fmt.Sprint(b.next, " of term ", b.term)})
	}
	if len(b.bytes) >= format.DefaultSegmentBytes {
		if err := b.finish(); err != nil {
			return err
		}
	}
	if b.first == 0 {
		b.first = e.Index
	}
	b.bytes = append(b.bytes, bytes...)
	b.next, b.term, b.time = e.Index+1, e.Term, max(b.time, e.AppendTime)
	return nil
}

// segment carries over the valid entries of an old segment, up to entry last. It links an intact
// file, and copies the entries of any other.
func (b *rebuilder) segment(p segmentFile, last id.Index) error {
	s, err := fsys.ReadSegment(b.from, p.first)
	if err != nil {
		return err
	}
	whole := p.intact && p.first == b.next && p.first <= last
	if whole {
		if err := b.finish(); err != nil {
			return err
		}
		if err := b.link(format.SegmentName(p.first)); err != nil {
			return err
		}
	}
	w := format.NewWalker(b.owner, s.Bytes, s.First)
	for {
		st, ok, err := w.Next()
		if err != nil || !ok {
			return err
		}
		if st.Bad {
			continue
		}
		if whole {
			b.next, b.term, b.time = st.Index+1, st.Frame.Entry.Term, max(b.time, st.Frame.Entry.AppendTime)
			continue
		}
		if st.Index < b.next || st.Index > last {
			continue
		}
		if err := b.fill(st.Index); err != nil {
			return err
		}
		if err := b.put(st.Frame.Entry, s.Bytes[st.At:st.End]); err != nil {
			return err
		}
	}
}

// end writes the last segment. It will be appended to, so it is never a link to an old file.
func (b *rebuilder) end() error {
	if b.first == 0 {
		b.first = b.next
	}
	return b.finish()
}

// finish writes and fsyncs the current segment.
func (b *rebuilder) finish() error {
	if b.first == 0 {
		return nil
	}
	err := fsys.WriteNewFile(b.sys, filepath.Join(b.to, format.SegmentName(b.first)), b.bytes)
	b.first, b.bytes = 0, nil
	return err
}

// correctCheckpoints rewrites the checkpoints that follow a gap in the rebuilt log, so that they abort
// the same transactions as a replay of the log does. See replica.TransactionReplay.
func (b *rebuilder) correctCheckpoints(i *Inspection, l *Loss) error {
	gap := slices.IndexFunc(l.Holes, func(h Hole) bool { return h.Offsets.First < h.Offsets.Next })
	if gap < 0 || l.base == nil { // without a base, no replica can replay the log
		return nil
	}
	stale := map[id.Index]*partitions.Checkpoint{}
	for _, f := range i.Checkpoints {
		c := f.Checkpoint
		if c != nil && c.Transactions != nil && c.Index >= l.Holes[gap].From && f.Name == format.CheckpointName(c.Index) {
			stale[c.Index] = c
		}
	}
	if len(stale) == 0 {
		return nil
	}
	replay, saved := replica.NewTransactionReplay(l.base), 0
	return journalOverlay{}.frames(Stored{Path: b.to, Replica: b.owner}, l.first, func(s Stretch) (more bool, err error) {
		if s.Bad {
			return true, nil // salvage verifies the rebuilt log
		}
		if err := replay.Apply(s.Frame.Entry); err != nil || stale[s.Index] == nil {
			return true, err
		}
		c := replay.Correct(*stale[s.Index])
		for ; saved < len(c.Aborted.Files); saved++ {
			f := &c.Aborted.Files[saved]
			if err := b.overwrite(format.AbortedName(f.Index), f.AppendTo(nil)); err != nil {
				return false, err
			}
		}
		delete(stale, s.Index)
		return len(stale) > 0, b.overwrite(format.CheckpointName(c.Index), format.AppendCheckpoint(nil, b.owner, c))
	})
}

// overwrite writes a file of the new directory. An existing one is a link to an original, which must
// not change.
func (b *rebuilder) overwrite(name string, content []byte) error {
	path := filepath.Join(b.to, name)
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return fsys.WriteNewFile(b.sys, path, content)
}
