package disk

import (
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// Checks connects a Drive to the checkers of its run.
type Checks struct {
	// Opened is called with the result of a log's recovery. failed is set if the log has had an I/O error.
	Opened func(p id.Partition, r id.Replica, found partitions.Recovered, failed bool)
	// Damaged is called if a log is too damaged to open.
	Damaged func(p id.Partition, r id.Replica, why string)
	// FalseDamage is called with any other report of damage, and reports whether none was injected.
	FalseDamage func(p id.Partition, r id.Replica, source string, err error) bool
	// WasDamaged reports whether damage was injected into a replica of a partition.
	WasDamaged func(p id.Partition) bool
	// Violate fails the run.
	Violate func(*oracle.Violation)
	// Count adds to the occurrences of an event.
	Count func(e Event, times int)
}

func (c *Checks) count(e Event) { c.Count(e, 1) }

// Event is something that a run should make its disks do now and then.
type Event int

// The events.
const (
	EventRoll                Event = iota // a full segment was closed and a new one started
	EventCheckpoint                       // a checkpoint became durable
	EventCheckpointPostponed              // a checkpoint found the disk full
	EventTearCut                          // recovery truncated an unsynced tail
	EventFrontDropped                     // a log's oldest segments were deleted
	EventDropFinished                     // recovery finished such a deletion
	EventInstalled                        // a snapshot replaced a log
	EventInstallFinished                  // recovery finished such an installation
	EventHoleFilled                       // damaged entries were written again
	EventSlotsInPlace                     // recovery overwrote a hard state in place
	EventRest                             // an idle log closed its files
	EventScrub                            // a segment was scrubbed
	EventJournalCommit                    // the journal made a group of commits durable
	EventJournalFull                      // a commit found the journal full
	EventJournalReused                    // space in the journal was written again
	EventJournalReplayed                  // recovery needs a record that only the journal has
	EventJournalObsolete                  // a hard state has superseded a record of the journal
	EventJournalCrash                     // a broker crashed while it replayed the journal
)
