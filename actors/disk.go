package actors

import (
	"time"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/id"
)

// Disk is a broker's data directory. Package wal documents the methods that have no comment here.
type Disk interface {
	ReplicaStore
	QuarantineStore
	scrub.Disk

	// RemoveUnregistered deletes the files that a failed Create has left.
	RemoveUnregistered(p id.Partition, r id.Replica) error
	// CompactRegister forgets removed replicas.
	CompactRegister(below id.Replica) error
	// Salvage opens a log for reading. If it is damaged, the result is an intact copy in which gaps
	// replace the lost entries. The replica's own files do not change.
	Salvage(p id.Partition, r id.Replica) (log partitions.Log, lost []partitions.Hole, err error)

	// Abandon removes a replica, but keeps its log.
	Abandon(p id.Partition, r id.Replica, now id.Timestamp) (path string, err error)
	HasAbandoned() bool
	Abandoned() ([]partitions.AbandonedLog, error)
	DeleteAbandoned(partitions.AbandonedLog) error

	// SetFeatureLevel allows the formats up to a level. It must not block, and ignores a level that is
	// lower than an earlier one.
	SetFeatureLevel(id.Level)
	// UseJournal gives the commit journal a way to run its I/O, and to report errors that lose no write.
	// Neither function blocks, and run does not call the job before it returns.
	UseJournal(run func(job func()), report func(error))
	// TickJournal drives the journal's periodic work with the monotonic clock. It must not block.
	TickJournal(now time.Duration)
}

// ReplicaStore creates, opens and removes replicas' logs. Its register of replicas outlives the logs, so a
// registered replica whose log is missing counts as data loss, never as a new replica.
type ReplicaStore interface {
	// Create durably creates a replica's log, and registers it. birth is a founder's initial
	// checkpoint. If it is nil, the replica is empty and waits for its first snapshot. Creating an
	// existing replica succeeds and changes nothing.
	Create(p id.Partition, r id.Replica, birth *partitions.Checkpoint, state partitions.HardState) error
	// Open recovers and opens a log. A damaged log opens read-only: see Recovered().Damage. If
	// nothing can be read, the error wraps partitions.ErrDamaged.
	Open(p id.Partition, r id.Replica) (partitions.Log, error)
	// Registered reports whether a replica was ever created here.
	Registered(r id.Replica) bool
	// Replicas returns the replicas of a partition that were created here and not removed, in
	// ascending order. A starting broker uses it to find its catalog replica before it can reach
	// any peer.
	Replicas(p id.Partition) []id.Replica
	// Held returns every replica that was created here and not removed, with its partition.
	Held() map[id.Replica]id.Partition
	// Remove permanently deletes a replica's log, and records in the register that this was
	// intended.
	Remove(p id.Partition, r id.Replica) error
	// Space measures the free space.
	Space() (partitions.Space, error)
}

// QuarantineStore stores quarantines, and keeps diverged logs.
type QuarantineStore interface {
	SaveQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) error
	LoadQuarantine(p id.Partition, r id.Replica) (partitions.StoredQuarantine, error)
	KeepDiverged(p id.Partition, r id.Replica, now id.Timestamp) (path string, err error)
	Diverged() ([]string, error)
}
