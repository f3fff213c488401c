package transactions

// Fold is the former name of StateMachine.
//
// Deprecated: Use StateMachine.
type Fold = StateMachine

// NewFold calls NewStateMachine.
//
// Deprecated: Use NewStateMachine.
func NewFold(firstEpoch int16) *StateMachine { return NewStateMachine(firstEpoch) }
