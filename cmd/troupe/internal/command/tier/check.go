package tier

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/tiercheck"
	"troupe/gateway/client"
)

func tierCheckCommand(s *cli.Session) *cobra.Command {
	var bucket cli.BucketFlags
	command := &cobra.Command{
		Use:   "check [s3://BUCKET/PREFIX]",
		Short: "Test whether a bucket is fit for tiered storage",
		Long: `Test a bucket before you use it for tiered storage. Without an argument, test the one in the cluster
setting remote.storage.url. With an argument, no broker is needed.

The command writes an object of 256 KiB below the prefix, reads a part of it, lists it and deletes it.
It checks that the store rejects an upload that does not match its checksums. It warns of lifecycle
rules that delete or archive objects, and of versioning, if the store reports them. If it cannot
read or interpret the rules, the result is "unknown".

The requests come from this machine, with this command's flags and AWS variables. To test what the
brokers will do, run it on a broker's machine, with that broker's endpoint and credentials.

Exits with status 1 if a check failed. Warnings do not change the status.`,
		Example: `  troupe tier check s3://logs/prod --s3-region eu-west-1
  troupe tier check --s3-endpoint http://127.0.0.1:8333`,
		Args:              atMostOneBucket,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, arguments []string) error {
			if len(arguments) == 0 {
				err := s.WithClient(c.Context(), func(broker *client.Client) error {
					url, err := clusterBucket(c.Context(), broker)
					arguments = []string{url}
					return err
				})
				if err != nil {
					return err
				}
			}
			store, err := openProber(c, &bucket, arguments[0])
			if err != nil {
				return err
			}
			return checkBucket(c.Context(), s, store)
		},
	}
	bucket.Register(command.Flags())
	return command
}

// checkBucket tests a bucket, and prints the results.
func checkBucket(ctx context.Context, s *cli.Session, store objectstore.Prober) (err error) {
	checks := tiercheck.Bucket(ctx, store)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var rows [][]string
	var failed []string
	for _, c := range checks {
		rows = append(rows, []string{c.Name, c.Result, c.Detail})
		if c.Result == tiercheck.Failed {
			failed = append(failed, c.Name)
		}
	}
	if s.Output == "json" {
		err = s.JSON(map[string]any{"url": store.String(), "usable": len(failed) == 0, "checks": checks})
	} else {
		err = s.Table([]string{"CHECK", "RESULT", "DETAIL"}, rows)
	}
	if err == nil && len(failed) > 0 {
		return fmt.Errorf("%v cannot be used for tiered storage; these checks failed: %s", store, strings.Join(failed, ", "))
	}
	return err
}
