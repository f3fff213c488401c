package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A backup reads only committed records, so it cannot copy past an open transaction. Records after
// the start of one may already be acknowledged, and the group offsets in the backup may rely on
// them. The backup therefore waits for the transactions that were open when it read the end
// offsets.

// defaultTransactionWait is Kafka's default transaction.timeout.ms.
const defaultTransactionWait = time.Minute

// quietWait is how long a backup waits for transactions before it warns about the wait.
const quietWait = 5 * time.Second

const waitingStep = "waiting for open transactions"

// awaitTransactions calls listEnds until the transactions that were open at the first call have
// ended, or until the deadline. It returns the first and the last result.
func (b *creation) awaitTransactions(ctx context.Context, t *Topic) (first, last []protocol.ListedOffset, err error) {
	began := time.Now()
	first, err = b.listEnds(ctx, t)
	for last = first; err == nil; {
		blocked := false
		for i := range t.Partitions {
			if last[i].Err != nil || last[i].TopicID != t.ID {
				return first, last, nil // the caller reports it
			}
			blocked = blocked || last[i].StableOffset < first[i].LogEnd
		}
		if !blocked || time.Now().After(b.transactionDeadline) {
			return first, last, nil
		}
		b.announceWait.Do(func() { b.Observer.Begin(waitingStep, 0) })
		if time.Since(began) > quietWait {
			b.warnOfWait.Do(func() {
				b.Observer.Warn(fmt.Sprintf("waiting up to %v for open transactions in topic %s; see "+
					"`troupe transaction list`", time.Until(b.transactionDeadline).Round(time.Second), t.Name))
			})
		}
		if err = awaitRetry(ctx); err == nil {
			last, err = b.listEnds(ctx, t)
		}
	}
	return nil, nil, err
}

// checkOpenTransactions records an omission if an open transaction has kept the backup from copying
// acknowledged records. The transaction's own records are not committed, so they do not count.
func (p *partitionCopy) checkOpenTransactions(ctx context.Context) error {
	bounds := p.partition()
	from, until := max(p.stableEnd, bounds.End), bounds.logEnd()
	if from >= until {
		return nil
	}
	uncommitted, err := p.onlyOpenTransactions(ctx, from, until)
	if err != nil || uncommitted {
		return err
	}
	bounds.Omitted = append(bounds.Omitted, OmittedRange{First: from, Next: until, Cause: OmittedOpenTransaction})
	p.Observer.Warn(fmt.Sprintf("%v is backed up only to offset %d (its end offset is %d), because "+
		"a transaction is still open; see `troupe transaction list`", p.partitionRef, from, until))
	return nil
}

// onlyOpenTransactions reports whether all records in a range belong to open transactions. The broker
// does not show which transaction a marker ends, so any marker counts as a commit. That includes
// markers after the range, because they are written after a commit is acknowledged.
func (p *partitionCopy) onlyOpenTransactions(ctx context.Context, from, until id.Offset) (bool, error) {
	for at, end := from, until; at < end; {
		fetched, err := p.client.FetchUncommittedBatches(ctx, p.topic.Name, p.topic.ID, int32(p.number), at,
			int32(chunkBytes(p.throttle.Rate)))
		if errors.Is(err, protocol.CodeOffsetOutOfRange) || err == nil && len(fetched.Batches) == 0 {
			return false, nil
		} else if err != nil {
			return false, err
		}
		if at == from {
			end = max(end, fetched.LogEnd)
		}
		size := 0
		for _, b := range fetched.Batches {
			h, err := batch.ParseHeader(b)
			if err != nil {
				return false, fmt.Errorf("%v: %w", p.partitionRef, err)
			}
			if h.Records == 0 || !h.Transactional() && h.BaseOffset < until {
				return false, nil
			}
			at, size = h.NextOffset(), size+len(b)
		}
		if err := p.throttle.Wait(ctx, size); err != nil {
			return false, err
		}
	}
	return true, nil
}

// readEnd returns the offset after the partition's last committed record below the last stable offset.
// It updates p.stableEnd, so the caller must copy the partition up to the result.
func (p *partitionCopy) readEnd(ctx context.Context) (id.Offset, error) {
	listed, err := p.client.ListOffsets(ctx, p.topic.Name, client.FromEnd(), int32(p.number))
	switch {
	case err != nil:
		return 0, err
	case listed[0].TopicID != p.topic.ID:
		return 0, protocol.CodeTopicRecreated
	case listed[0].Err != nil:
		return 0, fmt.Errorf("%v: %w", p.partitionRef, listed[0].Err)
	}
	p.stableEnd = max(p.stableEnd, listed[0].StableOffset)
	return listed[0].Offset, nil
}
