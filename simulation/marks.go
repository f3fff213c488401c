package simulation

import (
	"fmt"
	"strings"
)

// Mark is one kind of recovery or answer that only a misfortune brings about: what shows that the faults reached the code
// that is there for them.
type Mark int

// The marks of one broker, and then those that need several.
const (
	MarkTearCut             Mark = iota // an unsynced end was cut off at opening
	MarkReplay                          // a restart applied entries above its newest checkpoint
	MarkCheckpoint                      // a checkpoint became durable
	MarkRoll                            // a segment was full and another begun
	MarkReopenAfterError                // a log was opened again in a broker that lives, after a disk error
	MarkStop                            // a broker was stopped in order
	MarkDuplicateAnswered               // a batch sent twice was answered with its first offset
	MarkDuplicateForgotten              // a batch sent again too late was recognised, its offset no longer known
	MarkOutcomeUnknown                  // a client was told that nobody knows
	MarkNotReady                        // a client was told to come back
	MarkSequenceRefused                 // a batch was refused because the one before it is missing
	MarkParked                          // a fetch waited and was woken by data
	MarkTopicDeleted                    // a topic was deleted
	MarkWidened                         // a topic got one more partition
	MarkRetained                        // records were too old, or too many
	MarkProducersExpired                // a leader removed idle producers
	MarkExpectationMet                  // a batch was appended where its producer expected the partition to end
	MarkExpectationRefused              // a batch was refused because the partition ends elsewhere
	MarkFoundByTime                     // a time was asked for, and a batch found
	MarkNothingSince                    // a time was asked for, and nothing is that young
	MarkQuarantined                     // damage was found at opening, and the log is read-only
	MarkDamageRead                      // damage was found by a read, in the only broker's log that had opened: several mend it
	MarkDamageMended                    // a log opened whole although a file beside its segments was damaged
	MarkFrontDropped                    // the front of a log was removed
	MarkDropFinished                    // what an interrupted removal left was removed at opening
	MarkRest                            // a log that nobody wrote to let go of its memory
	MarkScrub                           // a segment that is no longer written to was verified
	MarkRefusedFull                     // a client was told that the disk is full
	MarkCheckpointPostponed             // a checkpoint or base found no room, and the log went on
	MarkSlotsInPlace                    // a log was opened without a new hard state file
	MarkTrimmedAway                     // a consumer asked for what was deleted, and was told where the log begins
	MarkTakenOver                       // a member of a group went on where another had committed, or itself before
	MarkMemberOut                       // a member was out of its group, because it was silent for too long

	// The marks of runs with transactions.
	MarkTransactionCommitted // a commit was acknowledged
	MarkTransactionAborted   // an abort was acknowledged
	MarkTransactionRefused   // a transaction could not be ended, because it had timed out or was fenced
	MarkEpochsExhausted      // a transactional producer got a new producer id
	MarkCopied               // the copying group committed the copy of a record

	// The marks of runs with queues.
	MarkQueueAccepted         // an accept was confirmed
	MarkQueueReleased         // a release was confirmed
	MarkQueueRejected         // a reject was confirmed
	MarkQueueRenewed          // a renewal was confirmed
	MarkQueueReturned         // a delivery was undone
	MarkQueueLockLost         // an acknowledgement was refused, because its lock had ended
	MarkQueueRedelivered      // records were delivered for at least the second time
	MarkQueueExpired          // a lock expired
	MarkQueueExhausted        // a record reached the delivery limit
	MarkQueueTrimmed          // a record was deleted before it was finished
	MarkQueueDeadLetter       // a dead letter was committed
	MarkQueueDeadLetterWaited // a leader could not write dead letters
	MarkQueueKeyOrdered       // a record was delivered under key order
	MarkQueueAltered          // the settings of a queue were changed under load
	MarkQueueReset            // a reset was confirmed
	MarkQueueRedriven         // a redrive made records available
	MarkQueueRecreated        // a queue got a new ID in a partition
	MarkQueueMemberServed     // a Kafka share consumer acquired records
	MarkQueueMemberExpired    // a Kafka share consumer found itself removed from its group
	MarkQueueAbortedSkipped   // a queue with read_committed skipped an aborted record

	// The marks of runs with real files.
	MarkJournalCommit   // a write became durable through the journal
	MarkJournalFull     // a small write needed its own fsync, because the journal was full
	MarkJournalReused   // journal space was written again
	MarkJournalReplayed // a start restored a record that a power loss had taken from its log
	MarkJournalObsolete // a start found a record that must not be replayed
	MarkJournalCrash    // a broker crashed during a start that had a journal to replay
	MarkJournalDamaged  // one group of records in the journal was damaged

	MarkInstalled       // a snapshot replaced a log
	MarkInstallFinished // the installation of a snapshot was finished at opening
	MarkStaleAnswer     // an answer came from a leader that was deposed
	MarkReplaced        // a damaged replica's place was taken by another
	MarkHoleFilled      // a segment with what a peer gave took a damaged one's place
	MarkCaughtUp        // entries that were in memory no more were read for a follower
	MarkWithheld        // a follower had to wait for them
	MarkMoved           // a partition's replicas are where they were assigned to
	MarkLedOnMoving     // another came to lead while they moved
	MarkDismissed       // a broker left for ever
	MarkSpareless       // a broker could not leave: too few were left
	MarkHalfUpgraded    // a cluster at rest had brokers of two programs, and upgraded them then

	// The marks of runs with queues and several brokers.
	MarkQueueLockInherited // a leader accepted an acknowledgement for a lock of an earlier term
	MarkQueueInstalled     // a snapshot with the state of queues replaced a log
	MarkQueueUpgraded      // queues started under load, after the feature level had risen

	// The marks of runs with real files and several brokers.
	MarkJournalLost     // a journal was damaged beyond use, or removed
	MarkJournalUpgraded // a broker began to use the journal under load, after the feature level had risen

	// The marks of runs with compaction.
	MarkCompacted        // a replica installed a manifest with a higher compacted end
	MarkSpilled          // a pass moved keys or selected records to a temporary file
	MarkSegmentKept      // a new manifest lists both an old compacted segment and a new one
	MarkSegmentsMerged   // a new compacted segment covers offsets of several old ones
	MarkPurged           // a pass removed a tombstone that was the newest record of its key
	MarkKeylessKept      // a pass kept a record without a key
	MarkKeylessRefused   // a compacted topic rejected a record without a key
	MarkPolicySwitched   // compaction was turned on or off
	MarkPassForced       // a leader accepted a request to compact
	MarkTableRead        // a reader restored a compacted partition within delete.retention.ms
	MarkCompactedDamaged // a compacted segment or a manifest was damaged
	MarkCompactedAtRest  // a partition came to rest within its bounds, with all tombstones purged
	MarkQueueCompacted   // a queue was drained in a compacted partition

	// The marks of runs with compaction and several brokers.
	MarkPulled            // a replica installed a manifest from a peer
	MarkCompactedRepaired // a replica with a damaged compacted segment or manifest was repaired
	markKinds

	firstMarkOfSeveral = MarkInstalled
)

