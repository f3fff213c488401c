package partitions

import "troupe/partitions/id"

// SummaryStore keeps what retention needs to know about a Log's closed segments, so that they can be
// deleted unread. Summaries are derived from the entries and may be lost at any time.
//
// All methods may be called while the log is written and read.
type SummaryStore interface {
	// SegmentAt returns the bounds of the segment that holds an entry, or of the first segment if the
	// entry was dropped. last is 0 for the active segment. It does no I/O.
	SegmentAt(index id.Index) (first, last id.Index)

	// MayDropFirst reports whether Log.FrontEnd may find a segment. It never waits for the disk.
	MayDropFirst(start id.Offset, below id.Index) bool

	// Save stores the summary of a committed segment, if it can. No error affects the log.
	Save(s Summary)

	// Load returns the summary of the segment that ends at an index.
	Load(last id.Index) (s Summary, ok bool)

	// FindExpiry is SegmentIndex.FindTime, but may stop at a batch that is up to 250 ms older than t.
	// The timestamp is then that of a later batch.
	FindExpiry(t id.Timestamp, from, until id.Offset, maxBytes int64) (id.Offset, id.Timestamp, bool, error)
}

// Summary is a replica's part of the summary of a segment.
type Summary struct {
	Last id.Index // the segment's last entry
	// State is the state as of Last. It is nil if it was omitted to save space.
	State *Checkpoint
}

const (
	// stateSpacing is how many times its own size the log must grow after a state before the next is kept.
	stateSpacing = 32
	// summaryEntryBytes is at most what an entry takes on disk besides its payload.
	summaryEntryBytes = 32
	// maxOutboxSummaries bounds the memory of a long replay, whose segments mostly have summaries already.
	maxOutboxSummaries = 64
)

// summarizer captures the applied state at the ends of segments. Raft applies only entries that are in
// the log, so a segment is known to have ended before the first entry of the next one is applied.
type summarizer struct {
	*replicaState
	store SummaryStore // nil: the log has none
	end   id.Index     // the first end of a segment from the applied index on, or 0
	debt  int          // bytes to apply before the next state is kept
}

// findEnd must precede each run of calls to beforeApply.
func (s *summarizer) findEnd(from id.Index) {
	if s.store != nil {
		_, s.end = s.store.SegmentAt(from)
	}
}

// beforeApply takes the entry that is applied next.
func (s *summarizer) beforeApply(e *Entry) {
	if s.end != 0 && s.end == s.applied.index {
		s.summarize()
		s.findEnd(e.Index)
	}
	s.debt -= len(e.Payload) + summaryEntryBytes
}

func (s *summarizer) summarize() {
	if len(s.outbox.Summaries) >= maxOutboxSummaries {
		return
	}
	summary := Summary{Last: s.end}
	if s.debt <= 0 {
		summary.State = s.applied.state(s.stateMachine)
		s.debt = stateSpacing * len(summary.State.AppendTo(nil))
	}
	s.outbox.Summaries = append(s.outbox.Summaries, summary)
}

// state returns what a Trim makes a base of. The state machine may be nil.
func (a *applied) state(stateMachine StateMachine) *Checkpoint {
	c := a.checkpoint()
	c.TracksGaps = true
	a.producers.saveTimes(c)
	if stateMachine != nil {
		c.Fold = stateMachine.Snapshot()
	}
	return c
}

// findExpiryStep is findTimeStep for retention.
func findExpiryStep(log Log, t id.Timestamp, from, until id.Offset) (id.Offset, id.Timestamp, bool, error) {
	if store := log.Summaries(); store != nil {
		return store.FindExpiry(t, from, until, lookupStepBytes)
	}
	return findTimeStep(log, t, from, until)
}
