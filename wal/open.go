package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/hardstate"
	"troupe/wal/internal/journal"
)

// opening is the state of opening a replica's log, which takes these steps:
//  1. Remove unfinished files.
//  2. Read the hard state, finish any snapshot installation that it records, and read the newest
//     checkpoint. They give the known durable and commit indices.
//  3. Survey the last segments for a torn write or damage.
//  4. If there is damage, open the log read-only and change nothing.
//  5. Otherwise truncate the torn write and make the accepted entries durable. The log rests until
//     the first write opens its files.
type opening struct {
	sys          fsys.System
	directory    string
	owner        id.Replica
	segmentBytes int
	spare        *fsys.Spare // nil: none
	awake        *awakeLogs
	level        *featureLevel
	indexCache   *indexCache
	memory       *openMemory      // nil: no limit
	journal      *journal.Journal // nil: none
	pacer        *device.Pacer    // nil: none
	// hasFailure is set if this process has recorded a failure for the log. failure.Durable is
	// raised to what the survey finds, so that it is remembered if this open fails too.
	hasFailure bool
	// namesDurable is set if no earlier process can have left unsynced names in the directory.
	namesDurable bool
	failure      Failure
	firstOpen    bool // this process has not opened the log before

	names        []string
	firsts       []id.Index // of all segments but the leftovers
	sizes        []int64    // of the leading segments that checkClosed has checked
	leftovers    []id.Index // of segments that the base has replaced; still on disk
	slot         Slot
	durablePlace int // the position at which slot is certainly durable; -1: none
	checkpoints  *checkpoints
	newest       *partitions.Checkpoint
	base         *partitions.Checkpoint
	lo           int            // the first segment surveyed, in firsts
	segments     []SegmentBytes // those surveyed
	derived      derivedFiles
	verdict      Verdict
	recovered    partitions.Recovered

	manifest    *compaction.Manifest
	requiredEnd id.Offset // the compacted end that the log relies on
	// compacted is the damage to the manifest or to the names and sizes of its segments, or nil.
	compacted *partitions.Damage
}

// open opens the log. The error unwraps to partitions.ErrDamaged if not even a read-only log can be
// opened, or to partitions.ErrNewer. Other errors are the operating system's.
func (o *opening) open() (*Log, error) {
	var err error
	if o.names, err = fsys.RemoveUnfinished(o.directory); err != nil {
		return nil, err
	}
	damage, err := o.readState()
	if err != nil {
		return nil, err
	}
	o.readDerived()
	defer o.reserveSurvey()()
	if err := o.survey(); err != nil {
		return nil, err
	}
	o.failure.Durable = max(o.failure.Durable, o.verdict.Durable)
	if o.compacted, err = o.readManifest(); err != nil {
		return nil, err
	}
	o.completeBase()
	terms := termFinder{opening: o}
	if err := terms.find(); err != nil {
		return nil, err
	}
	missing, err := o.discontinuity(terms.found)
	if err != nil {
		return nil, err
	}
	rebuild, aborted, err := o.checkAborted()
	if err != nil {
		return nil, err
	}
	damage = worst(journal.Loss(o.names), damage, o.verdict.Damage, missing, terms.damage, o.compacted, aborted)
	o.recover(damage, terms.found)
	if damage != nil {
		return o.log(), nil
	}
	if rebuild {
		o.recovered.Newest = o.base
	}
	return o.writable()
}

// worst picks the first damage that cannot be repaired in place, else the first.
func worst(found ...*partitions.Damage) (w *partitions.Damage) {
	for _, d := range found {
		if d != nil && (w == nil || d.Kind > w.Kind) {
			w = d
		}
	}
	return w
}

// readState reads the hard state and the checkpoints. If it returns a Damage, the log can still be
// opened read-only.
func (o *opening) readState() (*partitions.Damage, error) {
	var damage *partitions.Damage
	buffer := hardstate.Buffers.Get().(*hardstate.Buffer)
	defer hardstate.Buffers.Put(buffer)
	b, err := buffer.Read(o.directory)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	o.slot, o.durablePlace, err = format.ReadSlots(b)
	if errors.Is(err, partitions.ErrNewer) {
		return nil, fmt.Errorf("%s: %w", format.HardStateName, err)
	}
	if err == nil && o.slot.Replica != o.owner {
		err = fmt.Errorf("it belongs to replica %d: %w", o.slot.Replica, partitions.ErrDamaged)
	}
	if err != nil {
		o.slot, o.durablePlace = Slot{Replica: o.owner}, -1
		damage = &partitions.Damage{
			Kind: partitions.DamageAmnesia, File: format.HardStateName,
			Reason: fmt.Sprintf("cannot read the hardstate file, so the replica's last vote is unknown: %v", err),
		}
	}
	if o.slot.Phase == PhaseInstalling {
		if err := o.finishInstall(); err != nil {
			return nil, err
		}
	}
	o.checkpoints = openCheckpoints(o.sys, o.directory, o.owner, o.names)
	o.checkpoints.spare = o.spare
	o.firsts = format.SegmentNames(o.names)
	if n := format.FrontSegments(o.firsts, o.checkpoints.dropped()); n > 0 {
		o.leftovers, o.firsts = o.firsts[:n], o.firsts[n:]
	}
	var first id.Index
	if len(o.firsts) > 0 {
		first = o.firsts[0]
	}
	if o.newest, o.base, err = o.checkpoints.load(first); err != nil {
		return nil, err
	}
	if o.slot.Phase == PhaseEmpty {
		return damage, o.checkEmpty()
	}
	if o.newest == nil || len(o.firsts) == 0 {
		return nil, fmt.Errorf("%s has %d segments and no valid checkpoint: %w",
			o.directory, len(o.firsts), partitions.ErrDamaged)
	}
	return damage, nil
}

