package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

const (
	// longTransaction is the age from which `cluster status` names an open transaction.
	longTransaction = 30 * time.Second
	// maxTransactionNotices limits how many it names.
	maxTransactionNotices = 5
	// transactionNoticeWait keeps an offline coordinator from delaying the status.
	transactionNoticeWait = time.Second
)

// transactionNotices names the oldest open transactions. They are not problems: Flink, for example,
// keeps one open from each checkpoint to the next. It returns what it could read in time.
func transactionNotices(ctx context.Context, broker *client.Client, level int64, now time.Time) (notices []string) {
	if level < int64(catalog.Transactions) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, transactionNoticeWait)
	defer cancel()
	open, _ := broker.ListTransactions(ctx, openStates...) // an offline coordinator is reported as a problem
	open = slices.DeleteFunc(open, func(t protocol.Transaction) bool { return ageOf(t.Started, now) < longTransaction })
	slices.SortFunc(open, func(a, b protocol.Transaction) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.ID, b.ID))
	})
	for i := range open[:min(len(open), maxTransactionNotices)] {
		t, held := jsonTransactionOf(&open[i], now), ""
		if d, err := broker.DescribeTransaction(ctx, t.ID); err == nil && d.Number == t.Number && len(d.Partitions) > 0 {
			held = " and blocks read_committed consumers of " + firstNames(partitionNames(d.Partitions), 3)
		}
		notices = append(notices, fmt.Sprintf("the transaction of %q (%s) has been open for %s%s; its timeout is %s",
			t.ID, t.State, millisText(t.Open), held, millisText(new(int64(t.Timeout)))))
	}
	if more := len(open) - maxTransactionNotices; more > 0 {
		notices = append(notices, fmt.Sprintf("more transactions (%d) have been open for over %v; "+
			"run `troupe transaction list --open`", more, longTransaction))
	}
	return notices
}
