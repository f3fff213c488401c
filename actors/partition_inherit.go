package actors

import (
	"fmt"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// inheritBytes is how much of the survivor's log is copied at once.
const inheritBytes = 4 << 20

// inherit opens the log of an heir, the replica that continues a recovered partition from the
// surviving one. It first creates or finishes that log. It runs on the pool, and the survivor's
// replica has ended before the heir's actor started.
func (p *replicaSpec) inherit(s *shared) (partitions.Log, error) {
	at, heir := p.address.partition, partitions.Placed{Replica: p.address.replica, Node: s.node}
	i := inheriting{disk: s.seams.Disk, partition: at, survivor: p.survivor, heir: heir, closeLog: s.closeCopied}
	i.salvage = &salvaging{hasStateMachine: p.newStateMachine != nil, report: func(lost []partitions.Hole) {
		s.log.Warn("the recovered replica has unreadable entries; their offsets become gaps",
			"partition", s.title(at), "replica", uint64(p.survivor), "entries", fmt.Sprint(lost))
	}}
	a, _ := s.newest.Load().Assignment(at)
	i.salvage.recoveries, i.salvage.newer = a.RecoveriesUpTo(heir.Replica)
	if err := i.run(); err != nil {
		return nil, err
	}
	return s.seams.Disk.Open(at, heir.Replica)
}

// Inherit creates or finishes the log of an heir, on a disk that no broker is using. The log is a
// copy of the survivor's, as partitions.Inheritance defines it, and batches follow the gap at its
// end. This is how the catalog is recovered, because it cannot commit its own recovery without a
// majority.
func Inherit(disk Disk, at id.Partition, survivor id.Replica, heir partitions.Placed, batches ...[]byte) error {
	i := inheriting{disk: disk, partition: at, survivor: survivor, heir: heir, batches: batches}
	i.closeLog = func(log partitions.Log) { _ = log.Close() } // everything that matters is already durable
	return i.run()
}

// InheritDamaged is Inherit for a damaged replica of the catalog. The heir gets the entries that
// partitions.Salvage keeps. The disk must have a Salvage method, as directory.Directory does.
func InheritDamaged(disk Disk, at id.Partition, survivor id.Replica, heir partitions.Placed, batches ...[]byte) error {
	i := inheriting{disk: disk, partition: at, survivor: survivor, heir: heir, batches: batches}
	i.closeLog = func(log partitions.Log) { _ = log.Close() }
	i.salvage = &salvaging{hasStateMachine: true, report: func([]partitions.Hole) {}}
	return i.run()
}

// inheriting builds an heir's log from a survivor's.
//
// After any interruption, the heir's log counts as unfinished until the last step is durable, and
// the next attempt resumes it. The survivor's files are doomed only once the heir leads.
type inheriting struct {
	disk      Disk
	partition id.Partition
	survivor  id.Replica
	heir      partitions.Placed
	batches   [][]byte             // to follow the gap
	closeLog  func(partitions.Log) // closes a log that was copied from or to
	salvage   *salvaging           // nil if the survivor must be intact
}

// salvaging lets an heir inherit from a survivor that is damaged, or that lacks earlier recoveries.
type salvaging struct {
	hasStateMachine   bool
	recoveries, newer int // see partitions.Inheritance.Follows
	report            func(lost []partitions.Hole)
}

// openSurvivor opens the survivor's log, and starts its inheritance.
func (i *inheriting) openSurvivor() (from partitions.Log, own *partitions.Inheritance, err error) {
	var lost []partitions.Hole
	salvages := i.salvage != nil
	if salvages {
		from, lost, err = i.disk.Salvage(i.partition, i.survivor)
	} else {
		from, err = i.disk.Open(i.partition, i.survivor)
	}
	if err != nil {
		return nil, nil, err
	}
	if salvages {
		own, err = partitions.Salvage(from, lost, i.salvage.hasStateMachine, i.heir)
	} else {
		own, err = partitions.Inherit(from.Recovered(), i.heir)
	}
	if err != nil {
		i.closeLog(from)
		return nil, nil, err
	}
	if i.salvage != nil {
		own.Follows(i.salvage.recoveries, i.salvage.newer)
	}
	if len(lost) > 0 {
		i.salvage.report(lost)
	}
	return from, own, nil
}

func (i *inheriting) run() error {
	if i.disk.Registered(i.heir.Replica) {
		log, err := i.disk.Open(i.partition, i.heir.Replica)
		if err != nil {
			return err
		}
		unfinished := partitions.Unfinished(log.Recovered(), i.survivor)
		if err := log.Close(); err != nil || !unfinished {
			return err
		}
	}
	if err := i.copyLog(); err != nil {
		return fmt.Errorf("replica %d cannot copy the log of replica %d: %w", i.heir.Replica, i.survivor, err)
	}
	return nil
}

// copyLog creates or resumes the heir's log, and finishes it.
func (i *inheriting) copyLog() error {
	from, own, err := i.openSurvivor()
	if err != nil {
		return survivorLost(err)
	}
	defer i.closeLog(from)
	own.Compacted(partitions.ManifestOf(from).Through)
	birth, state := own.Birth()
	if err := i.disk.Create(i.partition, i.heir.Replica, birth, state); err != nil {
		return err
	}
	if err := i.copyCompacted(from); err != nil {
		return err
	}
	to, err := i.disk.Open(i.partition, i.heir.Replica)
	if err != nil {
		return err
	}
	defer i.closeLog(to)
	return copyEntries(own, from, to, i.batches)
}

// closeCopied closes a log that was copied from or to. It ignores errors, because everything that
// matters is already durable.
func (s *shared) closeCopied(log partitions.Log) {
	defer s.RecoverPanic("close", func(error) {})
	_ = log.Close()
}

// survivorLost wraps an error of the survivor's log so that it is not mistaken for damage to the
// heir's.
func survivorLost(err error) error {
	return fmt.Errorf("%w: %v; the surviving replica's files are kept", partitions.ErrUnavailable, err)
}

func copyEntries(i *partitions.Inheritance, from, to partitions.Log, batches [][]byte) error {
	have := to.Recovered()
	first, last := i.Range()
	put := func(entries []partitions.Entry, state *partitions.HardState) error {
		w := partitions.Write{Entries: entries, HardState: have.HardState}
		if state != nil {
			w.HardState, w.Changed = *state, true
		}
		if err := to.Append([]partitions.Write{w}); err != nil {
			return err
		}
		return to.Sync()
	}
	for next := first; next <= last; {
		read, err := from.Entries(next, last+1, inheritBytes)
		if err != nil {
			return survivorLost(err)
		}
		own, err := i.Take(read)
		if err != nil {
			return survivorLost(err)
		}
		next = own[len(own)-1].Index + 1
		own = above(own, have.Last)
		if len(own) == 0 {
			continue // an earlier attempt has copied them
		}
		if err := put(own, nil); err != nil {
			return err
		}
	}
	if newest := i.Newest(); newest.Index > have.Newest.Index {
		if err := to.SaveCheckpoint(newest); err != nil {
			return err
		}
	}
	end, state, err := i.End(batches...)
	if err != nil {
		return err
	}
	if err := put(end, nil); err != nil {
		return err
	}
	return put(nil, &state)
}

// above returns the entries above an index.
func above(entries []partitions.Entry, index id.Index) []partitions.Entry {
	for len(entries) > 0 && entries[0].Index <= index {
		entries = entries[1:]
	}
	return entries
}

// copyCompacted gives the heir the survivor's compacted segments. The heir's log opens as damaged
// until the manifest is installed, so it can never serve without them, and opening it keeps the
// segments that an interrupted attempt has committed.
func (i *inheriting) copyCompacted(from partitions.Log) error {
	m := partitions.ManifestOf(from)
	if m.Through == 0 {
		return nil
	}
	to, err := i.disk.Open(i.partition, i.heir.Replica)
	if err != nil {
		return err
	}
	defer i.closeLog(to)
	store := to.Compacted()
	if store.Manifest().Through == m.Through {
		return nil
	}
	for _, s := range m.Segments {
		if scrub.CheckSegment(store, s, true) == nil {
			continue
		}
		if err := copySegment(from.Compacted(), store, s); err != nil {
			return fmt.Errorf("cannot copy %s: %w", s.Name(), err)
		}
	}
	return store.Install(store.Manifest(), m)
}

func copySegment(from, to compaction.Files, s compaction.Segment) error {
	if err := scrub.CheckSegment(from, s, true); err != nil {
		return survivorLost(err)
	}
	file, err := to.Create()
	if err != nil {
		return err
	}
	defer file.Discard()
	buf := make([]byte, min(s.Size, maxChunkBytes))
	for position := int64(0); position < s.Size; position += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), s.Size-position)]
		if err := readChunk(from, s, buf, position); err != nil {
			return survivorLost(err)
		}
		if err := file.Append(buf); err != nil {
			return err
		}
	}
	return commitVerified(file, s)
}