// checkEmpty returns an error unless a log in PhaseEmpty really is empty. Any content means that
// its hard state is stale.
func (o *opening) checkEmpty() error {
	if len(o.firsts) != 1 || o.firsts[0] != 1 || len(o.checkpoints.indices)+len(o.checkpoints.bases) > 0 {
		return fmt.Errorf("%s must be empty until its first snapshot arrives, but has segments %v and checkpoints %v: %w",
			o.directory, o.firsts, slices.Concat(o.checkpoints.indices, o.checkpoints.bases), partitions.ErrDamaged)
	}
	info, err := os.Stat(filepath.Join(o.directory, format.SegmentName(1)))
	if err == nil && info.Size() > 0 {
		err = fmt.Errorf("%s is waiting for its first snapshot, but has entries: %w",
			o.directory, partitions.ErrDamaged)
	}
	return err
}

// survey reads the last two segments, and then earlier ones until they reach back to the durable
// index and contain an accepted entry. termFinder needs that entry's term to find the terms before
// it. Still earlier segments were fsynced when they were rolled, and reads detect any damage in
// them. It stops sooner if all earlier segments are settled: see open_closed.go.
func (o *opening) survey() error {
	index, _ := checkpointPosition(o.newest)
	known := Known{
		Durable:  max(o.slot.Durable, index),
		Commit:   max(o.slot.HardState.Commit, index),
		Poisoned: o.failure.Poisoned,
	}
	if o.failure.Poisoned {
		known.Durable = max(known.Durable, o.failure.Durable)
	}
	for o.lo = len(o.firsts); ; {
		o.lo--
		s, err := fsys.ReadSegment(o.directory, o.firsts[o.lo])
		if err != nil {
			return err
		}
		o.segments = append([]SegmentBytes{s}, o.segments...)
		settled := o.settledBefore(o.lo)
		if len(o.segments) < 2 && o.lo > 0 && !settled {
			continue
		}
		if o.verdict, err = format.Survey(o.owner, o.segments, known); err != nil {
			return err
		}
		if o.lo == 0 || settled && o.verdict.Damage == nil ||
			len(o.segments) >= 2 && s.First <= o.verdict.Durable+1 && len(o.verdict.Terms) > 0 {
			return nil
		}
	}
}

// discontinuity checks file names and sizes for entries that are missing before the surveyed
// segments.
func (o *opening) discontinuity(terms termStarts) (*partitions.Damage, error) {
	index, _ := checkpointPosition(o.newest)
	if want := index + 1; o.firsts[0] > want {
		return &partitions.Damage{
			Kind: partitions.DamageAmnesia, File: format.SegmentName(o.firsts[0]), Index: want,
			Reason: fmt.Sprintf("entries are missing: the log starts at entry %d, but the newest valid checkpoint is "+
				"at entry %d",
				o.firsts[0], want-1),
		}, nil
	}
	begins, dropped := o.checkpoints.baseIndex(), o.checkpoints.dropped()
	if begins != 0 && o.firsts[0] > begins+1 || dropped != 0 && o.firsts[0] != dropped+1 {
		return &partitions.Damage{
			Kind: partitions.DamageHole, File: format.SegmentName(o.firsts[0]), Index: begins + 1,
			Reason: fmt.Sprintf("entries are missing: the log starts at entry %d, but was only trimmed up to entry %d",
				o.firsts[0], begins),
		}, nil
	}
	if damage, err := o.headless(); damage != nil || err != nil {
		return damage, err
	}
	return o.checkClosed(terms)
}

