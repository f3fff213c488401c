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

// StateMachine holds the groups of one partition of __groups, as of the last applied entry. It
// belongs to one replica and is not safe for concurrent use.
//
// Invariants: see Group, and Check.
type StateMachine struct {
	groups  map[string]*Group
	topics  map[id.TopicID]int // how many committed and pending offsets there are in each; none with 0
	pending pending
	copies  map[offsetKey]lastCopy // each key has a commit
	// subscriptions has a key only for groups that exist. Each list is ordered by topic, and not empty.
	subscriptions map[string][]Subscription
	// horizons has a key for groups that have run at feature level 31, or whose commits have changed since their first subscription.
	// Each key is a group that exists, and no time is 0.
	horizons map[string]keptHorizon
	// former is in the order of deletion, and has no name twice.
	former []formerGroup
	// clock is the newest record timestamp. It never decreases, so that the writes of a leader with
	// a slow clock do not look old to the next leader.
	clock id.Timestamp
}

var _ partitions.StateMachine = (*StateMachine)(nil)

// NewStateMachine returns an empty state machine.
func NewStateMachine() *StateMachine {
	return &StateMachine{
		groups: map[string]*Group{}, topics: map[id.TopicID]int{}, pending: newPending(), copies: map[offsetKey]lastCopy{},
		subscriptions: map[string][]Subscription{}, horizons: map[string]keptHorizon{},
	}
}

// Group returns a group's applied state, or nil. It is valid until the next Apply, and must not be
// modified.
func (f *StateMachine) Group(name string) *Group { return f.groups[name] }

// names returns all group names, sorted, for deterministic iteration.
func (f *StateMachine) names() []string { return slices.Sorted(maps.Keys(f.groups)) }

// Apply applies the commands of one committed batch in order. It returns a []error with nil for
// each command that was applied, or the reason why it changed nothing. If a command is from a newer
// program, it applies none and returns an error that unwraps to partitions.ErrNewer.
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
		f.dropOldFormer()
		if results[i] == nil {
			results[i] = c.apply(f, f.clock)
		}
	}
	return results
}
