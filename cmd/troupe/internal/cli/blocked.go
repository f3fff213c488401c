package cli

import (
	"context"
	"fmt"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// maxBlockedWarnings limits how many partitions WarnBlocked names.
const maxBlockedWarnings = 3

// WarnBlocked warns that open transactions kept a command from reading a topic to its end.
func (s *Session) WarnBlocked(effect, topic string, blocked []client.BlockedPartition) {
	for _, b := range blocked[:min(len(blocked), maxBlockedWarnings)] {
		fmt.Fprintf(s.Problems, "warning: %s: %v; see `troupe topic describe %s`\n", effect, b, topic)
	}
	if more := len(blocked) - maxBlockedWarnings; more > 0 {
		fmt.Fprintf(s.Problems, "warning: open transactions also hold back %s\n",
			terminal.Plural(int64(more), "other partition"))
	}
}

// NameTransactions fills in the transactions that WarnBlocked will name, if they are still open.
func NameTransactions(ctx context.Context, broker *client.Client, topic string,
	blocked []client.BlockedPartition) []client.BlockedPartition {
	ctx, cancel := context.WithTimeout(ctx, TransactionNoticeWait)
	defer cancel()
	for i := range blocked[:min(len(blocked), maxBlockedWarnings)] {
		b := &blocked[i]
		described, err := broker.DescribePartitions(ctx, topic, b.Partition)
		if err != nil || len(described.Partitions) == 0 {
			break
		}
		if t := described.Partitions[0].Transactions; t != nil && t.StableOffset == b.StableOffset {
			b.Transaction = t.Oldest
		}
	}
	return blocked
}

const (
	// LongTransaction is the age from which `cluster status` names an open transaction.
	LongTransaction = 30 * time.Second
	// MaxTransactionNotices limits how many it names.
	MaxTransactionNotices = 5
	// TransactionNoticeWait keeps an offline coordinator from delaying the status.
	TransactionNoticeWait = time.Second
)