// headless returns a Damage if records are missing before the first segment: the preceding entry
// has no checkpoint, and the first batch is above the log start, the compacted end and the tier end.
func (o *opening) headless() (*partitions.Damage, error) {
	first := o.firsts[0]
	if o.newest == nil || o.checkpoints.listed(first-1) {
		return nil, nil
	}
	if end := o.manifest.Through; end > 0 && (o.newest.NextOffset <= end || o.requiredEnd > 0 && o.requiredEnd <= end) {
		return nil, nil
	}
	if end := o.newest.Tier.End; end > 0 && o.newest.NextOffset <= end {
		return nil, nil
	}
	for _, segment := range o.firsts {
		s, err := fsys.ReadSegment(o.directory, segment)
		if err != nil {
			return nil, err
		}
		x, err := scan(o.owner, s, 0)
		if err != nil {
			return nil, fmt.Errorf("segment %s: %w", format.SegmentName(segment), err)
		}
		if len(x.points) > 0 && x.points[0].base <= max(o.newest.LogStart, o.manifest.Through, o.newest.Tier.End) {
			return nil, nil
		}
		if len(x.points) > 0 || o.newest.Tier.IsZero() { // a tiered log may start with a segment without batches
			break
		}
	}
	return &partitions.Damage{
		Kind: partitions.DamageHole, File: format.SegmentName(first), Index: first - 1,
		Reason: fmt.Sprintf("the log starts at entry %d without a base checkpoint, and earlier records are missing",
			first),
	}, nil
}

// recover fills in o.recovered. It clamps the commit index to the last entry. If the log or a
// checkpoint has a higher term than the hard state, it adopts that term, without a vote.
func (o *opening) recover(damage *partitions.Damage, terms []partitions.TermStart) {
	v, state := o.verdict, o.slot.HardState
	index, term := checkpointPosition(o.newest)
	if n := len(terms); n > 0 {
		term = max(term, terms[n-1].Term)
	}
	if term > state.Term {
		state.Term, state.Vote = term, 0
	}
	state.Commit = min(v.Last, max(state.Commit, index))
	o.recovered = partitions.Recovered{
		HardState: state, Replica: o.owner, Base: o.base, Newest: o.newest,
		First: o.firsts[0], Last: v.Last, Terms: terms,
		Durable: v.Durable, Torn: v.Torn, Damage: damage,
	}
	if damage != nil {
		o.recovered.Torn = 0 // a damaged log is not truncated
	}
}

// log builds a Log from what was found, without the means to write.
func (o *opening) log() *Log {
	l := &Log{
		sys: o.sys, directory: o.directory, owner: o.owner, segmentBytes: o.segmentBytes, awake: o.awake, memory: o.memory,
		recovered: o.recovered, checkpoints: o.checkpoints, state: o.recovered.HardState,
		phase: o.slot.Phase, level: o.level, journal: o.journal, pacer: o.pacer, openedIn: o.journal.Generation(),
		last: o.verdict.Last, durable: o.verdict.Last,
	}
	l.begin, l.commit, l.requiredEnd = o.firsts[0], l.state.Commit, o.requiredEnd
	l.compacted.open(l, o.manifest, o.compacted)
	l.keys.open(l, o.names)
	if begins := o.checkpoints.baseIndex(); begins != 0 && begins < l.begin {
		l.begin = begins + 1
	}
	l.terms = KnownTerms{Found: o.recovered.Terms, Last: o.recovered.Last}
	if o.base != nil {
		l.front, l.terms.Base = o.base.NextOffset, o.base.Term
	}
	l.listAborted(o.recovered.Newest)
	l.checkpointed, _ = checkpointPosition(o.newest)
	l.termsFile.starts, l.termsFile.stored = slices.Clone(o.recovered.Terms), o.derived.terms.last()
	l.termsFile.bytes.Store(o.derived.termsBytes)
	l.index.log, l.index.cache = l, o.indexCache
	for i, first := range o.firsts[:o.lo+o.verdict.Segment+1] {
		s := &segment{first: first}
		if i < len(o.sizes) {
			s.size = o.sizes[i]
		} else if info, err := os.Stat(l.path(s)); err == nil {
			s.size = info.Size() // a missing file keeps size 0, and reading it reports damage
		}
		l.addSegment(s)
	}
	l.segments[len(l.segments)-1].size = int64(o.verdict.At)
	return l
}

