package simulation

import (
	"fmt"
	"strings"
)

// Mark is a coverage point: a recovery path or response that only a fault brings about. Marks show
// that the faults reach the code that handles them.
type Mark int

// The marks of a single broker, followed by those that need several.
const (
	MarkTearCut             Mark = iota // recovery truncated an unsynced tail
	MarkReplay                          // a restart applied entries above its newest checkpoint
	MarkCheckpoint                      // a checkpoint became durable
	MarkRoll                            // a full segment was closed and a new one started
	MarkReopenAfterError                // a running broker reopened a log after a disk error
	MarkStop                            // a broker shut down gracefully
	MarkDuplicateAnswered               // a duplicate batch was acknowledged with its original offset
	MarkDuplicateForgotten              // a late duplicate was detected, but its offset was no longer known
	MarkOutcomeUnknown                  // a client received an outcome-unknown error
	MarkNotReady                        // a client received a retriable not-ready error
	MarkSequenceRefused                 // a batch was rejected because its predecessor is missing
	MarkParked                          // a fetch waited and was woken by data
	MarkTopicDeleted                    // a topic was deleted
	MarkWidened                         // a topic got one more partition
	MarkRetained                        // retention deleted records
	MarkProducersExpired                // a leader removed idle producers
	MarkExpectationMet                  // a batch was appended where its producer expected the partition to end
	MarkExpectationRefused              // a batch was rejected because the partition ends at another offset
	MarkFoundByTime                     // a lookup by timestamp found a batch
	MarkNothingSince                    // a lookup by timestamp found no batch that recent
	MarkQuarantined                     // recovery found damage, and the log is read-only
	MarkDamageRead                      // a read found damage in a single broker's open log; several brokers would repair it
	MarkDamageMended                    // a log opened intact although a file other than a segment was damaged
	MarkFrontDropped                    // the front of a log was removed
	MarkDropFinished                    // recovery finished an interrupted removal
	MarkRest                            // an idle log released its memory
	MarkScrub                           // a closed segment was verified
	MarkRefusedFull                     // a client received a disk-full error
	MarkCheckpointPostponed             // a checkpoint or base did not fit on the disk, and the log continued
	MarkSlotsInPlace                    // a log was opened without a new hard state file
	MarkTrimmedAway                     // a consumer fetched a deleted offset and received the log start offset
	MarkTakenOver                       // a group member resumed from a committed offset
	MarkMemberOut                       // a member was removed from its group after its session timed out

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
	MarkQueueLockLost         // an acknowledgement was rejected, because its lock had ended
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

	// The marks of runs with mirrored topics.
	MarkMirrorRead         // a reader got records from a mirror before its cut-over
	MarkMirrorWritten      // a write to a mirror was acknowledged after its cut-over
	MarkMirrorCopyRejected // a copier was rejected, because the mirror had been cut over

	// The marks of runs with the schema registry.
	MarkSchemaRegistered // a registration was acknowledged
	MarkSchemaStale      // a registration was rejected, because its subject had changed
	MarkSchemaImported   // an import was acknowledged
	MarkSchemaConflict   // an import was rejected, because its ID or version has or had another schema
	MarkSchemaReferenced // a delete was rejected, because a schema refers to the version
	MarkSchemaPurged     // a version was deleted permanently
	MarkSchemaRestored   // a replica of the registry was opened with a checkpoint that has schemas

	// The marks of runs with tiered topics.
	MarkTierUploaded    // a segment was uploaded and committed
	MarkTierTrimmed     // a log dropped records that are now only in the bucket
	MarkTierRead        // a fetch returned tiered records
	MarkTierSearched    // a lookup by time found a tiered record
	MarkTierUnavailable // a fetch failed because of the store
	MarkTierExpired     // a segment below the log start was deleted
	MarkTierSwept       // an object that was never committed was deleted
	MarkTierPurged      // an object of a deleted topic was deleted
	MarkTierAltered     // a topic's settings for tiered storage were changed under load
	MarkTierDiscarded   // tiered records were deleted, because tiering was turned off

	// The marks of runs with real files.
	MarkJournalCommit   // a write became durable through the journal
	MarkJournalFull     // a small write needed its own fsync, because the journal was full
	MarkJournalReused   // journal space was written again
	MarkJournalReplayed // a start restored a record that a power loss had taken from its log
	MarkJournalObsolete // a start found a record that must not be replayed
	MarkJournalCrash    // a broker crashed during a start that had a journal to replay
	MarkJournalDamaged  // one group of records in the journal was damaged

	MarkInstalled       // a snapshot replaced a log
	MarkInstallFinished // recovery finished the installation of a snapshot
	MarkStaleAnswer     // a response came from a deposed leader
	MarkReplaced        // a damaged replica was replaced
	MarkHoleFilled      // a damaged segment was repaired with entries from a peer
	MarkCaughtUp        // entries for a follower were read from disk
	MarkWithheld        // a follower had to wait for those entries
	MarkMoved           // a reassignment completed
	MarkLedOnMoving     // the leader changed during a reassignment
	MarkDismissed       // a broker was decommissioned
	MarkSpareless       // a broker could not be removed, because too few would remain
	MarkHalfUpgraded    // a cluster had two versions after the faults ended, and was then upgraded
	MarkOldRaised       // a leader proposed to raise an old catalog to catalog.MinLevel
	MarkRedirected      // a Kafka consumer was sent to a follower in its rack
	MarkFollowerRead    // a follower served records

	// The marks of runs with queues and several brokers.
	MarkQueueLockInherited // a leader accepted an acknowledgement for a lock of an earlier term
	MarkQueueInstalled     // a snapshot with the state of queues replaced a log

	// The marks of runs with the schema registry and several brokers.
	MarkSchemaInstalled // a snapshot with schemas replaced a log

	// The marks of runs with tiered topics and several brokers.
	MarkTierInstalled // a snapshot that refers to tiered records replaced a log

	// The marks of runs with real files and several brokers.
	MarkJournalLost // a journal was damaged beyond use, or removed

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
	MarkCompactedAtRest  // a partition was fully compacted within its size bounds, with all tombstones purged
	MarkQueueCompacted   // a queue was drained in a compacted partition

	// The marks of runs with compaction and several brokers.
	MarkPulled            // a replica installed a manifest from a peer
	MarkCompactedRepaired // a replica with a damaged compacted segment or manifest was repaired

	MarkReadAhead // a fetch got batches that were read from disk before it arrived

	// The marks of runs with degraded brokers.
	MarkDemotedSlow // a broker was demoted for slowness
	MarkPromoted    // such a demotion ended
	MarkLinkBroken  // a broker found that one of its links is broken

	MarkDiverged // a replica was quarantined, because its committed entries conflict with its leader's

	MarkMovedForSpace // the planner moved a replica off a nearly full disk

	// The marks of runs that keep deleted topics.
	MarkUndeleted     // a topic was undeleted
	MarkPurgedExpired // a deleted topic was purged after its period
	MarkPurgedSooner  // or for another reason
	MarkTopicRenamed  // a topic was undeleted under another name
	MarkTopicReplaced // a live topic gave its name to an undeleted one

	MarkDisasterSurvived // a partition with a damaged replica has served after a disaster
	MarkDisasterOffline  // one without an intact majority has not, and status said why
	MarkDisasterFull     // a small disk has kept one from accepting writes

	MarkAsleep        // a replica was found asleep
	MarkAsleepWithout // a leader was, without one of its followers

	MarkQueueScheduled // a scheduled queue delivered a record

	// The marks of runs with a streams group.
	MarkStreamsTopicCreated // a broker created an internal topic
	MarkStreamsPromoted     // a standby became active on its member
	MarkStreamsFenced       // a member found itself removed, and joined again
	MarkStreamsCommitted    // a commit for a task was acknowledged
	MarkStreamsCommitFenced // a commit was refused after another member had taken over its task

	// The mark of runs whose jobs inherit their retention.
	MarkQueueHeld // a leader kept expired records for a queue

	// The marks of runs with requests by key.
	MarkKeyAppended           // a conditional append was acknowledged
	MarkKeyConflict           // one was refused, because its key had another version
	MarkKeyDuplicate          // an append was recognized by its ID
	MarkKeyAbsent             // a read found no record
	MarkKeyPaged              // a history took another page
	MarkKeyMisplacedRefused   // a batch with a misplaced key was refused
	MarkKeyMisplacedCounted   // a response reported misplaced keys from before the index
	MarkKeyIndexRemoved       // an index was turned off
	MarkKeyInstalled          // a snapshot replaced a log of such a topic
	MarkKeyTransactionAwaited // a read that began during a transaction succeeded
	MarkKeyCompactedRead      // a read returned a record from a compacted segment
	MarkKeyFilesLoaded        // a log was opened with files of an index
	MarkKeyFileDamaged        // such a file was corrupted, truncated or removed
	MarkKeyFileRebuilt        // a lookup or a merge found that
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
	"mirror-read", "mirror-written", "mirror-copy-rejected",
	"schema-registered", "schema-stale", "schema-imported", "schema-conflict", "schema-referenced", "schema-purged",
	"schema-restored",
	"tier-uploaded", "tier-trimmed", "tier-read", "tier-searched", "tier-unavailable", "tier-expired", "tier-swept",
	"tier-purged", "tier-altered", "tier-discarded",
	"journal-commit", "journal-full", "journal-reused", "journal-replayed", "journal-obsolete", "journal-crash",
	"journal-damaged",
	"installed", "install-finished", "stale-answer", "replaced", "hole-filled", "caught-up", "withheld",
	"moved", "led-on-moving", "dismissed", "spareless", "half-upgraded", "old-raised", "redirected", "follower-read",
	"queue-lock-inherited", "queue-installed",
	"schema-installed",
	"tier-installed",
	"journal-lost",
	"compacted", "spilled", "segment-kept", "segments-merged", "purged", "keyless-kept", "keyless-refused",
	"policy-switched", "pass-forced", "table-read", "compacted-damaged", "compacted-at-rest", "queue-compacted",
	"pulled", "compacted-repaired",
	"read-ahead",
	"demoted-slow", "promoted", "link-broken",
	"diverged",
	"moved-for-space",
	"undeleted", "purged-expired", "purged-sooner", "topic-renamed", "topic-replaced",
	"disaster-survived", "disaster-offline", "disaster-full",
	"asleep", "asleep-without",
	"queue-scheduled",
	"streams-topic-created", "streams-promoted", "streams-fenced", "streams-committed", "streams-commit-fenced",
	"queue-held",
	"key-appended", "key-conflict", "key-duplicate", "key-absent", "key-paged", "key-misplaced-refused",
	"key-misplaced-counted", "key-index-removed", "key-installed", "key-transaction-awaited", "key-compacted-read",
	"key-files-loaded", "key-file-damaged", "key-file-rebuilt",
}

