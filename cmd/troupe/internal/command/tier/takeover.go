package tier

import (
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

const tierTakeoverHelp = `Make this cluster the owner of its bucket, and adopt what was uploaded after its data directories were
copied. Run it after you have restored all brokers from snapshots, before clients connect. A cluster
also needs it after every broker's data directory was moved or copied. After all brokers have restarted
at new addresses, it ends the week in which no records are deleted from the bucket. It needs the cluster
secret, and can be repeated.

The command waits about 10 seconds for the present owner, and fails if that is running. An owner that is
only stopped loses the bucket, so do not run it in a drill. Give a drill a copy of the bucket instead.

With a URL, the cluster changes to that bucket, and leaves the old one as it is. The new one must have all
tiered records, unless you add --accept-loss. Then ` + "`troupe tier repair`" + ` gives up the missing ones.

If clients have written since the restore, a partition and the bucket may have different records at the
same offsets. Such a partition is left unchanged until you choose:
  --keep bucket   the local records at those offsets are lost, so consume them first
  --keep local    the newer segments stay in the bucket as orphans, which clients cannot read

Exits with status 10 if a partition still has a problem.`

var keepActions = map[string]protocol.TierAction{
	"": protocol.TierAdopt, "bucket": protocol.TierKeepBucket, "local": protocol.TierKeepLocal,
}

func tierTakeoverCommand(s *cli.Session) *cobra.Command {
	var keep string
	var acceptLoss bool
	command := &cobra.Command{
		Use:   "takeover [s3://BUCKET/PREFIX]",
		Short: "Take over the bucket after a restore from snapshots, or replace a lost one",
		Long:  tierTakeoverHelp,
		Example: `  troupe tier takeover --secret-file secret
  troupe tier takeover s3://new-logs/prod --accept-loss --secret-file secret`,
		Args:              atMostOneBucket,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, arguments []string) error {
			ctx, url := c.Context(), append(arguments, "")[0]
			action, valid := keepActions[keep]
			switch {
			case !valid:
				return terminal.Usagef("--keep must be bucket or local, not %q", keep)
			case len(arguments) > 0 && url == "":
				return terminal.Usagef("the URL is empty; leave it out to take over the cluster's present bucket")
			}
			var taken *protocol.TakeOverBucketResponse
			err := s.WithClient(ctx, func(broker *client.Client) (err error) {
				taken, err = broker.TakeOverBucket(ctx, url, acceptLoss)
				return err
			}, client.WithRequestTimeout(cli.BucketChangeTimeout))
			if err != nil {
				return err
			}
			fmt.Fprintf(s.Problems, "this cluster now owns %s\n", view.Printable(taken.URL))
			return repairTiered(ctx, s, action, taken.Topics)
		},
	}
	command.Flags().StringVar(&keep, "keep", "", "which records to keep in a conflict: bucket or local")
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false, "accept a bucket that lacks tiered records")
	_ = command.RegisterFlagCompletionFunc("keep",
		cobra.FixedCompletions([]string{"bucket", "local"}, cobra.ShellCompDirectiveNoFileComp))
	return command
}

func tierAbandonCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "abandon",
		Short: "Stop removing the objects of deleted topics",
		Long: `Stop the removal of deleted topics' objects, if the bucket is lost or denies deletes. The command
deletes nothing. It prints the prefixes that may still have objects, for you to empty.`,
		Example: "  troupe tier abandon",
		Args:    cobra.NoArgs,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			prefixes, err := broker.AbandonPurges(c.Context())
			switch {
			case err != nil:
				return err
			case s.Output == "json":
				return s.JSON(map[string]any{"prefixes": append([]string{}, prefixes...)})
			case len(prefixes) == 0:
				fmt.Fprintln(s.Problems, "no removal is in progress")
			}
			for _, prefix := range prefixes {
				fmt.Fprintln(s.Out, view.Printable(prefix))
			}
			return nil
		}),
	}
}
