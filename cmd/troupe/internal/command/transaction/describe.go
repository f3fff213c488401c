package transaction

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

func transactionDescribeCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "describe ID",
		Short: "Show the current or last transaction of a transactional id",
		Long: `Show the current or last transaction of a transactional id. For an open transaction, the command lists
its partitions. For a transaction that is being committed or aborted, it lists the partitions that still need a
marker. If a partition of __groups is listed, the transaction includes consumer offsets.

To find the transaction that blocks a partition's read_committed consumers, use "troupe topic describe".`,
		Example:           "  troupe transaction describe payments-1",
		Args:              oneTransactionalID,
		ValidArgsFunction: openTransactionalIDs(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			t, err := broker.DescribeTransaction(c.Context(), arguments[0])
			if err != nil {
				return err
			}
			return printTransaction(s, t)
		}),
	}
	s.AllFlag(command)
	return command
}

type jsonTransactionPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func printTransaction(s *cli.Session, t *protocol.Transaction) error {
	j, all, rows := view.JSONTransactionOf(t, time.Now()), []jsonTransactionPartition{}, [][]string{}
	for _, topic := range t.Partitions {
		for _, n := range topic.Partitions {
			all = append(all, jsonTransactionPartition{topic.Topic, n})
			rows = append(rows, []string{topic.Topic, strconv.Itoa(int(n))})
		}
	}
	if s.Output == "json" {
		return s.JSON(struct {
			view.JSONTransaction
			Partitions []jsonTransactionPartition `json:"partitions"`
		}{j, all})
	}
	fmt.Fprintf(s.Out, "transactional id %s is in state %s\nproducer %d, epoch %d, timeout %s, coordinator %s\n",
		view.Printable(j.ID), j.State, j.Producer, j.Epoch, view.MillisText(new(int64(j.Timeout))), j.Coordinator)
	if j.Number > 0 && j.Started != nil {
		fmt.Fprintf(s.Out, "transaction %d started at %s", j.Number, *j.Started)
		if j.Open != nil {
			fmt.Fprintf(s.Out, " and has been open for %s", view.MillisText(j.Open))
		}
		fmt.Fprintln(s.Out, causeTexts[j.Cause])
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return display.WriteList(s.Out, []string{"TOPIC", "PARTITION"}, rows, s.Rows(), "partition")
}

var causeTexts = map[string]string{
	"producer": "; its producer ended it",
	"timeout":  "; it timed out",
	"fenced":   "; it was aborted because a producer initialized the id again",
	"operator": "; an operator aborted it",
}

func transactionListCommand(s *cli.Session) *cobra.Command {
	var open bool
	command := &cobra.Command{
		Use:   "list",
		Short: "List transactional ids and the state of their transactions",
		Long: `List the transactional ids that you are authorized to describe, including those of Kafka clients.

  Empty                          the producer has not started a transaction
  Ongoing                        a transaction is open
  PrepareCommit, PrepareAbort    the outcome is decided, and the transaction markers are being written
  CompleteCommit, CompleteAbort  the last transaction has ended

The ENDED BY column shows what ended the transaction: producer, timeout, fenced (another producer took over the id)
or operator.`,
		Example: `  troupe transaction list
  troupe transaction list --open --output json`,
		Args: cli.OnlySubcommands,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			var states []string
			if open {
				states = view.OpenStates
			}
			listed, err := broker.ListTransactions(c.Context(), states...)
			if err != nil {
				return err
			}
			return printTransactions(s, listed, open)
		}),
	}
	command.Flags().BoolVar(&open, "open", false, "list only transactions that have not ended")
	s.AllFlag(command)
	return command
}

func printTransactions(s *cli.Session, listed []protocol.Transaction, open bool) error {
	all, rows, now := []view.JSONTransaction{}, [][]string{}, time.Now()
	for i := range listed {
		t := view.JSONTransactionOf(&listed[i], now)
		all = append(all, t)
		rows = append(rows, []string{view.Printable(t.ID), t.State, view.MillisText(t.Open), view.MillisText(new(int64(t.Timeout))),
			view.Printable(t.Cause), strconv.FormatInt(t.Producer, 10), strconv.Itoa(int(t.Epoch))})
	}
	switch {
	case s.Output == "json":
		return s.JSON(map[string]any{"transactions": all})
	case len(all) == 0 && open:
		fmt.Fprintln(s.Out, "no open transactions")
		return nil
	case len(all) == 0:
		fmt.Fprintln(s.Hints(s.Out), "no transactional ids found; create one with `troupe produce TOPIC --transaction ID`")
		return nil
	}
	titles := []string{"TRANSACTIONAL ID", "STATE", "OPEN FOR", "TIMEOUT", "ENDED BY", "PRODUCER", "EPOCH"}
	return display.WriteList(s.Out, titles, rows, s.Rows(), "transactional id")
}
