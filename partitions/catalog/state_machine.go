package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// StateMachine is the catalog's state machine. It belongs to one replica and is not safe for
// concurrent use, but the States that it returns are.
type StateMachine struct {
	state    *State   // never nil; replaced, never modified, once State has returned it
	maxLevel id.Level // the highest supported feature level

	observePurge func(at id.Offset, d *DeletedTopic, reason string) // may be nil
}

var _ partitions.StateMachine = (*StateMachine)(nil)

// NewStateMachine returns a state machine that has applied nothing.
func NewStateMachine() *StateMachine { return NewStateMachineAtLevel(NewestLevel) }

// NewStateMachineAtLevel returns a state machine that behaves like an older release, which supports feature
// levels up to l. It is for simulations.
func NewStateMachineAtLevel(l id.Level) *StateMachine {
	return &StateMachine{state: empty(), maxLevel: l}
}

// State returns what has been applied so far.
func (f *StateMachine) State() *State { return f.state }

// maxCommandBytes bounds the decompressed size of a batch of commands.
const maxCommandBytes = 4 << 20

// Batch returns the record batch that proposes c to the catalog's partition. Further commands in
// the batch are applied together with it.
func Batch(c Command, at id.Timestamp, more ...Command) []byte {
	b := batch.NewBuilder(batch.None)
	for _, c := range append([]Command{c}, more...) {
		b.Append(at, nil, Encode(c), nil)
	}
	bytes, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		panic(&partitions.InvariantError{Invariant: "building a batch of uncompressed records must succeed", Got: err, Want: nil})
	}
	return bytes
}

// Apply applies the commands of one committed batch in order, and returns the Result of the last.
// Proposers usually put one command in a batch. An unreadable record changes only Version, and its
// result is ErrInvalidCommand.
//
// If a newer release may have written a record, Apply applies nothing and returns an error that
// unwraps to partitions.ErrNewer. Skipping the record would make this replica's catalog diverge.
func (f *StateMachine) Apply(base id.Offset, bytes []byte) any {
	h, err := batch.ParseHeader(bytes)
	if err != nil {
		return Result{Err: fmt.Errorf("%w: %w", ErrInvalidCommand, err), Version: f.state.Version}
	}
	end := base + id.Offset(h.LastOffsetDelta) + 1
	records, err := batch.Decode(nil, bytes, maxCommandBytes)
	result := Result{Err: ErrInvalidCommand}
	if err != nil {
		result.Err = fmt.Errorf("%w: %w", ErrInvalidCommand, err)
	}
	read := make([]readCommand, len(records))
	for i, r := range records {
		read[i].command, read[i].err = decode(r.Value, f.maxLevel)
		if errors.Is(read[i].err, partitions.ErrNewer) {
			return fmt.Errorf("catalog at offset %d: %w", base+id.Offset(i), read[i].err)
		}
	}
	for i, r := range read {
		result = f.apply(base+id.Offset(i), r)
	}
	at := *f.state
	at.Version = end
	f.state = &at
	result.Version = end
	return result
}

// readCommand is a decoded record: a command or an error.
type readCommand struct {
	command Command
	err     error
}

// apply applies the command at an offset to a copy of the state, and keeps the copy unless the
// command is rejected.
func (f *StateMachine) apply(at id.Offset, r readCommand) Result {
	if r.err != nil {
		return Result{Err: r.err}
	}
	next := f.state.clone()
	next.Version = at
	result, err := Result{}, error(nil)
	if kind := storedKind(r.command); kind != kindRaise {
		err = next.requireLevel(kind.since(), fmt.Sprintf("command of kind %d", kind))
	}
	if err == nil {
		result, err = r.command.apply(next)
	}
	if err != nil {
		result.Err = err
		return result
	}
	if f.observePurge != nil {
		for _, p := range next.purges {
			f.observePurge(at, p.topic, p.reason)
		}
	}
	f.state, next.purges = next, nil
	return result
}

// Snapshot encodes the state: see snapshot.go.
func (f *StateMachine) Snapshot() []byte { return f.state.encode() }

// Restore replaces the state with a snapshot's. On an error it changes nothing. It returns
// partitions.ErrNewer for a newer format, and ErrInvalidSnapshot for invalid input.
func (f *StateMachine) Restore(snapshot []byte) error {
	s, err := decodeState(snapshot, f.maxLevel)
	if err != nil {
		return err
	}
	f.state = s
	return nil
}

// add inserts a topic, or replaces the one with its ID, which may be deleted.
func (s *State) add(t *Topic) {
	if d := s.Deleted.At(t.ID); d != nil {
		changed := *d
		changed.Topic = t
		s.Deleted = s.Deleted.With(t.ID, &changed)
		return
	}
	if was := s.Topics.At(t.ID); was != nil {
		s.totals.count(was, -1)
	} else {
		s.unretire(t)
		s.vacated = s.vacated.Without(t.Name)
	}
	s.totals.count(t, 1)
	s.Topics, s.ByName = s.Topics.With(t.ID, t), s.ByName.With(t.Name, t.ID)
}

func (s *State) remove(t *Topic) {
	s.awaitTopic(t)
	s.totals.count(t, -1)
	s.Topics, s.ByName = s.Topics.Without(t.ID), s.ByName.Without(t.Name)
	for _, name := range s.QueuesOf(t.ID) {
		s.removeQueueTopic(name, t.ID)
	}
}

func (s *State) forget(replicas []id.Replica) {
	gone := make(map[id.Replica]bool, len(replicas))
	for _, r := range replicas {
		gone[r] = true
	}
	s.Doomed = slices.DeleteFunc(s.Doomed, func(d Doomed) bool { return gone[d.Replica] })
	if len(s.Doomed) == 0 {
		s.Doomed = nil
	}
}

func sortDoomed(d []Doomed) {
	slices.SortFunc(d, func(a, b Doomed) int { return cmp.Compare(a.Replica, b.Replica) })
}

func contains(all []partitions.Placed, r id.Replica) bool {
	return slices.ContainsFunc(all, func(p partitions.Placed) bool { return p.Replica == r })
}

func sortPlaced(all []partitions.Placed) {
	slices.SortFunc(all, func(a, b partitions.Placed) int { return cmp.Compare(a.Replica, b.Replica) })
}
