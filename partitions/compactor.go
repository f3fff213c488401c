package partitions

import (
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// compactor keeps a replica's compacted segments up to date with the applied compaction point. Every
// replica has one; compaction_leader.go has what only the leader does.
//
// Invariants:
//   - The log begins at or before the compacted end or the log start, whichever is higher. So a
//     replica has every original entry or a whole set of segments for an offset, never a mixture.
//   - A job and a trim never run at the same time, because the job reads the front of the log.
type compactor struct {
	store CompactedStore // nil if the log cannot have compacted segments
	// manifest is the store's, as of the last ManifestChanged. It is never nil.
	manifest *compaction.Manifest
	job      *CompactionJob // the one that is running
	// snapshot waits until the compacted end reaches its RequiredEnd.
	snapshot *heldSnapshot

	leader compactionLeader // zero unless the replica is a ready leader
}

type heldSnapshot struct {
	from    id.Node
	message Message
	end     id.Offset
}

// Pull asks the replica's owner to adopt the compacted segments of the replica on Node, which reach
// at least End, and then to call Replica.ManifestChanged. It is repeated until that has happened.
type Pull struct {
	Node id.Node
	End  id.Offset
}

// CompactionStatus describes the compaction of one replica. It is zero unless Replica.Compacts.
type CompactionStatus struct {
	// CompactionPoint is the newest that the replica has applied. Its Purged is that of the
	// replica's manifest if that is higher.
	CompactionPoint
	// End is the replica's compacted end.
	End id.Offset
	// Records, Bytes and Segments describe the compacted segments.
	Records, Bytes int64
	Segments       int
	// LogBytes is the size of the log's segments, without the replica's other files.
	LogBytes int64

	// The replica's owner fills in the rest.

	// Running is set while a pass runs or waits for its turn, and Percent is its progress.
	Running bool
	Percent int
	// LastPass is when the last pass ended and LastMillis how long it took. Both are 0 if there was
	// none since the replica opened.
	LastPass   id.Timestamp
	LastMillis int64
	// Waiting says why the last job did not complete. It is empty once a job has completed.
	Waiting string
}

func compactionStatus(point CompactionPoint, m *compaction.Manifest) CompactionStatus {
	point.Purged = max(point.Purged, m.Purged)
	return CompactionStatus{
		CompactionPoint: point, End: m.Through, Records: m.Records(), Bytes: m.Bytes(), Segments: len(m.Segments),
	}
}

func (r *Replica) compactionStatus() CompactionStatus {
	s := compactionStatus(r.applied.compaction.CompactionPoint, r.compactor.manifest)
	if r.compactor.store != nil && r.Compacts() {
		s.LogBytes = r.compactor.store.LogBytes()
	}
	return s
}

// outdated reports whether the segments are behind the applied compaction point.
func (r *Replica) outdated() bool {
	point, m := &r.applied.compaction, r.compactor.manifest
	return point.Through > m.Through || point.Purged > m.Purged
}

// NeedsPass reports whether StartPass has work to do.
func (r *Replica) NeedsPass() bool {
	if r.compactor.store == nil || r.failure != nil || !r.outdated() {
		return false
	}
	// After a snapshot, the log may begin above the log start until later entries are applied.
	return r.trimming.base == nil || r.trimming.base.NextOffset <= r.firstDirty()
}

// firstDirty returns the first offset that a pass reads from the log.
func (r *Replica) firstDirty() id.Offset {
	return max(r.compactor.manifest.Through, r.compactor.manifest.Start, r.applied.logStart)
}

// StartPass returns a job that compacts to the applied point. It returns nil if none is needed, or
// while a trim or another job is running.
func (r *Replica) StartPass() *CompactionJob {
	c, point := &r.compactor, &r.applied.compaction
	if !r.NeedsPass() || c.job != nil || r.trimming.pending {
		return nil
	}
	c.job = &CompactionJob{
		store: c.store,
		source: &logSource{
			log: r.options.Log, from: r.firstDirty(), first: r.log.first, last: r.applied.index, aborted: r.aborted,
		},
		options: compaction.Options{
			Partition: r.options.Partition, From: c.manifest, Files: c.store, Limits: r.limits.Compaction,
			Start: r.applied.logStart, Through: point.Through, Purged: point.Purged,
		},
	}
	return c.job
}

// StartDrop returns a job that removes the compacted segments below the log start. It returns nil if
// there are none, or while a trim or another job is running.
func (r *Replica) StartDrop() *CompactionJob {
	c, m := &r.compactor, r.compactor.manifest
	if len(m.Segments) == 0 || m.Segments[0].Next > r.checkpoint.start || c.job != nil || r.trimming.pending || r.failure != nil {
		return nil
	}
	c.job = &CompactionJob{store: c.store, options: compaction.Options{From: m, Start: r.checkpoint.start}}
	return c.job
}

// CompactionEnded reports that the running job is closed, whether or not it has completed.
func (r *Replica) CompactionEnded() {
	r.compactor.job = nil
	r.ManifestChanged()
}

// CountCompaction adds the work of the owner's jobs to the replica's Counts.
func (r *Replica) CountCompaction(io compaction.Stats, passes int64) {
	r.counts.CompactionPasses += passes
	r.counts.CompactionBytesRead += io.Read
	r.counts.CompactionBytesWritten += io.Written
}

// ManifestChanged makes the replica use the store's current manifest. The owner may install one
// while no job is running.
func (r *Replica) ManifestChanged() {
	c := &r.compactor
	if c.store == nil || r.failure != nil {
		return
	}
	if m := c.store.Manifest(); m != c.manifest {
		c.manifest, c.leader.next = m, planTrigger{}
	}
	if s := c.snapshot; s != nil && s.end <= c.manifest.Through {
		c.snapshot = nil
		r.Step(s.from, s.message)
	}
	r.considerTrim()
}

// holdsSnapshot reports whether m is a snapshot that relies on compacted segments that this replica
// lacks. Raft must not see it yet: it would report the replica as holding records that it does not
// have. The leader repeats the snapshot every SnapshotTicks until it is installed.
func (r *Replica) holdsSnapshot(from id.Node, m Message) bool {
	if m.Kind() != KindSnapshot {
		return false
	}
	c, err := ParseCheckpoint(m.raft.GetSnapshot().GetData())
	switch {
	case err != nil || c.RequiredEnd <= r.compactor.manifest.Through:
		return false
	case m.Term() < r.term:
		return true // raft would ignore it
	}
	if term, err := r.log.term(c.Index); c.Index <= r.applied.index || err == nil && term == c.Term {
		return false // the log has that entry, so raft keeps the log
	}
	r.compactor.snapshot = &heldSnapshot{from: from, message: m, end: c.RequiredEnd}
	r.outbox.Pull = &Pull{Node: from, End: c.RequiredEnd}
	return true
}

// snapshotInstalled cancels a job that reads the log that was replaced.
func (c *compactor) snapshotInstalled() {
	if c.snapshot = nil; c.job != nil && c.job.Pass() {
		c.job.obsolete = true
	}
}
