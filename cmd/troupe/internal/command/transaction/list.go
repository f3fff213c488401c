package transaction

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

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
		RunE: func(c *cobra.Command, _ []string) error {
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				var states []string
				if open {
					states = view.OpenStates
				}
				listed, err := broker.ListTransactions(c.Context(), states...)
				if err != nil {
					return err
				}
				return printTransactions(s, listed, open)
			})
		},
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
		fmt.Fprintln(s.Out, "no transactional ids found; create one with `troupe produce TOPIC --transaction ID`")
		return nil
	}
	titles := []string{"TRANSACTIONAL ID", "STATE", "OPEN FOR", "TIMEOUT", "ENDED BY", "PRODUCER", "EPOCH"}
	return terminal.WriteList(s.Out, titles, rows, s.Rows(), "transactional id")
}
