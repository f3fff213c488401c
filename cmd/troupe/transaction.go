package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

func transactionCommand(s *session) *cobra.Command {
	return noun("transaction", "List, describe and abort transactions",
		transactionListCommand(s), transactionDescribeCommand(s), transactionAbortCommand(s))
}

// openStates are the states in which a transaction can hold a partition back.
var openStates = []string{
	transactions.Ongoing.String(), transactions.PrepareCommit.String(), transactions.PrepareAbort.String(),
}

var oneTransactionalID = oneArgument("transactional id")

// openTransactionalIDs completes the id of an open transaction.
func openTransactionalIDs(s *session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (ids []string, err error) {
		listed, err := broker.ListTransactions(ctx, openStates...)
		for _, t := range listed {
			ids = append(ids, t.ID)
		}
		return ids, err
	}
	return s.complete(list, cobra.ShellCompDirectiveNoFileComp)
}

// jsonTransaction is a transactional id with its current or last transaction.
type jsonTransaction struct {
	ID          string  `json:"transactional_id"`
	State       string  `json:"state"`
	Cause       string  `json:"cause,omitempty"`
	Producer    int64   `json:"producer"`
	Epoch       int16   `json:"epoch"`
	Number      int64   `json:"number"`
	Timeout     int32   `json:"timeout_ms"`
	Started     *string `json:"started"` // null in state Empty
	Open        *int64  `json:"open_ms"` // null unless it is open
	Updated     string  `json:"updated"`
	Coordinator string  `json:"coordinator"`
}

func jsonTransactionOf(t *protocol.Transaction, now time.Time) jsonTransaction {
	j := jsonTransaction{
		ID: t.ID, State: t.State, Cause: t.Cause, Producer: int64(t.Producer), Epoch: t.Epoch, Number: t.Number,
		Timeout: t.TimeoutMillis, Updated: terminal.TimeText(t.Updated), Coordinator: terminal.NodeText(t.Coordinator),
	}
	if t.Started != protocol.NoTimestamp {
		j.Started = new(terminal.TimeText(t.Started))
	}
	if slices.Contains(openStates, t.State) {
		j.Open = new(ageOf(t.Started, now).Milliseconds())
	}
	return j
}

// ageOf returns the time since a broker's timestamp, or 0 if this machine's clock is behind it.
func ageOf(t id.Timestamp, now time.Time) time.Duration {
	return max(0, now.Sub(time.UnixMilli(int64(t))))
}

// millisText formats a duration: to the millisecond below a second, otherwise to the second. It
// returns "-" for nil.
func millisText(millis *int64) string {
	if millis == nil {
		return "-"
	}
	d := time.Duration(*millis) * time.Millisecond
	if d >= time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}

// partitionNames returns each partition as TOPIC/N.
func partitionNames(topics []protocol.GroupPartitions) (names []string) {
	for _, t := range topics {
		for _, n := range t.Partitions {
			names = append(names, t.Topic+"/"+strconv.Itoa(int(n)))
		}
	}
	return names
}

// firstNames joins the first n names, and counts the others.
func firstNames(names []string, n int) string {
	if len(names) <= n {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:n], ", "), len(names)-n)
}