var markNames = [markKinds]string{
	"tear-cut", "replay", "checkpoint", "roll", "reopen-after-error", "stop", "duplicate-answered", "duplicate-forgotten",
	"outcome-unknown", "not-ready", "sequence-refused", "parked", "topic-deleted", "widened", "retained", "producers-expired",
	"expectation-met", "expectation-refused", "found-by-time", "nothing-since",
	"quarantined", "damage-read", "damage-mended", "front-dropped", "drop-finished", "rest", "scrub", "refused-full", "checkpoint-postponed", "slots-in-place", "trimmed-away",
	"taken-over", "member-out",
	"transaction-committed", "transaction-aborted", "transaction-refused", "epochs-exhausted", "copied",
	"queue-accepted", "queue-released", "queue-rejected", "queue-renewed", "queue-returned", "queue-lock-lost",
	"queue-redelivered", "queue-expired", "queue-exhausted", "queue-trimmed", "queue-dead-letter",
	"queue-dead-letter-waited", "queue-key-ordered", "queue-altered", "queue-reset", "queue-redriven", "queue-recreated",
	"queue-member-served", "queue-member-expired", "queue-aborted-skipped",
	"journal-commit", "journal-full", "journal-reused", "journal-replayed", "journal-obsolete", "journal-crash",
	"journal-damaged",
	"installed", "install-finished", "stale-answer", "replaced", "hole-filled", "caught-up", "withheld",
	"moved", "led-on-moving", "dismissed", "spareless", "half-upgraded",
	"queue-lock-inherited", "queue-installed", "queue-upgraded",
	"journal-lost", "journal-upgraded",
	"compacted", "spilled", "segment-kept", "segments-merged", "purged", "keyless-kept", "keyless-refused",
	"policy-switched", "pass-forced", "table-read", "compacted-damaged", "compacted-at-rest", "queue-compacted",
	"pulled", "compacted-repaired",
}

// String returns the mark's name.
func (m Mark) String() string { return markNames[m] }

// transactional reports whether the mark needs transactional clients.
func (m Mark) transactional() bool {
	return m >= MarkTransactionCommitted && m <= MarkCopied || m == MarkQueueAbortedSkipped
}

// queued reports whether the mark needs queues.
func (m Mark) queued() bool { return strings.HasPrefix(m.String(), "queue-") }

// journaled reports whether the mark needs the journal, which only wal has.
func (m Mark) journaled() bool {
	return m >= MarkJournalCommit && m <= MarkJournalDamaged || m == MarkJournalLost || m == MarkJournalUpgraded
}

// Marks counts what was seen.
type Marks [markKinds]int

func (m *Marks) count(mark Mark) { m[mark]++ }

// Add adds the counts of another run.
func (m *Marks) Add(other Marks) {
	for i := range m {
		m[i] += other[i]
	}
}

// Missing lists the kinds that were never seen and could have been; several and single tell that some run had several brokers, or one,
// and compacted that some run had compaction.
func (m Marks) Missing(several, single, compacted bool) []Mark {
	var missing []Mark
	for i, n := range m {
		possible := several || Mark(i) < firstMarkOfSeveral
		if Mark(i) == MarkDamageRead {
			possible = single
		} else if Mark(i) >= MarkCompacted {
			possible = compacted && (several || Mark(i) < MarkPulled)
		}
		if n == 0 && possible {
			missing = append(missing, Mark(i))
		}
	}
	return missing
}

// String lists every kind with its count.
func (m Marks) String() string {
	var b strings.Builder
	for i, n := range m {
		fmt.Fprintf(&b, "%s%s %d", map[bool]string{true: "  "}[i > 0], Mark(i), n)
	}
	return b.String()
}
