package replica

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// Compactor keeps a replica's compacted segments up to date with the applied compaction point. Every
// replica has one; compaction_leader.go has what only the leader does.
//
// Invariants:
//   - The log begins at or before the compacted end or the log start, whichever is higher. So a
//     replica has every original entry or a whole set of segments for an offset, never a mixture.
//   - A job and a trim never run at the same time, because the job reads the front of the log.
type Compactor struct {
	*replicaState
	host     compactionHost
	trimmer  *trimmer
	retainer *retainer
	peers    *peers                    // read only
	aborted  *partitions.AbortedRanges // read only

	store partitions.CompactedStore // nil if the log cannot have compacted segments
	// manifest is the store's, as of the last ManifestChanged. It is never nil.
	manifest *compaction.Manifest
	job      *CompactionJob // the one that is running
	// snapshot waits until the compacted end reaches its RequiredEnd.
	snapshot *heldSnapshot

	leader compactionLeader // zero unless the replica is a ready leader
}

// compactionHost is what a Compactor needs its replica to do.
type compactionHost interface {
	serving() error
	Believe(now partitions.Moment) partitions.Moment
	entryTime(now partitions.Moment) id.Timestamp
	checkTime(now partitions.Moment, agreed bool)
	Misdated(now partitions.Moment) bool
	redatedSince(p redatePoint) bool
	proposeEntry(t partitions.EntryType, at id.Timestamp, payload []byte) (id.Index, error)
	drain()
	transferLeadership(voters []id.Replica)
	Step(from id.Node, m Message)
}

// Compaction returns the replica's part of compaction.
func (r *Replica) Compaction() *Compactor { return &r.compactor }

// Count adds the work of the owner's jobs to the replica's Counts.
func (c *Compactor) Count(io compaction.Stats, passes int64) {
	c.counts.CompactionPasses += passes
	c.counts.CompactionBytesRead += io.Read
	c.counts.CompactionBytesWritten += io.Written
}

type heldSnapshot struct {
	from    id.Node
	message Message
	end     id.Offset
}

// Pull asks the replica's owner to copy the compacted segments of the replica on Node, which reach
// at least End, and then to call Compactor.ManifestChanged. It is repeated until that has happened.
type Pull struct {
	Node id.Node
	End  id.Offset
}

func compactionStatus(point partitions.CompactionPoint, m *compaction.Manifest) partitions.CompactionStatus {
	point.Purged = max(point.Purged, m.Purged)
	return partitions.CompactionStatus{
		CompactionPoint: point, End: m.Through, Records: m.Records(), Bytes: m.Bytes(), Segments: len(m.Segments),
	}
}

func (c *Compactor) status() partitions.CompactionStatus {
	s := compactionStatus(c.applied.compaction.CompactionPoint, c.manifest)
	if c.store != nil && c.Active() {
		s.LogBytes = c.store.LogBytes()
	}
	return s
}

// outdated reports whether the segments are behind the applied compaction point.
func (c *Compactor) outdated() bool {
	point, m := &c.applied.compaction, c.manifest
	return point.Through > m.Through || point.Purged > m.Purged
}

// NeedsPass reports whether StartPass has work to do.
func (c *Compactor) NeedsPass() bool {
	if c.store == nil || c.failure != nil || !c.outdated() {
		return false
	}
	// After a snapshot, the log may begin above the log start until later entries are applied.
	return c.trimmer.base == nil || c.trimmer.base.NextOffset <= c.firstDirty()
}

// firstDirty returns the first offset that a pass reads from the log.
func (c *Compactor) firstDirty() id.Offset {
	return max(c.manifest.Through, c.manifest.Start, c.applied.logStart)
}

// StartPass returns a job that compacts to the applied point. It returns nil if none is needed, or
// while a trim or another job is running.
func (c *Compactor) StartPass() *CompactionJob {
	point := &c.applied.compaction
	if !c.NeedsPass() || c.job != nil || c.trimmer.pending {
		return nil
	}
	c.job = &CompactionJob{
		store: c.store,
		source: &logSource{
			log: c.options.Log, from: c.firstDirty(), first: c.log.first, last: c.applied.index, aborted: *c.aborted,
		},
		options: compaction.Options{
			Partition: c.options.Partition, From: c.manifest, Files: c.store, Limits: c.limits.Compaction,
			Start: c.applied.logStart, Through: point.Through, Purged: point.Purged,
		},
	}
	return c.job
}

// StartDrop returns a job that removes the compacted segments below the log start of the last
// checkpoint. It returns nil if there are none, or while a trim or another job is running.
func (c *Compactor) StartDrop() *CompactionJob {
	m, start := c.manifest, c.trimmer.checkpoint.start
	if len(m.Segments) == 0 || m.Segments[0].Next > start || c.job != nil || c.trimmer.pending || c.failure != nil {
		return nil
	}
	c.job = &CompactionJob{store: c.store, options: compaction.Options{From: m, Start: start}}
	return c.job
}

// JobEnded reports that the running job is closed, whether or not it has completed.
func (c *Compactor) JobEnded() {
	c.job = nil
	c.ManifestChanged()
}

// ManifestChanged makes the replica use the store's current manifest, and releases a held snapshot
// that it satisfies. The owner may install one while no job is running.
func (c *Compactor) ManifestChanged() {
	if c.store == nil || c.failure != nil {
		return
	}
	if m := c.store.Manifest(); m != c.manifest {
		c.manifest, c.leader.next = m, planTrigger{}
	}
	if s := c.snapshot; s != nil && s.end <= c.manifest.Through {
		c.snapshot = nil
		c.host.Step(s.from, s.message)
	}
	c.trimmer.considerTrim()
}

// holdsSnapshot reports whether m is a snapshot that relies on compacted segments that this replica
// lacks. Raft must not see it yet: it would report the replica as holding records that it does not
// have. The leader repeats the snapshot every SnapshotTicks until it is installed.
func (c *Compactor) holdsSnapshot(from id.Node, m Message) bool {
	if m.Kind() != KindSnapshot {
		return false
	}
	base, err := partitions.ParseCheckpoint(m.raft.GetSnapshot().GetData())
	switch {
	case err != nil || base.RequiredEnd <= c.manifest.Through:
		return false
	case m.Term() < c.term:
		return true // raft would ignore it
	}
	if term, err := c.log.term(base.Index); base.Index <= c.applied.index || err == nil && term == base.Term {
		return false // the log has that entry, so raft keeps the log
	}
	c.snapshot = &heldSnapshot{from: from, message: m, end: base.RequiredEnd}
	c.outbox.Pull = &Pull{Node: from, End: base.RequiredEnd}
	return true
}

// snapshotInstalled cancels a job that reads the log that was replaced.
func (c *Compactor) snapshotInstalled() {
	c.snapshot = nil
	if c.job != nil && c.job.Pass() {
		c.job.obsolete = true
	}
}

// compact applies an EntryCompaction.
func (a *applied) compact(e partitions.Entry) error {
	p, err := partitions.ParseCompactionPoint(e.Payload)
	if err == nil && p.Through > a.next {
		err = fmt.Errorf("the compaction point %d is above the log's next offset %d", p.Through, a.next)
	}
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, partitions.ErrDamaged)
	}
	a.compaction.Advance(p, a.clock)
	return nil
}
