package replica

import (
	"slices"

	"troupe/partitions"
)

// TransactionReplay derives the state of transactions from a log's entries, as a new replica does.
//
// An offline repair needs it. The repair replaces lost entries with a gap, which aborts the open
// transactions, but keeps the checkpoints after the gap, because they have state that the lost
// entries set. Unless those checkpoints abort the same transactions, the repaired replica and the
// replicas that copy its log later disagree about which records are committed.
type TransactionReplay struct {
	applied applied
	aborted partitions.AbortedRanges
}

// NewTransactionReplay starts a replay at the checkpoint that the log continues from.
func NewTransactionReplay(base *partitions.Checkpoint) *TransactionReplay {
	r := &TransactionReplay{applied: newApplied(DefaultLimits.Producers)}
	r.applied.restore(base)
	return r
}

// Apply applies the next entry. The error unwraps to ErrDamaged.
func (r *TransactionReplay) Apply(e partitions.Entry) error {
	if e.Type == partitions.EntryConfiguration || e.Type == partitions.EntryCompaction {
		e.Type = partitions.EntryEmpty // it does not affect transactions, and may depend on a lost entry
	}
	if err := r.applied.step(e); err != nil {
		return err
	}
	r.aborted.Recent = append(r.aborted.Recent, r.applied.aborted...)
	if len(r.aborted.Recent) >= DefaultLimits.AbortedRanges {
		r.aborted.Seal(e.Index, r.applied.stable())
	}
	return nil
}

// Correct returns a copy of c with the replayed state of transactions. c must be the checkpoint of the
// last applied entry. All files of aborted ranges in the result are unsaved.
func (r *TransactionReplay) Correct(c partitions.Checkpoint) *partitions.Checkpoint {
	table := r.applied.transactions
	table.used = true // also if all entries of transactions are lost
	c.Transactions, c.Aborted, c.Producers = table.snapshot(), r.aborted.Clipped(), slices.Clone(c.Producers)
	for i := range c.Producers {
		if s := r.applied.producers.find(c.Producers[i].Producer); s != nil {
			c.Producers[i].Ended = max(c.Producers[i].Ended, s.Ended)
		}
	}
	return &c
}
