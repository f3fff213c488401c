package transaction

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

type abortFlags struct {
	partition string
	number    int64
}

func transactionAbortCommand(s *cli.Session) *cobra.Command {
	var flags abortFlags
	command := &cobra.Command{
		Use:   "abort (ID | --partition TOPIC/N)",
		Short: "Abort an open transaction",
		Long: `Abort an open transaction now, instead of waiting for its timeout. Its records and offsets are discarded in
all partitions, and its producer must initialize again. A committed transaction cannot be aborted.

With --partition, the command aborts the oldest open transaction of that partition. This also ends an orphan: a
transaction that its coordinator has no record of, because __transactions has lost data. An orphan is aborted only
in the given partition.

A running producer may start its next transaction before the command arrives. To avoid aborting the wrong one,
pass the --number that "troupe transaction describe" or "troupe topic describe" shows.

Do not abort the transaction of a Flink job that will resume from a checkpoint: its records would be lost.`,
		Example: `  troupe transaction abort payments-1
  troupe transaction abort --partition orders/3 --number 1207`,
		Args: func(c *cobra.Command, arguments []string) error {
			if flags.partition == "" {
				return oneTransactionalID(c, arguments)
			}
			if len(arguments) > 0 {
				return fmt.Errorf("--partition cannot be combined with a transactional id; usage: %s", c.UseLine())
			}
			return nil
		},
		ValidArgsFunction: openTransactionalIDs(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return abortTransaction(c.Context(), s, arguments, flags)
		},
	}
	command.Flags().StringVarP(&flags.partition, "partition", "p", "",
		"abort the oldest open transaction of this partition, given as TOPIC/N")
	command.Flags().Int64Var(&flags.number, "number", 0, "abort the transaction only if it has this number; 0 means any")
	return command
}

func abortTransaction(ctx context.Context, s *cli.Session, arguments []string, flags abortFlags) error {
	if flags.number < 0 {
		return terminal.Usagef("invalid value %d for --number: must not be negative", flags.number)
	}
	abort := func(broker *client.Client) (*protocol.AbortedTransaction, error) {
		return broker.AbortTransaction(ctx, arguments[0], flags.number)
	}
	if flags.partition != "" {
		topic, partition, err := cli.ParsePartition(flags.partition)
		if err != nil {
			return err
		}
		abort = func(broker *client.Client) (*protocol.AbortedTransaction, error) {
			return broker.AbortPartitionTransaction(ctx, topic, partition, flags.number)
		}
	}
	return s.WithClient(ctx, func(broker *client.Client) error {
		t, err := abort(broker)
		switch {
		case err != nil:
			return err
		case s.Output == "json":
			return s.JSON(map[string]any{"transactional_id": t.ID, "number": t.Number, "aborted": true, "orphan": t.Orphan})
		case t.Orphan:
			fmt.Fprintf(s.Out, "aborted orphaned transaction %d of %s in partition %s; other partitions are unchanged\n",
				t.Number, view.Printable(t.ID), flags.partition)
		default:
			fmt.Fprintf(s.Out, "aborted transaction %d of %s\n", t.Number, view.Printable(t.ID))
		}
		return nil
	})
}
