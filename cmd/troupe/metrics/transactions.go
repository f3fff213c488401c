package metrics

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/transactions"
)

const (
	heldName = "troupe_partitions_held_by_transaction_seconds"
	heldHelp = "Age of the open transaction that blocks a partition's read_committed consumers. The leader exports " +
		"it once the age reaches 30 s. Each broker exports at most the 20 partitions with the oldest transactions."
)

var (
	openTransactionsDesc = gauge("troupe_partitions_open_transactions",
		"Open transactions in the partitions that this broker leads. A transaction counts once for each partition.")
	oldestTransactionDesc = gauge("troupe_partitions_oldest_transaction_age_seconds",
		"Age of the oldest open transaction in the partitions that this broker leads, or 0 if there is none.")
	heldDesc = gauge(heldName, heldHelp, "topic", "partition", "transactional_id")

	transactionDescs = []*prometheus.Desc{openTransactionsDesc, oldestTransactionDesc, heldDesc}
)

// The bounds of heldDesc, which keep short transactions from creating series.
const (
	minHeldAge    = 30 * time.Second
	maxHeldSeries = 20
)

// collectTransactions sends the gauges of open transactions.
func collectTransactions(all []partitions.Status, state *catalog.State, now time.Time,
	send func(*prometheus.Desc, float64, ...string)) {
	age := func(s *partitions.Status) time.Duration {
		return max(0, now.Sub(time.UnixMilli(int64(s.OldestTransaction.Started))))
	}
	var held []*partitions.Status
	open, oldest := 0, time.Duration(0)
	for i := range all {
		s := &all[i]
		if !s.Ready || s.OpenTransactions == 0 {
			continue
		}
		open, oldest = open+s.OpenTransactions, max(oldest, age(s))
		if age(s) >= minHeldAge && state.Topics.At(s.Partition.Topic) != nil {
			held = append(held, s)
		}
	}
	send(openTransactionsDesc, float64(open))
	send(oldestTransactionDesc, oldest.Seconds())
	slices.SortStableFunc(held, func(a, b *partitions.Status) int { return cmp.Compare(age(b), age(a)) })
	for _, s := range held[:min(len(held), maxHeldSeries)] {
		send(heldDesc, age(s).Seconds(), string(state.Topics.At(s.Partition.Topic).Name),
			strconv.Itoa(int(s.Partition.Number)), strings.ToValidUTF8(s.OldestTransaction.ID, "?"))
	}
}

// transactionCounters count the decisions of this broker's transaction coordinators.
type transactionCounters struct {
	committed, requested, timedOut, fenced prometheus.Counter
	aborted                                *prometheus.CounterVec
}

func newTransactionCounters() transactionCounters {
	aborted := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_partitions_transactions_aborted_total",
		Help: "Transactions aborted by this broker as coordinator."}, []string{"cause"})
	return transactionCounters{
		committed: counter("troupe_partitions_transactions_committed_total",
			"Transactions committed by this broker as coordinator."),
		aborted: aborted, requested: aborted.WithLabelValues("requested"),
		timedOut: aborted.WithLabelValues("timeout"), fenced: aborted.WithLabelValues("fenced"),
	}
}

// Transacted adds what a transaction coordinator has decided.
func (m *ActorsMeter) Transacted(c transactions.Counts) {
	m.transactions.committed.Add(float64(c.Committed))
	m.transactions.requested.Add(float64(c.Aborted))
	m.transactions.timedOut.Add(float64(c.TimedOut))
	m.transactions.fenced.Add(float64(c.Fenced))
}
