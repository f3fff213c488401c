package transactions

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// A command is the value of one record in __transactions, in the format of message_codec.go. Init,
// Enlist, End and Abort are their own commands. Retries are written too, which proves that the
// responding replica still leads.

// command changes the state machine. apply gets the command's offset, and changes nothing if its
// response has an error.
type command interface {
	message
	apply(f *StateMachine, at id.Offset) Answer
}

// MaxPartitions limits the partitions of one transaction. Replicas must agree on it.
const MaxPartitions = 65_536

func decodeCommand(b []byte) (command, error) {
	if len(b) == 0 {
		return nil, fmt.Errorf("transactions: empty command: %w", partitions.ErrMalformed)
	}
	var c command
	switch kind(b[0]) {
	case kindInit:
		c = new(Init)
	case kindEnlist:
		c = new(Enlist)
	case kindEnd:
		c = new(End)
	case kindAbort:
		c = new(Abort)
	case kindTimeout:
		c = new(timeout)
	case kindDone:
		c = new(done)
	case kindExpire:
		c = new(expire)
	case kindEvict:
		c = new(evict)
	case kindSetBase:
		c = new(setBase)
	default:
		return nil, fmt.Errorf("unknown kind %d: %w", b[0], partitions.ErrNewer)
	}
	return c, decode(c, b)
}

func (q *Init) apply(f *StateMachine, at id.Offset) Answer {
	r := f.records[q.ID]
	switch {
	case r == nil:
		if err := f.checkNotEvicted(q); err != nil {
			return q.Refuse(err)
		}
		r = &record{id: q.ID, current: f.newWriter(q.ID, at), previous: q.Writer}
		f.insert(r)
	case q.Writer != NoWriter && q.Writer == r.previous:
		// A retry, or the producer of a transaction that timed out: the epoch is already raised.
	case q.Writer != NoWriter && q.Writer != r.current:
		return q.Refuse(fmt.Errorf("another producer has taken over transactional id %q: %w",
			q.ID, partitions.ErrFencedProducer))
	case r.open.number != 0:
		if err := f.decide(r, at, ByInit, false, true); err != nil {
			return q.Refuse(err)
		}
	default:
		f.raise(r, at)
	}
	r.previous, r.timeoutMillis, r.updated = q.Writer, q.TimeoutMillis, f.clock
	return &Initialized{Writer: r.current}
}

func (q *Enlist) apply(f *StateMachine, at id.Offset) Answer {
	r, err := f.owned(q.ID, q.Writer)
	if err != nil {
		return q.Refuse(err)
	}
	all := r.open.partitions
	if _, missing := r.open.lacks(q.Partitions); missing {
		all = slices.Concat(all, q.Partitions)
		slices.SortFunc(all, comparePartitions)
		all = slices.Compact(all)
	}
	if len(all) > MaxPartitions {
		return q.Refuse(fmt.Errorf("the transaction of %q would have %d partitions, but the limit is %d: %w",
			q.ID, len(all), MaxPartitions, partitions.ErrTooManyTransactions))
	}
	if r.open.number == 0 {
		r.open = open{number: partitions.TransactionNumber(at), started: f.clock}
	}
	r.open.partitions, r.updated = all, f.clock
	return &Enlisted{Number: r.open.number}
}

// check responds to an Enlist without Add.
func (q *Enlist) check(f *StateMachine) Answer {
	r, err := f.owned(q.ID, q.Writer)
	if err != nil {
		return q.Refuse(err)
	}
	if r.open.number == 0 {
		return q.Refuse(r.notOpen())
	}
	if p, missing := r.open.lacks(q.Partitions); missing {
		return q.Refuse(fmt.Errorf("partition %v was not added to the transaction of %q: %w",
			p, q.ID, partitions.ErrTransactionState))
	}
	return &Enlisted{Number: r.open.number}
}

// lacks returns the first of some partitions that is not in the transaction.
func (o *open) lacks(some []id.Partition) (p id.Partition, missing bool) {
	for _, p := range some {
		if _, found := slices.BinarySearchFunc(o.partitions, p, comparePartitions); !found {
			return p, true
		}
	}
	return id.Partition{}, false
}

