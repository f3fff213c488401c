package wal

import (
	"errors"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/journal"
)

// member is a log as the journal sees it. It keeps these methods out of Log's public API.
type member struct{ *Log }

func (l member) Replica() id.Replica { return l.owner }
func (l member) Directory() string   { return l.directory }

// journaled describes the newest record that a log has submitted to the journal.
type journaled struct {
	sequence uint64 // JournalRecord.Sequence; 0 if there is no record, since slots count from 1
	last     id.Index
	state    partitions.HardState
}

// Commit appends writes and makes them durable, like Append and Sync, but small writes share one
// fdatasync of the commit journal with those of other logs. It calls done exactly once, before it
// returns or later from one of the journal's jobs. done must not block. Until then the caller must
// not write to the log or close it.
func (l *Log) Commit(writes []partitions.Write, done func(error)) {
	if submitted, err := l.commitOrSubmit(writes, done); !submitted {
		done(err)
	}
}

func (l *Log) commitOrSubmit(writes []partitions.Write, done func(error)) (submitted bool, err error) {
	l.writing.Lock()
	defer l.unlock()
	length, small := l.recordLength(writes)
	if small && l.bypassesJournal(length) {
		small = false
		l.journal.Bypassed(length)
	}
	if err := l.append(writes); err != nil {
		return false, err
	}
	switch {
	case !small || l.needsDirSync:
	case length > 0 || l.hasNewVote():
		if l.submitAppended(writes, length, done) {
			l.startWriteback()
			return true, nil
		}
	case l.needsJournal():
		return false, nil // only the commit index changed: the next record or the flush stores it
	}
	if l.voteChanged() {
		l.awake.enter(l)
	}
	return false, l.sync()
}

// recordLength returns how many bytes the writes add to the log, and reports whether the journal
// may take them: they are small, and only append to entries that are durable somewhere.
func (l *Log) recordLength(writes []partitions.Write) (length int, ok bool) {
	if l.journal == nil || !l.level.reached(JournalLevel) || l.writable() != nil ||
		l.durable != l.last && !(l.needsJournal() && l.journaled.last == l.last) {
		return 0, false
	}
	next := l.last + 1
	for i := range writes {
		w := &writes[i]
		if w.Snapshot != nil {
			return 0, false
		}
		for k := range w.Entries {
			if w.Entries[k].Index != next {
				return 0, false
			}
			length += int(format.EntryBytes(FrameOverhead + len(w.Entries[k].Payload)))
			next++
		}
	}
	return length, length <= l.journal.RecordBytes()
}

// record returns the journal record of a commit that adds no bytes to the log as it is now.
func (l *Log) record() JournalRecord {
	s := l.segments[len(l.segments)-1]
	return JournalRecord{
		Replica: l.owner, Sequence: l.slots.Latest().Sequence, HardState: l.state, Last: l.last, Segment: s.first, At: s.size,
	}
}

// submitAppended passes the writes that were just appended to the journal, and reports whether it took them.
func (l *Log) submitAppended(writes []partitions.Write, length int, done func(error)) bool {
	r := l.record()
	r.At -= int64(length)
	return l.submit(&r, length, done, func(b []byte) []byte {
		for i := range writes {
			for k := range writes[i].Entries {
				b = format.AppendEntry(b, l.owner, writes[i].Entries[k], l.durable)
			}
		}
		return b
	})
}

// submit passes a record to the journal, and reports whether it took it. appendBytes must append the
// record's length bytes.
func (l *Log) submit(r *JournalRecord, length int, done func(error), appendBytes func([]byte) []byte) bool {
	c := journal.Commit{Log: member{l}, Generation: &l.segments[len(l.segments)-1].generation, Done: done}
	submitted := r.Sequence != 0 && l.journal.Submit(c, r, length, appendBytes)
	if submitted {
		l.journaled = journaled{sequence: r.Sequence, last: r.Last, state: r.HardState}
	}
	return submitted
}

// needsJournal reports whether some commit of this log is durable only in the journal. Every sync
// of the log's own files ends that by writing a slot.
func (l *Log) needsJournal() bool {
	return l.journaled.sequence != 0 && l.journaled.sequence == l.slots.Latest().Sequence
}

// mayBeReplayed reports whether a replay after a power loss could apply records of this log.
func (l *Log) mayBeReplayed() bool {
	return l.journaled.sequence != 0 && l.journaled.sequence >= l.slots.Synced().Sequence
}

// hasNewVote reports whether term or vote are durable neither in a slot nor in the journal.
func (l *Log) hasNewVote() bool {
	if !l.needsJournal() {
		return l.voteChanged()
	}
	return l.journaled.state.Term != l.state.Term || l.journaled.state.Vote != l.state.Vote
}

// syncJournaled makes the log's own files hold what is durable only in the journal.
func (l *Log) syncJournaled() error {
	if !l.needsJournal() {
		return nil
	}
	return l.withoutWaking(l.sync)
}

// syncThrough is syncJournaled for a checkpoint, which needs only the entries up to an index.
func (l *Log) syncThrough(index id.Index) error {
	if index <= l.durable {
		return nil
	}
	return l.syncJournaled()
}

// fenceJournal durably makes all records of the log obsolete. It must precede any change to a
// segment other than an append, or a replay could undo that change.
func (l *Log) fenceJournal() error {
	if !l.mayBeReplayed() {
		return nil
	}
	return l.withoutWaking(func() error {
		if err := l.sync(); err != nil || !l.mayBeReplayed() {
			return err
		}
		if err := l.slots.WriteSynced(l.slot()); err != nil {
			return l.poisoned("hard state write", err)
		}
		return nil
	})
}

// withoutWaking calls write, which may open the hard state file. A log that rests keeps no file open.
func (l *Log) withoutWaking(write func() error) error {
	if !l.resting() {
		return write()
	}
	return errors.Join(write(), l.slots.Close())
}

// FlushGeneration makes the log independent of the journal up to a generation.
func (l member) FlushGeneration(generation uint64) error {
	l.writing.Lock()
	defer l.unlock()
	if l.writable() != nil {
		return nil // closing it has ended its membership or will have its records replayed
	}
	if err := l.syncJournaled(); err != nil {
		return err
	}
	// The durable index must survive, too: it tells damage from a torn write. A later record
	// carries it, which saves a busy log the second fsync.
	if l.journal.Advance(l.owner, generation) {
		return nil
	}
	if err := l.fenceJournal(); err != nil {
		return err
	}
	l.journal.Leave(l.owner)
	return nil
}

// leaveJournal is called when the log is closed.
func (l *Log) leaveJournal() {
	switch {
	case l.mayBeReplayed():
		l.journal.Abandon(l.owner, l.poison == nil)
	case l.journaled.sequence != 0:
		l.journal.Leave(l.owner)
	}
}

// bypassesJournal reports whether a small commit of length bytes syncs the log's own files, to save bandwidth.
// It also does if it alone has two thirds of the largest record: a small cloud volume transfers that much
// in the time of one operation.
func (l *Log) bypassesJournal(length int) bool {
	if length == 0 || !l.journal.Saturated() {
		return false
	}
	largest := l.journal.RecordBytes()
	return 3*length >= 2*largest || l.dirtyBytes()+int64(length) >= int64(largest)
}

// eraseJournaled schedules the erasure of the journal's copies of the first n segments. Those of old
// segments were overwritten long ago, so retention usually causes no work.
func (l *Log) eraseJournaled(n int) {
	through := l.openedIn
	for _, s := range l.segments[:n] {
		through = max(through, s.generation.Load())
	}
	l.journal.Erase(through)
}
