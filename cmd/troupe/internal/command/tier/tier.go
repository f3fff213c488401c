package tier

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// Command returns `troupe tier`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("tier", "Test the bucket of tiered storage, and verify and repair its objects",
		tierCheckCommand(s), tierVerifyCommand(s), tierRepairCommand(s), tierCleanCommand(s), tierTakeoverCommand(s),
		tierAbandonCommand(s))
}

// clusterBucket returns the URL of the cluster's bucket for tiered storage.
func clusterBucket(ctx context.Context, broker *client.Client) (string, error) {
	settings, err := broker.ClusterSettings(ctx, nil, nil)
	if err == nil && settings[catalog.RemoteStorageURL] == "" {
		err = errors.New("this cluster has no bucket for tiered storage; test one with `troupe tier check " +
			"s3://BUCKET/PREFIX`, and then run `troupe cluster settings --set " + catalog.RemoteStorageURL +
			"=s3://BUCKET/PREFIX`")
	}
	return settings[catalog.RemoteStorageURL], err
}

// openProber returns the bucket at a URL, without contacting it.
func openProber(c *cobra.Command, f *cli.BucketFlags, url string) (objectstore.Prober, error) {
	for _, name := range cli.BucketFlagNames {
		if err := cli.RejectEmpty(c.Flags().Lookup(name)); err != nil {
			return nil, err
		}
	}
	store, err := objectstore.OpenProber(url, f.Options)
	if err != nil {
		return nil, terminal.Usagef("%v", err)
	}
	return store, nil
}

// atMostOneBucket accepts no argument, or the URL of a bucket.
func atMostOneBucket(c *cobra.Command, arguments []string) error {
	if len(arguments) > 1 {
		return fmt.Errorf("expected at most one bucket, got %d arguments; usage: %s", len(arguments), c.UseLine())
	}
	return nil
}
