package groups

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// MaxBatchBytes bounds a batch of commands: topic __groups takes batches of this size.
const MaxBatchBytes = 4 << 20

// StateMachine is the state machine of one partition of __groups: its groups as far as the log tells them. It belongs to one replica and is not safe
// for concurrent use.
//
// Invariants: see Group, and Check.
type StateMachine struct {
	groups  map[string]*Group
	topics  map[id.TopicID]int // how many committed and pending offsets there are in each; none with 0
	pending pending
	// clock is the newest time of a record. It never falls: what a leader whose clock is behind writes down does not look old to the next one.
	clock id.Timestamp
}

var _ partitions.StateMachine = (*StateMachine)(nil)

// NewStateMachine returns a fold that has applied nothing.
func NewStateMachine() *StateMachine {
	return &StateMachine{groups: map[string]*Group{}, topics: map[id.TopicID]int{}, pending: newPending()}
}

// Group returns what is applied of a group, or nil. It stands until the next Apply, and is not to be changed.
func (f *StateMachine) Group(name string) *Group { return f.groups[name] }

// names returns all groups' names in order: the order in which anything may be done about all of them.
func (f *StateMachine) names() []string { return slices.Sorted(maps.Keys(f.groups)) }

// Apply applies the commands of one committed batch, in order, and returns []error: nil for each that was applied, or why it changed nothing.
// Where a newer program may have written one, nothing is applied and an error is returned that unwraps to partitions.ErrNewer.
func (f *StateMachine) Apply(base id.Offset, bytes []byte) any {
	records, err := batch.Decode(nil, bytes, MaxBatchBytes)
	if err != nil {
		return []error{fmt.Errorf("commands at offset %d: %w: %w", base, ErrInvalidRequest, err)}
	}
	commands, results := make([]command, len(records)), make([]error, len(records))
	for i, r := range records {
		commands[i], results[i] = decodeCommand(r.Value)
		if errors.Is(results[i], partitions.ErrNewer) {
			return fmt.Errorf("cannot decode the group command at offset %d: %w", r.Offset, results[i])
		}
	}
	for i, c := range commands {
		f.clock = max(f.clock, records[i].Timestamp)
		if results[i] == nil {
			results[i] = c.apply(f, f.clock)
		}
	}
	return results
}
