package main

import (
	"context"
	"fmt"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// maxBlockedWarnings limits how many partitions warnBlocked names.
const maxBlockedWarnings = 3

// warnBlocked warns that open transactions kept a command from reading a topic to its end.
func (s *session) warnBlocked(effect, topic string, blocked []client.BlockedPartition) {
	for _, b := range blocked[:min(len(blocked), maxBlockedWarnings)] {
		fmt.Fprintf(s.Problems, "warning: %s: %v; see `troupe topic describe %s`\n", effect, b, topic)
	}
	if more := len(blocked) - maxBlockedWarnings; more > 0 {
		fmt.Fprintf(s.Problems, "warning: open transactions also hold back %s\n",
			terminal.Plural(int64(more), "other partition"))
	}
}

// nameTransactions fills in the transactions that warnBlocked will name, if they are still open.
func nameTransactions(ctx context.Context, broker *client.Client, topic string,
	blocked []client.BlockedPartition) []client.BlockedPartition {
	ctx, cancel := context.WithTimeout(ctx, transactionNoticeWait)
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