// writable repairs the log and returns it ready for appends.
func (o *opening) writable() (*Log, error) {
	clean := !o.hasFailure && o.verdict.Torn == 0 && o.verdict.Segment == len(o.segments)-1 &&
		o.slot.Durable == o.verdict.Last && o.slot.HardState == o.recovered.HardState
	var err error
	switch {
	case !clean:
		err = o.repairTail()
	case o.durablePlace < 0: // as a killed process leaves it
		err = o.rewriteSlots(o.slot)
	case !o.namesDurable:
		// The log looks clean, but a process may have renamed a file and been killed before it
		// fsynced the directory. A power loss would then undo the rename, and lose everything
		// written to the file since.
		err = o.sys.SyncDirectory(o.directory)
	}
	if err != nil {
		if o.spare.Note(err) {
			o.spare.MakeRoom(fsys.RewriteBytes, fsys.SpareBytes) // for the next attempt
		}
		return nil, fmt.Errorf("cannot repair %s: %w", o.directory, err)
	}
	if err := o.finishDrop(); err != nil {
		return nil, fmt.Errorf("cannot finish trimming %s: %w", o.directory, err)
	}
	if err := o.dropSnapshots(); err != nil {
		return nil, fmt.Errorf("cannot remove a leftover snapshot in %s: %w", o.directory, err)
	}
	if err := o.removeUnlisted(); err != nil {
		return nil, fmt.Errorf("cannot remove a leftover compacted segment in %s: %w", o.directory, err)
	}
	l := o.log()
	end := l.segments[len(l.segments)-1]
	end.clean = end.size
	l.index.load(o.derived.records, o.derived.indexBytes)
	if err := o.indexSurveyed(l); err != nil {
		return nil, err
	}
	l.slots = hardstate.Of(o.sys, o.directory, o.slot, max(o.durablePlace, 0))
	return l, nil
}

// finishDrop removes the leftovers of an interrupted DropFront. The base's name is durable by now,
// through the directory fsync in writable or the syncfs at startup.
func (o *opening) finishDrop() error {
	if len(o.leftovers) == 0 {
		return nil
	}
	if err := dropSegments(o.sys, o.directory, o.leftovers); err != nil {
		return err
	}
	return o.checkpoints.prune()
}

// repairTail truncates a torn write and makes the accepted entries durable. After a crash at any
// step, the directory opens to the same log.
func (o *opening) repairTail() error {
	v := o.verdict
	if err := fsys.RemoveSegments(o.sys, o.directory, o.firsts[o.lo+v.Segment+1:]); err != nil {
		return err
	}
	end := o.segments[v.Segment]
	path := filepath.Join(o.directory, format.SegmentName(end.First))
	if o.failure.Poisoned {
		// The old file may have pages that are marked clean but are not on disk. A new file has
		// none.
		if err := fsys.ReplaceFile(o.sys, path, end.Bytes[:v.At]); err != nil {
			return err
		}
	} else if v.At < len(end.Bytes) {
		if err := fsys.TruncateFile(o.sys, path, int64(v.At)); err != nil {
			return err
		}
	}
	if err := o.rewrite(); err != nil {
		return err
	}
	state := o.slot
	state.HardState, state.Durable = o.recovered.HardState, v.Last
	return o.renewSlots(state)
}

// renewSlots writes the hard state to a new file and fsyncs the directory, which may have new
// segments. A log must be readable on a full disk, so it then falls back to the existing file,
// unless the log was poisoned.
func (o *opening) renewSlots(next Slot) error {
	next.Sequence = o.slot.Sequence + 1
	err := hardstate.Create(o.sys, o.directory, next)
	if err == nil || o.failure.Poisoned || !errors.Is(err, partitions.ErrDiskFull) {
		o.slot, o.durablePlace = next, 0
		return err
	}
	return o.rewriteSlots(next)
}

// rewriteSlots writes the hard state into the existing file and fsyncs the directory. The slot that
// was read may exist only in the page cache, even marked clean if an fsync failed in an earlier
// process. So it is first made durable in the scratch slot. After that, it is safe to tear the
// write to another slot, and then the next write to the scratch slot.
func (o *opening) rewriteSlots(next Slot) error {
	buffer := hardstate.Buffers.Get().(*hardstate.Buffer)
	defer hardstate.Buffers.Put(buffer)
	b, err := buffer.Read(o.directory)
	if err != nil {
		return err
	}
	f := hardstate.Of(o.sys, o.directory, o.slot, format.NewestPlace(b))
	o.durablePlace, err = f.Rewrite(next)
	o.slot = f.Latest()
	return errors.Join(err, f.Close(), o.sys.SyncDirectory(o.directory))
}

// rewrite makes the entries above the durable index durable, by writing the same bytes again and
// fsyncing them. An fsync alone might do nothing, because a failed fsync in an earlier process may
// have left their pages marked clean.
func (o *opening) rewrite() error {
	v := o.verdict
	if v.Last == v.Durable {
		return nil
	}
	for i, s := range o.segments[:v.Segment+1] {
		if i == v.Segment {
			s.Bytes = s.Bytes[:v.At]
		}
		from, err := bytesBeforeEntry(o.owner, s, min(v.Durable, v.Last)+1)
		if err != nil {
			continue // the segment ends at or below the durable index
		}
		if err := fsys.RewriteFile(o.sys, filepath.Join(o.directory, format.SegmentName(s.First)), s.Bytes, len(from)); err != nil {
			return err
		}
	}
	return nil
}
