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
