package real

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/groups"
	"troupe/partitions/transactions"
)

// Transactions is the part of a report that covers the transactional workload.
type Transactions struct {
	Committed, Aborted, Abandoned, Unknown int // transactions
	Records, Copies                        int // committed records of writers and of copiers at the end
	Compacted                              int // committed records that compaction removed
}

func (t *Transactions) print(line func(name, format string, arguments ...any)) {
	line("txns", "%d committed, %d aborted, %d abandoned, %d with unknown outcome; "+
		"%d original and %d copied records remain; %d records removed by compaction",
		t.Committed, t.Aborted, t.Abandoned, t.Unknown, t.Records, t.Copies, t.Compacted)
}

var (
	errHanging    = errors.New("blocked by a hanging transaction")
	errNoCommits  = errors.New("not committing transactions")
	errBadCopies  = errors.New("not copying exactly once")
	errUnreadable = errors.New("not readable")
)

// txnSettleTimeout bounds each wait at the end. It allows for a client's own timeouts and a rebalance.
const txnSettleTimeout = settleTimeout + 2*txnClientTimeout

// txnReplicated are the topics that must have all their replicas before a fault destroys one.
var txnReplicated = append([]string{string(transactions.TopicName), string(groups.TopicName)}, txnTopics...)

// createTransactional creates the workload's topics.
func (r *run) createTransactional(ctx context.Context, c *client.Client) error {
	for _, topic := range txnTopics {
		settings := r.topicSettings(nil)
		if topic == txnTableTopic {
			settings = r.topicSettings(compactedSettings)
		}
		if _, err := c.CreateTopic(ctx, topic, txnPartitions, settings); err != nil {
			return err
		}
	}
	r.report.Transactions = new(Transactions)
	// The first use creates the coordinators' topics.
	return r.until(ctx, settleTimeout, errNoCommits, func(ctx context.Context, c *client.Client) string {
		if err := c.Transact(ctx, func(*client.Tx) error { return nil }); err != nil {
			return err.Error()
		}
		group, err := c.Group(ctx, "torture-setup", []string{txnSourceTopic})
		if err != nil {
			return err.Error()
		}
		group.Close()
		return ""
	})
}

func (r *run) kafkaListeners() (all []string) {
	for _, b := range r.brokers {
		all = append(all, b.kafka)
	}
	return all
}

// checkTransactions ends the transactional workload after the last fault. Every writer must commit
// again, the groups must finish their copies, and all transactions must end without an operator.
func (r *run) checkTransactions(ctx context.Context) error {
	l := r.txns
	if l == nil {
		return nil
	}
	if err := r.awaitCommits(ctx); err != nil {
		return err
	}
	l.writing.stop()
	// This reveals the transactions that committed without an acknowledgement.
	if err := r.readStable(ctx, otherReader, txnSourceTopic); err != nil {
		return err
	}
	err := r.until(ctx, txnSettleTimeout, errBadCopies, func(context.Context, *client.Client) string {
		if invariant, evidence := l.history.checkCopies(); invariant == "missing-copy" {
			return evidence
		}
		return "" // checkFinal reports a duplicate
	})
	if err != nil {
		return err
	}
	l.copying.stop()
	if err := r.until(ctx, txnSettleTimeout, errHanging, unfinishedTransaction); err != nil {
		return err
	}
	if err := r.readStable(ctx, finalReader, txnTopics...); err != nil {
		return err
	}
	l.reading.stop()
	l.history.checkFinal()
	return nil
}

// awaitCommits waits until every writer has committed another transaction.
func (r *run) awaitCommits(ctx context.Context) error {
	var before []int64
	for _, w := range r.txns.writers {
		before = append(before, w.commits.Load())
	}
	return r.until(ctx, txnSettleTimeout, errNoCommits, func(context.Context, *client.Client) string {
		for i, w := range r.txns.writers {
			if w.commits.Load() > before[i] {
				continue
			}
			if err := w.lastError.Load(); err != nil {
				return fmt.Sprintf("the last error of %s was: %v", w.name, *err)
			}
			return w.name + " has reported no error"
		}
		return ""
	})
}

// readStable waits until the topics have no open transaction, and reads them.
func (r *run) readStable(ctx context.Context, reader txnReader, topics ...string) error {
	for _, topic := range topics {
		err := r.until(ctx, txnSettleTimeout, errHanging, func(ctx context.Context, c *client.Client) string {
			listed, err := c.ListOffsets(ctx, topic, client.FromEnd())
			if err != nil {
				return err.Error()
			}
			return unstablePartition(listed)
		})
		if err != nil {
			return err
		}
		err = r.until(ctx, txnSettleTimeout, errUnreadable, func(ctx context.Context, c *client.Client) string {
			if err := r.txns.readTopic(ctx, c, reader, topic); err != nil {
				return err.Error()
			}
			return ""
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// unstablePartition describes a partition that has an open transaction, or returns "".
func unstablePartition(listed []protocol.ListedOffset) string {
	for _, p := range listed {
		switch {
		case p.Err != nil:
			return fmt.Sprintf("%s/%d: %v", p.Topic, p.Partition, p.Err)
		case p.StableOffset != p.LogEnd:
			return fmt.Sprintf("%s/%d has last stable offset %d and ends at %d", p.Topic, p.Partition, p.StableOffset, p.LogEnd)
		}
	}
	return ""
}

// unfinishedTransaction describes a transaction that its coordinator has not completed, or returns "".
func unfinishedTransaction(ctx context.Context, c *client.Client) string {
	all, err := c.ListTransactions(ctx)
	if err != nil {
		return err.Error()
	}
	for _, t := range all {
		if !slices.Contains([]string{"Empty", "CompleteCommit", "CompleteAbort"}, t.State) {
			return fmt.Sprintf("%s has been in state %s since %v", t.ID, t.State, time.UnixMilli(int64(t.Updated)).UTC())
		}
	}
	return ""
}

// countTransactions stops the transactional clients and completes the report.
func (r *run) countTransactions() {
	if r.txns != nil {
		r.txns.stop()
		r.txns.history.count(r.report.Transactions)
	}
}
