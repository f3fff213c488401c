package console

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// Bounds of the page of open transactions.
const (
	maxTransactionPages      = 20 // responses that are read
	maxDescribedTransactions = 20 // the oldest ones, whose partitions are shown
	maxTransactionPartitions = 8  // in one row
)

// transactionsPage lists the open transactions, oldest first.
type transactionsPage struct {
	Rows       []transactionRow
	More       int  // transactions beyond maxRows
	Incomplete bool // not all transactions were read
	At         string
}

type transactionRow struct {
	protocol.Transaction
	Age, Timeout string
	Held         []heldPartition
	MoreHeld     int
}

type heldPartition struct{ Name, Path string }

// heldRow is a partition with an open transaction, on its topic's page.
type heldRow struct {
	protocol.PartitionTransactions
	Partition int32
	Withheld  int64 // offsets from the last stable offset to the high watermark
	Age       string
}

// heldSection is the part of a topic's page that shows open transactions, oldest first.
type heldSection struct {
	Rows []heldRow
	More int // partitions beyond maxRows
}

func ageText(started id.Timestamp) string {
	return span(max(0, time.Since(time.UnixMilli(int64(started)))))
}

// heldOf returns nil for a topic without open transactions.
func heldOf(t *protocol.DescribeTopicResponse) *heldSection {
	var rows []heldRow
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Transactions != nil && p.Transactions.Open > 0 {
			rows = append(rows, heldRow{
				PartitionTransactions: *p.Transactions, Partition: p.Partition,
				Withheld: int64(p.HighWatermark - p.StableOffset()), Age: ageText(p.Transactions.Oldest.Started),
			})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	slices.SortStableFunc(rows, func(a, b heldRow) int { return cmp.Compare(a.Oldest.Started, b.Oldest.Started) })
	return &heldSection{Rows: rows[:min(len(rows), maxRows)], More: max(0, len(rows)-maxRows)}
}

// oldestHeld returns the oldest open transaction of a partition, or of all if partition is "". It
// returns nil if there is none.
func oldestHeld(t *protocol.DescribeTopicResponse, partition string) *heldRow {
	chosen := t.Partitions
	if n, err := parsePartition(partition, len(chosen)); partition != "" && err == nil {
		chosen = chosen[n : n+1]
	}
	if held := heldOf(&protocol.DescribeTopicResponse{Partitions: chosen}); held != nil {
		return &held.Rows[0]
	}
	return nil
}

// usesTransactions reports whether any topic may have markers or aborted records.
func (v *visit) usesTransactions() bool {
	return v.broker.Catalog().Topics.At(transactions.TopicID) != nil
}

func (v *visit) transactions() error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	p := &transactionsPage{At: v.brokerFlag()}
	open, complete, err := v.openTransactions()
	if err != nil {
		return err
	}
	slices.SortFunc(open, func(a, b protocol.Transaction) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.ID, b.ID))
	})
	p.More, p.Incomplete = max(0, len(open)-maxRows), !complete
	for i, t := range open[:len(open)-p.More] {
		row := transactionRow{Transaction: t, Age: ageText(t.Started), Timeout: spanMillis(int64(t.TimeoutMillis))}
		if i < maxDescribedTransactions {
			if err := v.findHeld(&row); err != nil {
				return err
			}
		}
		p.Rows = append(p.Rows, row)
	}
	return v.show("transactions", &pageData{
		Title: "Transactions", Section: "transactions", Command: "transaction list --open", Live: true, Data: p,
	})
}

// openTransactions lists the transactions that have not ended.
func (v *visit) openTransactions() (open []protocol.Transaction, complete bool, err error) {
	req := &protocol.ListTransactionsRequest{States: []string{
		transactions.Ongoing.String(), transactions.PrepareCommit.String(), transactions.PrepareAbort.String(),
	}}
	for range maxTransactionPages {
		resp := new(protocol.ListTransactionsResponse)
		if err := v.request(v.r.Context(), req, resp); err != nil {
			return nil, false, err
		}
		open = append(open, resp.Transactions...)
		if !resp.More {
			return open, true, nil
		}
		req.After = open[len(open)-1].ID
	}
	return open, false, nil
}

// findHeld adds a transaction's partitions to its row, unless it has ended since it was listed.
func (v *visit) findHeld(row *transactionRow) error {
	resp := new(protocol.DescribeTransactionResponse)
	err := v.request(v.r.Context(), &protocol.DescribeTransactionRequest{TransactionalID: row.ID}, resp)
	if errors.Is(err, protocol.CodeUnknownTransactionalID) || err == nil && resp.Number != row.Number {
		return nil
	}
	for _, t := range resp.Partitions {
		for _, n := range t.Partitions {
			if len(row.Held) == maxTransactionPartitions {
				row.MoreHeld++
				continue
			}
			row.Held = append(row.Held, heldPartition{t.Topic + "/" + strconv.Itoa(int(n)), topicPath(t.Topic)})
		}
	}
	return err
}
