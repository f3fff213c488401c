package groups

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

type (
	// pend stores offsets that take effect if their transaction commits. Membership is checked now,
	// and not again when the transaction ends.
	pend struct {
		Commit   commit
		Instance string
		// AnyPartition applies the rule of commitAny.
		AnyPartition bool
		ID           string // the transactional id
		Producer     id.Producer
		Epoch        int16
		Number       partitions.TransactionNumber
	}
	// end is a marker: it ends the producer's transaction with that number, if it is open.
	end struct {
		Producer id.Producer
		Number   partitions.TransactionNumber
		Commit   bool
	}
)

func (c *pend) apply(f *StateMachine, at id.Timestamp) error {
	t, g := f.pending.transactions[c.Producer], f.groups[c.Commit.Group]
	if err := c.checkTransaction(t); err != nil {
		return err
	}
	if g != nil && g.Kind == Share {
		return notConsumerGroup(g.Name, ErrUnknownGroup)
	}
	if err := c.checkMember(g); err != nil {
		return err
	}
	if t != nil && t.Number < c.Number {
		f.endTransaction(t, false, at) // an orphan: see end.apply
		t = nil
	}
	if t == nil {
		f.pending.begin(partitions.OpenTransaction{
			ID: c.ID, Producer: c.Producer, Epoch: c.Epoch, Number: c.Number, Started: at,
		})
	}
	g = f.create(c.Commit.Group)
	if len(g.Members) == 0 {
		g.Emptied = at
	}
	for _, o := range c.Commit.Offsets {
		o.At = at
		f.addPending(g.Name, pendingOffset{Commit: o, producer: c.Producer})
	}
	return nil
}

// checkTransaction compares the command with its producer's open transaction, which may be nil.
func (c *pend) checkTransaction(t *transaction) error {
	switch {
	case c.Number <= 0 || c.ID == "" || c.Commit.Group == "":
		return fmt.Errorf("transactional offsets need a group, a transactional id and a transaction number: %w",
			ErrInvalidRequest)
	case t == nil:
		return nil
	case c.Epoch < t.Epoch:
		return fmt.Errorf("producer %d is at epoch %d, but its offset commit has the older epoch %d: %w",
			c.Producer, t.Epoch, c.Epoch, partitions.ErrFencedProducer)
	case c.Number < t.Number:
		return errTransactionEnded(c.ID, c.Number)
	case c.Number == t.Number && c.ID != t.ID:
		return fmt.Errorf("producer %d, transactional id %q: %w", c.Producer, c.ID, partitions.ErrProducerMismatch)
	}
	return nil
}

func errTransactionEnded(transactionalID string, n partitions.TransactionNumber) error {
	return fmt.Errorf("transaction %d of transactional id %q has already ended: %w",
		n, transactionalID, partitions.ErrTransactionState)
}

// checkMember applies Kafka's rules for TxnOffsetCommit. They differ from mayCommit in three ways:
// a request that names no member is accepted while the group has members, a classic member need not
// wait for its assignment, and a classic member's wrong epoch is never reported as a rebalance.
func (c *pend) checkMember(g *Group) error {
	k := &c.Commit
	switch {
	case k.Epoch < 0 && (g == nil || len(g.Members) == 0 || k.Member == "" && c.Instance == ""):
		return nil
	case g == nil:
		return fmt.Errorf("group %q does not exist, but the offset commit claims group epoch %d: %w: %w",
			k.Group, k.Epoch, ErrStaleEpoch, ErrUnknownGroup)
	}
	m := g.Member(k.Member)
	if g.Kind == Classic {
		if err := g.checkInstance(k.Member, c.Instance); err != nil {
			return err
		}
		if c.Instance != "" && g.instance(c.Instance) == nil {
			m = nil
		}
	}
	if m == nil {
		return fmt.Errorf("group %q, member %q: %w", k.Group, k.Member, ErrUnknownMember)
	}
	epoch, stale := m.Epoch, ErrStaleEpoch
	if g.Kind == Classic && m.Epoch == 0 {
		epoch = g.Epoch
		if k.Epoch == epoch {
			return nil
		}
	} else if k.Epoch == epoch && c.AnyPartition || g.mayCommitTo(m, k.Epoch, k.Offsets) == nil {
		return nil
	} else if !m.UsesClassic() {
		stale = m.staleCommit(k.Epoch)
	}
	return fmt.Errorf("group %q: member %q is at epoch %d, and cannot commit these offsets with epoch %d: %w",
		k.Group, k.Member, epoch, k.Epoch, stale)
}

// apply also aborts an open transaction with a lower number. A coordinator decides nothing until
// the previous transaction's markers are applied, so that one is an orphan: no marker will come.
func (c *end) apply(f *StateMachine, at id.Timestamp) error {
	if t := f.pending.transactions[c.Producer]; t != nil && t.Number <= c.Number {
		f.endTransaction(t, c.Commit && t.Number == c.Number, at)
	}
	return nil
}
