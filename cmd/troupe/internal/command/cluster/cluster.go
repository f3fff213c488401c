package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// Command returns `troupe cluster`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("cluster", "Inspect the cluster, reassign partitions and remove brokers",
		clusterStatusCommand(s), clusterNodesCommand(s), clusterSettingsCommand(s),
		clusterPartitionsCommand(s), clusterVerifyCommand(s), clusterAssignCommand(s), clusterTransferCommand(s), clusterRebalanceCommand(s),
		clusterDrainCommand(s), clusterDecommissionCommand(s), clusterRecoverCommand(s), clusterAdoptCommand(s),
		clusterReadmitCommand(s), clusterDemoteCommand(s), clusterPromoteCommand(s))
}

// oneBroker requires exactly one argument, a broker ID.
func oneBroker(c *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return fmt.Errorf("`%s` takes one broker ID or unique ID prefix, got %d arguments", c.UseLine(), len(arguments))
	}
	return nil
}

// withNode calls use with a client and the broker whose ID starts with digits.
func withNode(ctx context.Context, s *cli.Session, digits string, use func(*client.Client, id.Node) error) error {
	return s.WithClient(ctx, func(broker *client.Client) error {
		cluster, err := broker.DescribeCluster(ctx)
		if err != nil {
			return err
		}
		node, err := findNode(digits, cluster.Nodes)
		if err != nil {
			return err
		}
		return use(broker, node)
	})
}

// findNode returns the only broker whose ID starts with digits.
func findNode(digits string, nodes []protocol.ClusterNode) (id.Node, error) {
	var found id.Node
	for _, n := range nodes {
		if digits == "" || !strings.HasPrefix(n.Node.String(), strings.ToLower(digits)) {
			continue
		}
		if found != 0 {
			return 0, terminal.Usagef("broker ID prefix %q is ambiguous: it matches %v and %v; use more digits",
				digits, found, n.Node)
		}
		found = n.Node
	}
	if found == 0 {
		return 0, terminal.Usagef("no broker ID starts with %q; run `troupe cluster status` to list the brokers",
			digits)
	}
	return found, nil
}

// nodeIn returns one broker of a cluster, or the zero value.
func nodeIn(cluster *protocol.DescribeClusterResponse, node id.Node) protocol.ClusterNode {
	for _, n := range cluster.Nodes {
		if n.Node == node {
			return n
		}
	}
	return protocol.ClusterNode{}
}

const (
	// firstPause is the time between the first two checks. Most operations finish quickly.
	firstPause = 20 * time.Millisecond
	// maxPause limits the later pauses.
	maxPause = 500 * time.Millisecond
)

// poll calls check until it is done or fails, or the context ends.
func poll(ctx context.Context, check func() (done bool, err error)) error {
	for pause := firstPause; ; pause = min(pause*3/2, maxPause) {
		if done, err := check(); done || err != nil {
			return err
		}
		if task.Sleep(ctx, pause) != nil {
			return ctx.Err()
		}
	}
}
