package metrics

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

func TestTransactionGauges(t *testing.T) {
	state := new(catalog.State)
	state.Topics = state.Topics.With(16, &catalog.Topic{ID: 16, Name: "orders"})
	status := func(number int32, leads bool, open int, transactionalID string, started id.Timestamp) partitions.Status {
		return partitions.Status{
			Partition: id.Partition{Topic: 16, Number: number}, Ready: leads, OpenTransactions: open,
			OldestTransaction: partitions.OpenTransaction{ID: transactionalID, Started: started},
		}
	}
	all := []partitions.Status{
		status(0, true, 2, "young", 99_000), status(1, false, 5, "follower", 0), status(2, true, 0, "", 0),
		status(3, true, 1, "long", 60_000), status(4, true, 1, "old\xff", 10_000),
	}
	var got []string
	names := map[*prometheus.Desc]string{openTransactionsDesc: "open", oldestTransactionDesc: "oldest", heldDesc: "held"}
	send := func(d *prometheus.Desc, v float64, labels ...string) {
		got = append(got, fmt.Sprint(names[d], labels, v))
	}
	collectTransactions(all, state, time.UnixMilli(100_000), send)
	want := []string{"open[] 4", "oldest[] 90", "held[orders 4 old?] 90", "held[orders 3 long] 40"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	got = nil
	collectTransactions(slices.Repeat(all, 100), state, time.UnixMilli(100_000), send)
	if len(got) != 2+maxHeldSeries {
		t.Errorf("%d series for 200 held partitions", len(got))
	}
}

func TestTransactionCounters(t *testing.T) {
	m := New("test", 3)
	m.Actors.Transacted(transactions.Counts{Committed: 1, Aborted: 2, TimedOut: 3, Fenced: 4})
	const aborted = "troupe_partitions_transactions_aborted_total"
	awaitSamples(t, m, map[string]string{
		"troupe_partitions_transactions_committed_total": "1", aborted + `{cause="requested"}`: "2",
		aborted + `{cause="timeout"}`: "3", aborted + `{cause="fenced"}`: "4",
	})
}
