package transaction

import (
	"context"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
)

// Command returns `troupe transaction`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("transaction", "List, describe and abort transactions",
		transactionListCommand(s), transactionDescribeCommand(s), transactionAbortCommand(s))
}

var oneTransactionalID = cli.OneArgument("transactional id")

// openTransactionalIDs completes the id of an open transaction.
func openTransactionalIDs(s *cli.Session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (ids []string, err error) {
		listed, err := broker.ListTransactions(ctx, view.OpenStates...)
		for _, t := range listed {
			ids = append(ids, t.ID)
		}
		return ids, err
	}
	return s.Complete(list, cobra.ShellCompDirectiveNoFileComp)
}
