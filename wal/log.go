package wal

import (
	"container/list"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	tidwall "github.com/tidwall/wal"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/hardstate"
	"troupe/wal/internal/journal"
)

// Log is one replica's log in a directory of its own. It implements partitions.Log.
type Log struct {
	sys          fsys.System
	directory    string
	owner        id.Replica
	segmentBytes int
	level        *featureLevel
	journal      *journal.Journal // nil for the catalog, and for a log that is opened offline
	pacer        *device.Pacer    // nil for a log that is opened offline
	openedIn     uint64           // the journal's generation when the log was opened
	recovered    partitions.Recovered
	// onRelease is called once, when the log is closed, with the error that poisoned it, if any,
	// and its durable index.
	onRelease func(poison error, durable id.Index)

	// writing guards the writer's fields. It is held by the log's owner, or by another log that is
	// evicting this one (awake.go).
	writing    sync.Mutex
	awake      *awakeLogs
	lruElement *list.Element // in awake, and guarded by it; nil while the log rests

	// The writer's fields. tail and slots are nil in a damaged log, which is read-only. tail is
	// also nil while the log rests.
	tail        fsys.Tail
	slots       *hardstate.File
	checkpoints *checkpoints
	memory      *openMemory // nil: no limit
	// checkpointed is the index of the last checkpoint that was loaded or passed to SaveCheckpoint.
	checkpointed id.Index
	// poison is the first failure of a write or fsync. After it memory, page cache and disk may all differ.
	poison error
	// isPoisoned is set with poison, for readers, which do not hold writing.
	isPoisoned atomic.Bool
	// state is the newest hard state passed to the log. slots tracks how much of it is on disk.
	state partitions.HardState
	// durable is the highest index known to be durable in the log's own files; never above last.
	durable   id.Index
	journaled journaled
	// lastDeferred is the size of the deferred frames that were written last. listedBehind is set
	// while the journal lists the log for a write of its deferred frames.
	lastDeferred int
	listedBehind bool
	// catchingUp is set if the last append had many bytes of committed entries. It stays clear once
	// caughtUp is set, so that a follower that is merely the slowest does not fall further behind.
	// Rest clears caughtUp, because the replica may have been cut off.
	catchingUp, caughtUp bool
	// needsDirSync is set if a segment file was created since the last fsync of the directory.
	needsDirSync bool
	phase        Phase
	terms        KnownTerms     // Highest is not maintained
	repairing    *SegmentRepair // of the segment that is being filled; nil when there is none

	// fileLock is held for reading while files are read, and for writing while segments are cut away or the log is closed.
	fileLock sync.RWMutex
	closed   bool // guarded by fileLock

	// mu guards the state that readers share with the writer. It is held briefly, and never during
	// I/O.
	mu       sync.Mutex
	segments []*segment // never empty; ascending
	last     id.Index
	front    id.Offset // the log's first offset: NextOffset of its base, or 0 if that does not verify
	begin    id.Index  // the expected first entry; equals segments[0].first unless there is a hole
	commit   id.Index  // highest index known committed
	// deferred is nil unless the log is open for appending. It changes only with writing held, too.
	deferred *fsys.Deferred
	// requiredEnd is the compacted end that the base checkpoint relies on.
	requiredEnd id.Offset
	// staleTotals is set if segment.batchBytesBefore must be computed again, because the queue entries
	// of a closed segment have become known.
	staleTotals bool
	aborted     []partitions.AbortedFile // of the newest checkpoint; replaced, never modified

	index      segmentIndex
	termsFile  termsFile
	compacted  compactedStore
	keys       keyFiles
	writebacks writebackResult
}

var _ partitions.Log = (*Log)(nil)

// buffers are the scratch space of an Append. Logs share them through a pool, since few are writing
// at any moment.
type buffers struct {
	batch  tidwall.Batch
	bytes  int // in batch
	places []place
	span   segmentSpan // of the last segment with the staged entries; valid if there are any
}

func (b *buffers) reset() {
	b.batch.Clear()
	b.bytes, b.places = 0, b.places[:0]
}

