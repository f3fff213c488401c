package catalog

import "troupe/partitions/id"

// Fold is the former name of StateMachine.
//
// Deprecated: Use StateMachine.
type Fold = StateMachine

// NewFold calls NewStateMachine.
//
// Deprecated: Use NewStateMachine.
func NewFold() *StateMachine { return NewStateMachine() }

// NewFoldKnowing calls NewStateMachineAtLevel.
//
// Deprecated: Use NewStateMachineAtLevel.
func NewFoldKnowing(l id.Level) *StateMachine { return NewStateMachineAtLevel(l) }
