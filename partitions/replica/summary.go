package replica

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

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
	store partitions.SummaryStore // nil: the log has none
	end   id.Index                // the first end of a segment from the applied index on, or 0
	debt  int                     // bytes to apply before the next state is kept
}

// findEnd must precede each run of calls to beforeApply.
func (s *summarizer) findEnd(from id.Index) {
	if s.store != nil {
		_, s.end = s.store.SegmentAt(from)
	}
}

// beforeApply takes the entry that is applied next.
func (s *summarizer) beforeApply(e *partitions.Entry) {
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
	summary := partitions.Summary{Last: s.end}
	if s.debt <= 0 {
		summary.State = s.applied.state(s.stateMachine)
		s.debt = stateSpacing * len(summary.State.AppendTo(nil))
	}
	s.outbox.Summaries = append(s.outbox.Summaries, summary)
}

// state returns what a Trim makes a base of. The state machine may be nil.
func (a *applied) state(stateMachine partitions.StateMachine) *partitions.Checkpoint {
	c := a.checkpoint()
	c.TracksGaps = true
	a.producers.saveTimes(c)
	if stateMachine != nil {
		c.Fold = stateMachine.Snapshot()
	}
	return c
}

// findExpiryStep is findTimeStep for retention.
func findExpiryStep(log partitions.Log, t id.Timestamp, from, until id.Offset) (id.Offset, id.Timestamp, bool, error) {
	if store := log.Summaries(); store != nil {
		return store.FindExpiry(t, from, until, lookupStepBytes)
	}
	return findTimeStep(log, t, from, until)
}
