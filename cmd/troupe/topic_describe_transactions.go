package main

import (
	"fmt"
	"strconv"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
)

// jsonOpenTransaction is the oldest open transaction of a partition.
type jsonOpenTransaction struct {
	ID       string `json:"transactional_id"` // empty without permission to describe it
	Producer int64  `json:"producer"`
	Epoch    int16  `json:"epoch"`
	Number   int64  `json:"number"`
	Started  string `json:"started"`
	Open     int64  `json:"open_ms"`
}

// jsonPartitionTransactions describes how transactions affect the consumers of a partition.
type jsonPartitionTransactions struct {
	StableOffset     int64                `json:"last_stable_offset"`
	ReadableEnd      int64                `json:"readable_end"`
	OpenTransactions int32                `json:"open_transactions"`
	Oldest           *jsonOpenTransaction `json:"oldest_transaction,omitempty"`
}

func jsonPartitionTransactionsOf(p *protocol.DescribedPartition) jsonPartitionTransactions {
	j := jsonPartitionTransactions{StableOffset: int64(p.StableOffset()), ReadableEnd: int64(p.ReadableEnd())}
	if p.Transactions != nil && p.Transactions.Open > 0 {
		t := &p.Transactions.Oldest
		j.OpenTransactions, j.Oldest = p.Transactions.Open, &jsonOpenTransaction{
			ID: t.ID, Producer: int64(t.Producer), Epoch: t.Epoch, Number: t.Number,
			Started: terminal.TimeText(t.Started), Open: ageOf(t.Started, time.Now()).Milliseconds(),
		}
	}
	return j
}

// describeOpenTransactions prints the partitions that have an open transaction, if there are any.
func (s *session) describeOpenTransactions(partitions []jsonPartition) error {
	var rows [][]string
	for _, p := range partitions {
		if t := p.Oldest; t != nil {
			rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(p.StableOffset, 10),
				strconv.Itoa(int(p.OpenTransactions)), printable(t.ID), strconv.FormatInt(t.Number, 10), millisText(&t.Open)})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "LAST STABLE OFFSET", "OPEN TRANSACTIONS", "HELD BY", "NUMBER", "OPEN FOR"}
	return terminal.WriteList(s.Out, titles, rows, s.Rows(), "partition")
}
