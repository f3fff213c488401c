package partitions

// Fold is the former name of StateMachine.
//
// Deprecated: Use StateMachine.
type Fold = StateMachine

// Standing is the former name of RaftStatus.
//
// Deprecated: Use RaftStatus.
type Standing = RaftStatus

// Fold calls StateMachine.
//
// Deprecated: Use StateMachine.
func (r *Replica) Fold() StateMachine { return r.StateMachine() }

// Standing calls RaftStatus.
//
// Deprecated: Use RaftStatus.
func (r *Replica) Standing() RaftStatus { return r.RaftStatus() }

// Scratch lends buffers for the duration of one call of a Replica.
//
// Deprecated: A Replica encodes each proposal in the memory that it keeps.
type Scratch interface {
	// Get returns a buffer of any size and content. The caller may replace it with a larger one.
	Get() *[]byte
	Put(*[]byte)
}

// Compacted reports whether the log is known to have had a compaction point.
//
// Deprecated: What a quarantined replica may serve does not depend on compaction.
func (q *Quarantine) Compacted() bool {
	if q.log == nil {
		return false
	}
	newest := q.log.Recovered().Newest
	return ManifestOf(q.log).Through > 0 || newest != nil && newest.Compaction.Through > 0
}
