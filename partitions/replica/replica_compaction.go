package replica

import (
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// This file has the Replica's API for compaction. The logic is in compactor.

// NeedsPass reports whether StartPass has work to do.
func (r *Replica) NeedsPass() bool { return r.compactor.needsPass() }

// StartPass returns a job that compacts to the applied point. It returns nil if none is needed, or
// while a trim or another job is running.
func (r *Replica) StartPass() *CompactionJob { return r.compactor.startPass(r.aborted) }

// ManifestChanged makes the replica use the store's current manifest. The owner may install one
// while no job is running.
func (r *Replica) ManifestChanged() { r.compactor.manifestChanged() }

// CompactionEnded reports that the running job is closed, whether or not it has completed.
func (r *Replica) CompactionEnded() { r.compactor.jobEnded() }

// StartDrop returns a job that removes the compacted segments below the log start. It returns nil if
// there are none, or while a trim or another job is running.
func (r *Replica) StartDrop() *CompactionJob { return r.compactor.startDrop(r.checkpoint.start) }

// CountCompaction adds the work of the owner's jobs to the replica's Counts.
func (r *Replica) CountCompaction(io compaction.Stats, passes int64) {
	r.counts.CompactionPasses += passes
	r.counts.CompactionBytesRead += io.Read
	r.counts.CompactionBytesWritten += io.Written
}

// Compacts reports whether the replica needs calls of TickCompaction while it leads.
func (r *Replica) Compacts() bool { return r.compactor.active() }

// Compact asks the leader to compact all records below the stable offset that min.compaction.lag.ms
// allows, whatever the dirty ratio. The response comes through an Outbox when the point is applied.
func (r *Replica) Compact(q partitions.Request) { r.compactor.request(q) }

// HoldCompaction keeps a leader from choosing a new point for the next 10 seconds, so that the
// segments stay as they are while a peer copies them.
func (r *Replica) HoldCompaction() { r.compactor.hold() }

// HoldCompactionToCompare is HoldCompaction within Limits.ComparisonHoldSeconds.
func (r *Replica) HoldCompactionToCompare() { r.compactor.holdToCompare() }

// TickCompaction does a leader's part of compaction. Call it every second or so, and after Compact.
// agreed is as for Retain: without it, no decision that protects records by their age is made.
func (r *Replica) TickCompaction(now partitions.Moment, agreed bool) {
	r.checkTime(now, agreed)
	r.compactor.tick(now, agreed && !r.Misdated(now))
}

// Polled takes the compacted end of a replica in Outbox.Polls, or 0 if it did not respond.
func (r *Replica) Polled(replica id.Replica, end id.Offset) { r.compactor.polled(replica, end) }

// Planned takes a plan and proposes its point. err is that of Run or of the confirmation.
func (r *Replica) Planned(p *CompactionPlan, err error, now partitions.Moment) {
	r.compactor.planned(p, err, now)
}
