package transactions

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// MaxBatchBytes limits a batch of commands.
const MaxBatchBytes = 4 << 20

// StateMachine is the replicated state of one partition of __transactions. It is not safe for
// concurrent use.
type StateMachine struct {
	records map[string]*record
	idBytes int          // total length of the keys of records
	clock   id.Timestamp // the newest time of a command; it never decreases
	// evicted is the highest producer id that an evicted transactional id had. It is 0 below feature
	// level catalog.Expiry.
	evicted id.Producer
	// base makes producer ids differ between clusters. It is 0 below feature level catalog.Integrity.
	base id.Offset
	// firstEpoch is the epoch of a new producer id. It must be the same on all replicas.
	firstEpoch int16
}

var _ partitions.StateMachine = (*StateMachine)(nil)

// NewStateMachine returns an empty state machine. firstEpoch is 0, except in tests of epoch
// exhaustion.
func NewStateMachine(firstEpoch int16) *StateMachine {
	return &StateMachine{records: map[string]*record{}, firstEpoch: firstEpoch}
}

// Apply applies the commands of a committed batch in order, and returns an []Answer with one response
// for each. If a newer version wrote one of them, it applies none and returns partitions.ErrNewer.
func (f *StateMachine) Apply(_ id.Offset, bytes []byte) any {
	records, err := batch.Decode(nil, bytes, MaxBatchBytes)
	if err != nil {
		return []Answer(nil)
	}
	commands, answers := make([]command, len(records)), make([]Answer, len(records))
	for i, r := range records {
		if commands[i], err = decodeCommand(r.Value); errors.Is(err, partitions.ErrNewer) {
			return fmt.Errorf("cannot decode the transaction command at offset %d: %w", r.Offset, err)
		} else if err != nil {
			answers[i] = &Ended{Outcome: Outcome{err}}
		}
	}
	for i, c := range commands {
		f.clock = max(f.clock, records[i].Timestamp)
		if answers[i] == nil {
			answers[i] = c.apply(f, records[i].Offset)
		}
	}
	return answers
}

func (f *StateMachine) ids() []string { return slices.Sorted(maps.Keys(f.records)) }

func (f *StateMachine) insert(r *record) {
	f.records[r.id] = r
	f.idBytes += len(r.id)
}

// removeIdle removes and returns the record of an id that is idle and was not used after the given
// time. Otherwise it returns nil.
func (f *StateMachine) removeIdle(transactionalID string, updated id.Timestamp) *record {
	r := f.records[transactionalID]
	if r == nil || !r.idle() || r.updated > updated {
		return nil
	}
	delete(f.records, transactionalID)
	f.idBytes -= len(transactionalID)
	return r
}

// newWriter returns a producer id that no other command in the cluster can get.
func (f *StateMachine) newWriter(transactionalID string, at id.Offset) Writer {
	n := id.Producer(f.base+at)*id.Producer(Partitions) + id.Producer(PartitionOf(transactionalID).Number)
	return Writer{Producer: FirstProducer + n, Epoch: f.firstEpoch}
}

// raise is the only place that changes a record's writer. It takes a new producer id if the epochs
// are exhausted.
func (f *StateMachine) raise(r *record, at id.Offset) {
	r.previous, r.updated = r.current, f.clock
	if r.current.Epoch < MaxEpoch {
		r.current.Epoch++
		return
	}
	r.current = f.newWriter(r.id, at)
}

// decide ends the open transaction, if any. It fails while the last decision has markers due.
func (f *StateMachine) decide(r *record, at id.Offset, cause Cause, commit, bump bool) error {
	if len(r.last.unmarked) > 0 {
		return errMarking
	}
	r.last = decision{
		cause: cause, number: r.open.number, commit: commit, started: r.open.started,
		writer: r.current, markerEpoch: r.current.Epoch, unmarked: r.open.partitions,
	}
	if bump {
		r.last.markerEpoch++
		f.raise(r, at)
	}
	r.last.next, r.open, r.updated = r.current, open{}, f.clock
	return nil
}

// errMarking rejects a command that the coordinator proposes again once the markers are applied.
var errMarking = fmt.Errorf("some transaction markers are not written yet: %w", partitions.ErrTransactionBusy)

// owned returns the record of an id if w is its current writer.
func (f *StateMachine) owned(transactionalID string, w Writer) (*record, error) {
	r := f.records[transactionalID]
	switch {
	case r == nil:
		return nil, fmt.Errorf("transactional id %q is unknown or has expired: %w",
			transactionalID, partitions.ErrProducerMismatch)
	case w == r.current:
		return r, nil
	}
	return nil, r.writerError(w)
}

// writerError returns the error for a writer that is not the current one.
func (r *record) writerError(w Writer) error {
	ran := r.last.cause != 0 && w.Producer == r.last.writer.Producer
	switch {
	case w == r.last.writer && r.last.cause == ByTimeout:
		return fmt.Errorf("the transaction of %q exceeded its timeout and was aborted: %w",
			r.id, partitions.ErrFencedProducer)
	case w == r.last.writer && r.last.cause == ByOperator:
		return fmt.Errorf("an operator aborted the transaction of %q: %w", r.id, partitions.ErrFencedProducer)
	case w.Producer == r.current.Producer || w.Producer == r.previous.Producer || ran:
		return fmt.Errorf("transactional id %q has producer %d with epoch %d, but the request has producer %d with epoch %d: %w",
			r.id, r.current.Producer, r.current.Epoch, w.Producer, w.Epoch, partitions.ErrFencedProducer)
	}
	return fmt.Errorf("transactional id %q has producer %d, but the request has producer %d: %w",
		r.id, r.current.Producer, w.Producer, partitions.ErrProducerMismatch)
}

// describe returns a record's state. unmarked has the partitions that still wait for a marker.
func (r *record) describe(unmarked []id.Partition) Transaction {
	t := Transaction{ID: r.id, Writer: r.current, TimeoutMillis: r.timeoutMillis, Started: -1, Updated: r.updated}
	d := &r.last
	switch {
	case r.open.number != 0:
		t.State, t.Number, t.Started, t.Partitions = Ongoing, r.open.number, r.open.started, r.open.partitions
		return t
	case len(unmarked) > 0:
		t.State, t.Partitions = PrepareCommit, unmarked
	case d.number != 0 && d.cause != ByInit && d.next == r.current:
		t.State = CompleteCommit
	default:
		return t
	}
	if !d.commit {
		t.State++ // each abort state follows its commit state
	}
	t.Number, t.Started, t.Cause = d.number, d.started, d.cause
	return t
}