// place is where an entry will be once its write has succeeded.
type place struct {
	index id.Index
	term  id.Term
	size  int64
	span  format.Span
	batch bool // also set for a gap
	queue bool
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

// flushBytes is how much is staged before it is written. Larger writes cost the kernel less per byte,
// but the shared buffers must stay small enough for the CPU's cache.
const flushBytes = 1 << 20

// Recovered returns what Open found.
func (l *Log) Recovered() partitions.Recovered { return l.recovered }

// Append implements partitions.Log. It panics with an InvariantError if the entries leave a gap,
// replace a committed entry, or reach an empty log before its first snapshot.
func (l *Log) Append(writes []partitions.Write) error {
	l.writing.Lock()
	defer l.unlock()
	return l.append(writes)
}

func (l *Log) append(writes []partitions.Write) error {
	if err := l.writable(); err != nil {
		return err
	}
	if slices.ContainsFunc(writes, needsFiles) {
		l.awake.enter(l)
		if err := l.writeDeferred(); err != nil {
			return err
		}
	}
	l.noteCatchUp(writes)
	if err := l.leaveJournalIfPaced(); err != nil {
		return err
	}
	defer l.index.store()
	b := bufferPool.Get().(*buffers)
	b.reset() // a panic may have left it half-filled
	defer b.release()
	next := l.last + 1
	for _, w := range writes {
		if w.Snapshot != nil {
			b.reset() // the snapshot also replaces the staged entries
			if err := l.install(&w); err != nil {
				return l.poisoned("snapshot installation", err)
			}
			next = l.last + 1
		}
		if len(w.Entries) > 0 && w.Entries[0].Index < next {
			if err := l.flush(b); err != nil {
				return err
			}
			if err := l.cut(w.Entries[0].Index); err != nil {
				return l.poisoned("truncation", err)
			}
			next = l.last + 1
		}
		l.accept(&w)
		for i := range w.Entries {
			e := &w.Entries[i]
			if e.Index != next {
				panic(&partitions.InvariantError{Invariant: "entries must be appended without gaps", Got: e.Index, Want: next})
			}
			if l.phase == PhaseEmpty {
				panic(&partitions.InvariantError{Invariant: "an empty log must begin with a snapshot", Got: e.Index, Want: 0})
			}
			if err := l.limitSpan(b, &w, e); err != nil {
				return err
			}
			next++
			b.places = append(b.places, l.encode(&b.batch, e))
			b.bytes += FrameOverhead + len(e.Payload)
			if b.bytes >= flushBytes || b.bytes >= device.BulkBytes && l.isPaced() {
				if err := l.flush(b); err != nil {
					return err
				}
			}
		}
	}
	return l.flush(b)
}

// needsFiles reports whether a write has more than a hard state.
func needsFiles(w partitions.Write) bool { return w.Snapshot != nil || len(w.Entries) > 0 }

// writable returns an error if the log is closed, damaged or poisoned.
func (l *Log) writable() error {
	switch {
	case l.closed:
		return partitions.ErrClosed
	case l.recovered.Damage != nil:
		return fmt.Errorf("replica %d: %s: %w", l.owner, l.recovered.Damage.Reason, partitions.ErrDamaged)
	case l.poison != nil:
		return fmt.Errorf("replica %d: %w: %w", l.owner, partitions.ErrPoisoned, l.poison)
	}
	return nil
}

// poisoned records a failure after which nothing above the durable index can be trusted, and
// returns it with context.
func (l *Log) poisoned(what string, err error) error {
	l.checkpoints.spare.Note(err)
	l.poison = err
	l.isPoisoned.Store(true)
	return fmt.Errorf("%s failed for replica %d in %s: %w", what, l.owner, l.directory, fsys.MarkDiskFull(err))
}

// encode adds the frame of an entry to b.
func (l *Log) encode(b *tidwall.Batch, e *partitions.Entry) place {
	frame := format.AppendFrame(fsys.NextEntryBuffer(b, FrameOverhead+len(e.Payload)), l.owner, *e, l.durable)
	b.Write(uint64(e.Index), frame)
	p := place{index: e.Index, term: e.Term, size: format.EntryBytes(len(frame)), queue: e.Type == partitions.EntryQueue}
	p.span, p.batch = format.SpanOf(e)
	return p
}

// flush writes the staged entries and makes them visible to readers.
func (l *Log) flush(b *buffers) error {
	if len(b.places) == 0 {
		return nil
	}
	defer b.reset()
	if err := l.wake(); err != nil {
		return l.poisoned("write", err)
	}
	if l.isPaced() {
		return l.flushPaced(b)
	}
	return l.writeStaged(b)
}

func (l *Log) writeStaged(b *buffers) error {
	if err := l.tail.WriteBatch(&b.batch); err != nil {
		return l.poisoned("write", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.publish(b.places)
	return nil
}

// publish makes entries visible to readers. The caller holds l.mu.
func (l *Log) publish(places []place) {
	if l.segments[len(l.segments)-1].size > int64(l.segmentBytes) {
		l.roll()
	}
	for i := range places {
		p := &places[i]
		s := l.segments[len(l.segments)-1]
		if p.batch {
			s.index.add(s.size, p.index, p.span)
		} else if p.queue {
			s.index.addQueueEntry(s.size, p.index, p.size)
		}
		s.size += p.size
		l.last = p.index
		l.termsFile.appended(p.index, p.term)
		if s.size >= int64(l.segmentBytes) {
			l.roll()
		}
	}
}

// roll records that tidwall has started a new segment. tidwall does so before a write to a segment
// that is over the size limit, and after the entry that reaches the limit. syncSegments checks that
// the two agree.
func (l *Log) roll() {
	l.addSegment(&segment{first: l.last + 1, index: &sparse{}})
	l.needsDirSync = true
}

// Sync implements partitions.Log.
func (l *Log) Sync() error {
	l.writing.Lock()
	defer l.unlock()
	if l.writable() == nil && l.voteChanged() {
		l.awake.enter(l)
	}
	return l.sync()
}

// voteChanged reports whether the term or the vote differs from the newest fsynced slot.
func (l *Log) voteChanged() bool {
	kept := l.slots.Synced().HardState
	return kept.Term != l.state.Term || kept.Vote != l.state.Vote
}

// sync makes the entries durable before it writes the hard state, so that the stored commit and
// durable indices are never ahead of them.
func (l *Log) sync() error {
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.writeDeferred(); err != nil {
		return err
	}
	if l.durable != l.last || l.needsDirSync {
		if err := l.syncSegments(); err != nil {
			return l.poisoned("fsync", err)
		}
	}
	s, journaled := l.slot(), l.needsJournal()
	var err error
	switch {
	case l.voteChanged():
		err = l.slots.WriteSynced(s)
	case !format.SameState(l.slots.Latest(), s):
		rests := l.resting()
		err = l.slots.WriteScratch(s)
		if rests { // a write that may be lost does not justify keeping the file open
			err = errors.Join(err, l.slots.Close())
		}
	}
	if err != nil {
		return l.poisoned("hard state write", err)
	}
	if journaled {
		l.journal.Synced(l.owner)
	}
	return nil
}

// slot returns the log's current state as a Slot.
func (l *Log) slot() Slot {
	return Slot{Replica: l.owner, HardState: l.state, Durable: l.durable, Phase: l.phase}
}

// syncSegments makes the entries and the names of their files durable. tidwall has fsynced each
// earlier segment when it rolled.
func (l *Log) syncSegments() error {
	if l.tail != nil { // a resting log has at most a name to fsync
		if err := l.syncTail(); err != nil {
			return err
		}
	}
	if err := l.writebacks.wait(); err != nil {
		return err
	}
	if l.needsDirSync {
		s := l.segments[len(l.segments)-1]
		info, err := os.Stat(l.path(s))
		if err != nil {
			return err
		}
		if info.Size() != s.size {
			return fmt.Errorf("segment %s has %d bytes, expected %d: the tidwall/wal library started a new segment "+
				"at an unexpected size",
				format.SegmentName(s.first), info.Size(), s.size)
		}
		for i := len(l.segments) - 1; i >= 0 && l.segments[i].first > l.durable; i-- {
			if err := fsys.KeepOwner(l.path(l.segments[i])); err != nil { // tidwall created it
				return err
			}
		}
		if err := l.sys.SyncDirectory(l.directory); err != nil {
			return err
		}
		l.needsDirSync = false
	}
	l.durable = l.last
	s := l.segments[len(l.segments)-1]
	s.clean = s.size
	return nil
}

func (l *Log) path(s *segment) string { return filepath.Join(l.directory, format.SegmentName(s.first)) }

// SaveCheckpoint implements partitions.Log.
func (l *Log) SaveCheckpoint(c *partitions.Checkpoint) error {
	l.writing.Lock()
	defer l.unlock()
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.syncThrough(c.Index); err != nil {
		return err
	}
	if c.Index > l.durable {
		panic(&partitions.InvariantError{
			Invariant: "a checkpoint must cover only durable entries", Got: c.Index, Want: l.durable})
	}
	l.checkpointed = c.Index
	l.storeTerms(c.Index) // first, so that no crash leaves a checkpoint without its terms
	if err := l.checkpoints.save(c); err != nil {
		return l.replaceFailed("checkpoint", err)
	}
	l.listAborted(c)
	return nil
}

// replaceFailed handles a failure to write a file and rename it into the log's directory. Before
// the rename the log is unchanged, so a full disk costs only that file. A later failure poisons the
// log.
func (l *Log) replaceFailed(what string, err error) error {
	if errors.Is(err, fsys.ErrNotReplaced) {
		return fmt.Errorf("%s failed for replica %d in %s: %w", what, l.owner, l.directory, err)
	}
	return l.poisoned(what, err)
}

// Size implements partitions.Log.
func (l *Log) Size() partitions.LogSize {
	size := l.compacted.size()
	size.Bytes += l.keys.size()
	l.mu.Lock()
	defer l.mu.Unlock()
	size.Bytes += HardStateBytes + l.checkpoints.bytes.Load()
	size.Segments += len(l.segments)
	size.Bytes += l.bytesFrom(0) + l.index.fileBytes.Load() + l.termsFile.bytes.Load()
	return size
}

// Close implements partitions.Log. Closing twice is no error.
func (l *Log) Close() error {
	l.writing.Lock()
	defer l.unlock()
	if l.closed {
		return nil
	}
	var err error
	if l.writable() == nil {
		err = l.sync()
		if s := l.slot(); err == nil && !format.SameState(l.slots.Synced(), s) {
			if err = l.slots.WriteSynced(s); err != nil {
				err = l.poisoned("close", err)
			}
		}
		if err == nil {
			err = l.prepareStart()
		}
	}
	l.index.flush()
	return errors.Join(err, l.closeFiles())
}

// Discard implements partitions.Log.
func (l *Log) Discard() error {
	l.writing.Lock()
	defer l.unlock()
	if l.closed {
		return nil
	}
	return l.closeFiles()
}

// closeFiles closes the log's files and releases it.
func (l *Log) closeFiles() (err error) {
	l.fileLock.Lock() // waits for the reads in progress
	l.closed = true
	l.fileLock.Unlock()
	l.compacted.close()
	l.dropDeferred() // if there are any, leaveJournal has them replayed
	if failed := l.writebacks.close(); failed != nil && (l.poison == nil || fsys.IsDiskFullWrite(l.poison)) {
		err = l.poisoned("writeback", failed)
	}
	if l.tail != nil {
		// Unless the tail is synced, tidwall fsyncs it, and leaks its descriptor if that fails.
		if closed := l.tail.Close(); closed != nil && l.poison == nil {
			err = l.poisoned("close", closed)
		}
	}
	if l.slots != nil {
		err = errors.Join(err, l.slots.Close())
	}
	l.awake.leave(l)
	l.leaveJournal()
	l.onRelease(l.poison, l.durable)
	return err
}

// CopiesPayloads implements partitions.Log: entries are encoded into the log's own memory.
func (l *Log) CopiesPayloads() bool { return true }