// String returns the mark's name.
func (m Mark) String() string { return markNames[m] }

// transactional reports whether the mark needs transactional clients.
func (m Mark) transactional() bool {
	return m >= MarkTransactionCommitted && m <= MarkCopied || m == MarkQueueAbortedSkipped || m == MarkKeyTransactionAwaited
}

// queued reports whether the mark needs queues.
func (m Mark) queued() bool { return strings.HasPrefix(m.String(), "queue-") }

// mirrored reports whether the mark needs mirrored topics.
func (m Mark) mirrored() bool { return strings.HasPrefix(m.String(), "mirror-") }

// ofSchemas reports whether the mark needs the schema registry.
func (m Mark) ofSchemas() bool { return strings.HasPrefix(m.String(), "schema-") }

// ofStreams reports whether the mark needs a streams group.
func (m Mark) ofStreams() bool { return strings.HasPrefix(m.String(), "streams-") }

// ofKeys reports whether the mark needs requests by key.
func (m Mark) ofKeys() bool { return strings.HasPrefix(m.String(), "key-") }

// tiered reports whether the mark needs tiered topics.
func (m Mark) tiered() bool { return strings.HasPrefix(m.String(), "tier-") }

// journaled reports whether the mark needs the journal, which only wal has.
func (m Mark) journaled() bool {
	return m >= MarkJournalCommit && m <= MarkJournalDamaged || m == MarkJournalLost
}

// Marks counts how often each mark was reached.
type Marks [markKinds]int

func (m *Marks) count(mark Mark) { m[mark]++ }

// Add adds the counts of another run.
func (m *Marks) Add(other Marks) {
	for i := range m {
		m[i] += other[i]
	}
}

// Missing lists the marks that were possible but never reached. The arguments say whether any run
// had several brokers, a single broker, and compaction.
func (m Marks) Missing(several, single, compacted bool) []Mark {
	var missing []Mark
	for i, n := range m {
		possible := several || Mark(i) < firstMarkOfSeveral
		if Mark(i) == MarkDamageRead {
			possible = single
		} else if Mark(i) == MarkReadAhead {
			possible = true
		} else if Mark(i) >= MarkCompacted && Mark(i) < MarkReadAhead {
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
