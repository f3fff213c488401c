package replica

import (
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
)

// Trim is a request to drop the front of the log. The log's writer calls Run in order with the
// Writes, and then Replica.Trimmed.
type Trim struct {
	Base  *partitions.Checkpoint // what the log continues from now
	Start id.Offset              // the log start as of a durable checkpoint
	End   id.Offset              // the replica's compacted end, or its tier end
	Below id.Index               // at most that checkpoint's index

	producers    int                            // Limits.Producers, so that the base evicts producers exactly as the replica did
	stateMachine func() partitions.StateMachine // Options.Fold; the base has its own state machine, which applies the dropped entries
	extended     bool                           // the base may have the sections of feature level 10
	history      bool                           // the base may have a History
	gaps         id.Gaps                        // the replica's gaps: those in compacted segments outlive their entries

	required id.Offset  // the replica's compacted end
	tier     tier.State // as of a durable checkpoint

	compacted bool                   // records below End are dropped, too
	roll      bool                   // the active segment is closed first
	prepared  *partitions.Checkpoint // the new base, if Prepare has computed it
	read      int64                  // bytes of payload

	terms    *raftLog  // a copy that has only the terms
	maxIndex id.Index  // Below, before the trim was limited in size
	mayWait  bool      // it may wait for a later kept state instead of replaying entries
	awaits   id.Offset // result: the NextOffset of that state, if it waits
	kept     bool      // result: the new base is a kept state
	short    bool      // result: more segments could go than that state covers
}

// Read is a fetch of batches that are too old for the tail cache. The replica's owner calls Run in
// the background, and sends Answer with Run's error.
type Read struct {
	From, Until id.Offset
	MaxBytes    int
	Answer      partitions.FetchAnswer

	aborted partitions.AbortedRanges // empty for ReadUncommitted
}

// Search is a ListOffsets by time, to be run in the background like a Read.
type Search struct {
	Time   id.Timestamp
	From   id.Offset // the log start
	Until  id.Offset
	Answer partitions.OffsetAnswer

	appended appendedSearch // only for Step
}

// Outbox is the work that a replica leaves for its owner. It may be done in any order, except that
// Writes, and responses of one kind, must stay in order. Background work reads the log on another
// goroutine, while the replica keeps running.
type Outbox struct {
	Writes     []partitions.Write
	Checkpoint *partitions.Checkpoint // to be saved after every write so far; then CheckpointSaved
	Trim       *Trim                  // to be run after every write so far; then Trimmed
	// Messages are for the replica's peers. Send them at once, in order and at most once. If one
	// definitely could not be sent, call Unreachable.
	Messages []Message
	// Notices are for other brokers. Queue them before any response of this Outbox is sent, and deliver
	// them after its Messages.
	Notices  []SleepNotice
	Produced []partitions.ProduceAnswer
	Fetched  []partitions.FetchAnswer
	Offsets  []partitions.OffsetAnswer
	Deleted  []partitions.DeleteAnswer
	Reads    []Read
	Searches []Search
	Survey   *Survey // to be run in the background; then Surveyed

	Enlists []partitions.Enlist // to be sent to the coordinators; then Enlisted for each
	Marked  []partitions.MarkerAnswer

	Queued      []QueueAnswer
	QueueReads  []*QueueRead          // to be run in the background; then Queues.ReadDone for each
	DeadLetters []*queues.DeadLetters // to be written; then Queues.DeadLettersDone for each

	Compacted []partitions.CompactAnswer
	Plan      *CompactionPlan     // to be run in the background; then Planned
	Polls     []partitions.Placed // followers to ask for their compacted end; then Compactor.Polled for each
	Pull      *Pull

	Summaries []partitions.Summary // to be saved in the log's SummaryStore, in the background

	PointReads []*PointRead // to be run in the background; then PointReadDone for each

	// Failed is set once, when the replica cannot continue, for example with ErrDamaged. All
	// pending requests have been failed, and only Status and Close are useful afterwards.
	Failed error
}

// Recycle lets the next Outbox reuse the lists that nearly every one has. The caller must not use them afterwards.
func (r *Replica) Recycle(o *Outbox) {
	recycle(&r.outbox.Messages, o.Messages)
	recycle(&r.outbox.Writes, o.Writes)
	recycle(&r.outbox.Produced, o.Produced)
}

// maxRecycled bounds the lists that a replica keeps.
const maxRecycled = 2

func recycle[T any](next *[]T, used []T) {
	if *next == nil && cap(used) <= maxRecycled {
		clear(used)
		*next = used[:0]
	}
}
