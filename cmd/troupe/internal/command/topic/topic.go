package topic

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// Command returns `troupe topic`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("topic", "Manage topics and look up keys",
		topicCreateCommand(s), topicListCommand(s), topicDescribeCommand(s), topicAlterCommand(s), topicTrimCommand(s),
		topicCompactCommand(s), topicGetCommand(s), topicDeleteKeyCommand(s), topicDeleteCommand(s),
		topicUndeleteCommand(s), topicPurgeCommand(s))
}

// settingsHelp lists the settings a topic can have.
func settingsHelp() string { return cli.DescribeSettings(catalog.Settings()) }

// describeClusterIfAllowed describes the cluster, or returns an empty description if the user lacks
// that permission. Topic commands work without it.
func describeClusterIfAllowed(ctx context.Context, broker *client.Client) (*client.DescribeClusterResponse, error) {
	cluster, err := broker.DescribeCluster(ctx)
	if errors.Is(err, client.CodeNotAuthorized) {
		return new(client.DescribeClusterResponse), nil
	}
	return cluster, err
}
