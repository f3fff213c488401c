package broker

import (
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

func TestOrphans(t *testing.T) {
	state := new(catalog.State)
	state.Topics = state.Topics.With(16, &catalog.Topic{ID: 16, Name: "orders"})
	now := time.UnixMilli(100_000)
	open := []partitions.Status{{
		Partition: id.Partition{Topic: 16, Number: 3}, Ready: true, OpenTransactions: 1,
		OldestTransaction: partitions.OpenTransaction{ID: "pay", Number: 7, Started: 10_000},
	}}
	in := func(s transactions.State, n partitions.TransactionNumber) *transactions.Described {
		return &transactions.Described{Transaction: transactions.Transaction{State: s, Number: n}}
	}
	failed := func(err error) *transactions.Described {
		return &transactions.Described{Outcome: transactions.Outcome{Err: err}}
	}
	for name, c := range map[string]struct {
		response *transactions.Described
		orphan   bool
	}{
		"open": {in(transactions.Ongoing, 7), false}, "decided": {in(transactions.PrepareCommit, 7), false},
		"offline": {failed(partitions.ErrNotReady), false}, "silent": {nil, false},
		"ended": {in(transactions.CompleteAbort, 7), true}, "another": {in(transactions.Ongoing, 9), true},
		"unknown id": {failed(transactions.ErrUnknownID), true},
	} {
		var o orphans
		describe := func(string) *transactions.Described { return c.response }
		o.check(open, state, now, describe)
		if o.problems() != nil {
			t.Errorf("%s: reported at the first check: %q", name, o.problems())
		}
		o.check(open, state, now, describe)
		got := strings.Join(o.problems(), "\n")
		if c.orphan != strings.Contains(got,
			`"pay" has blocked read_committed consumers of partition orders/3 for 1m30s`) ||
			c.orphan != strings.Contains(got, "abort --partition orders/3 --number 7") {
			t.Errorf("%s: problems %q", name, got)
		}
		o.check(nil, state, now, describe)
		if o.problems() != nil {
			t.Errorf("%s: reported after it has ended: %q", name, o.problems())
		}
	}
}
