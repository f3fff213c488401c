package backup

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// A backup reads committed, so it cannot copy past an open transaction. The records behind one may
// be acknowledged already, and the group offsets in the backup may rely on them. So it waits for the
// transactions that were open when it read the ends.

// defaultTransactionWait is Kafka's default transaction.timeout.ms.
const defaultTransactionWait = time.Minute

const waitingStep = "waiting for open transactions"

// awaitTransactions is listEnds once the topic's open transactions have ended. At the deadline it
// warns about the partitions that still have one.
func (b *creation) awaitTransactions(ctx context.Context, t *Topic) ([]protocol.ListedOffset, error) {
	first, err := b.listEnds(ctx, t)
	for listed := first; err == nil; {
		var blocked []int
		for i := range t.Partitions {
			if l := listed[i]; l.Err != nil || l.TopicID != t.ID {
				return listed, nil // the caller reports it
			} else if l.StableOffset < first[i].LogEnd {
				blocked = append(blocked, i)
			}
		}
		if len(blocked) == 0 || time.Now().After(b.transactionDeadline) {
			for _, i := range blocked {
				b.Observer.Warn(fmt.Sprintf("%v is backed up only to offset %d (its end offset is %d), because "+
					"a transaction is still open; see `troupe transaction list`",
					partitionRef{t, i}, listed[i].StableOffset, first[i].LogEnd))
			}
			return listed, nil
		}
		b.announceWait.Do(func() { b.Observer.Begin(waitingStep, 0) })
		if err = awaitRetry(ctx); err == nil {
			listed, err = b.listEnds(ctx, t)
		}
	}
	return nil, err
}

// readEnd returns the offset after the partition's last committed record below the last stable offset.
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
	return listed[0].Offset, nil
}