func comparePartitions(a, b id.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

func (r *record) notOpen() error {
	return fmt.Errorf("transactional id %q has no open transaction: %w", r.id, partitions.ErrTransactionState)
}

func (q *End) apply(f *StateMachine, at id.Offset) Answer {
	r, err := f.owned(q.ID, q.Writer)
	if err != nil || r.open.number == 0 && (q.Commit || !q.Bump) {
		return q.repeat(f.records[q.ID], err)
	}
	// Only after a transaction that kept the epoch can the request be meant for another one.
	ambiguous := !q.Bump && r.last.cause != 0 && r.last.writer == r.current
	if ambiguous && q.Stamp != r.open.number && q.Stamp != AnyNumber {
		err := fmt.Errorf("the request may belong to an earlier transaction of %q: %w", q.ID, partitions.ErrTransactionBusy)
		return &Ended{Outcome{err}, NoWriter, r.open.number}
	}
	if err := f.decide(r, at, ByProducer, q.Commit, q.Bump); err != nil {
		return q.Refuse(err)
	}
	return r.last.ended()
}

// repeat responds to an End whose writer has no open transaction. notOwner is nil for the current
// writer.
func (q *End) repeat(r *record, notOwner error) Answer {
	if r != nil && r.last.cause != 0 && r.last.writer == q.Writer {
		d := &r.last
		superseded := d.next != r.current
		switch {
		case d.cause == ByProducer && d.commit == q.Commit:
			return d.ended()
		case superseded || d.cause == ByInit:
		case d.cause == ByProducer:
			outcome := "aborted"
			if d.commit {
				outcome = "committed"
			}
			return q.Refuse(fmt.Errorf("the transaction of %q is already %s: %w", q.ID, outcome, partitions.ErrTransactionState))
		case q.Bump && !q.Commit: // the producer accepts the abort, and continues with the next epoch
			return d.ended()
		}
	}
	if notOwner != nil {
		return q.Refuse(notOwner)
	}
	return q.Refuse(r.notOpen())
}

func (d *decision) ended() Answer { return &Ended{Writer: d.next, Number: d.number} }

func (q *Abort) apply(f *StateMachine, at id.Offset) Answer {
	r := f.records[q.ID]
	switch {
	case r == nil:
		return q.Refuse(errNoRecord)
	case r.open.number != 0 && (q.Number == 0 || q.Number == r.open.number):
		if err := f.decide(r, at, ByOperator, false, true); err != nil {
			return q.Refuse(err)
		}
		return r.last.ended()
	case len(r.last.unmarked) > 0 && (q.Number == 0 || q.Number == r.last.number):
		// The caller must not take this transaction for an orphan: it may be committed.
		return q.Refuse(errMarking)
	case q.Number != 0:
		return q.Refuse(fmt.Errorf("transaction %d of %q is not open: %w", q.Number, q.ID, partitions.ErrTransactionState))
	}
	return q.Refuse(r.notOpen())
}

// target names one transaction in a command.
type target struct {
	id     string
	number partitions.TransactionNumber
}

func (t *target) code(c *codec.Coder) {
	codec.Text(c, &t.id)
	codec.Int(c, &t.number)
}

// timeout aborts a transaction if it is still open.
type timeout struct{ target }

func (*timeout) kind() kind { return kindTimeout }

func (k *timeout) apply(f *StateMachine, at id.Offset) Answer {
	r := f.records[k.id]
	if r == nil || r.open.number == 0 || r.open.number != k.number {
		return &Ended{Outcome: Outcome{partitions.ErrTransactionState}}
	}
	return &Ended{Outcome: Outcome{f.decide(r, at, ByTimeout, false, true)}}
}

// done records that all markers of a transaction are applied.
type done struct{ target }

func (*done) kind() kind { return kindDone }

func (k *done) apply(f *StateMachine, _ id.Offset) Answer {
	if r := f.records[k.id]; r != nil && r.last.number == k.number {
		r.last.unmarked = nil
	}
	return &Ended{}
}

// expire forgets an idle transactional id, unless it was used after the given time.
type expire struct {
	id      string
	updated id.Timestamp
}

func (*expire) kind() kind { return kindExpire }

func (k *expire) code(c *codec.Coder) {
	codec.Text(c, &k.id)
	codec.Int(c, &k.updated)
}

func (k *expire) apply(f *StateMachine, _ id.Offset) Answer {
	f.removeIdle(k.id, k.updated)
	return &Ended{}
}

func (r *record) idle() bool { return r.open.number == 0 && len(r.last.unmarked) == 0 }
