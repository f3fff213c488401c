package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func clusterDecommissionCommand(s *cli.Session) *cobra.Command {
	var wait bool
	command := &cobra.Command{
		Use:   "decommission BROKER",
		Short: "Drain a broker and remove it permanently",
		Long: `Drain a broker, wait until it has no replicas, and remove it from the cluster permanently. You can
then stop its process and delete its data directory. To add the machine back, start a broker on it
with an empty data directory.

If the command is interrupted, run it again. As long as the broker has not been removed, you can
cancel with
` + "`troupe cluster drain BROKER --undo`" + `.`,
		Example: `  troupe cluster decommission 1f2e`,
		Args:    oneBroker,
		RunE: func(c *cobra.Command, arguments []string) error {
			return withNode(c.Context(), s, arguments[0], func(broker *client.Client, node id.Node) error {
				if err := broker.DrainNode(c.Context(), node, true); err != nil {
					return err
				}
				if !wait {
					return view.PrintNode(s,
						"broker %v is draining; once it has no replicas, run this command again to remove the broker",
						node)
				}
				if err := awaitEmpty(c.Context(), s, broker, node); err != nil {
					return err
				}
				cluster, err := broker.DescribeCluster(c.Context()) // while it still lists the broker
				if err != nil {
					return err
				}
				if err := broker.DismissNode(c.Context(), node); err != nil {
					return err
				}
				return view.PrintNode(s, "broker %v was decommissioned; "+afterDecommission(cluster, node), node)
			})
		},
	}
	command.Flags().BoolVar(&wait, "wait", true,
		"wait until the broker is drained, then remove it; --wait=false only starts the drain")
	return command
}

// afterDecommission returns the remaining steps for a decommissioned broker. A replacement with a
// new directory may be running at the same address, and must not be mistaken for it. Gossip may not
// know yet which of the two is down.
func afterDecommission(cluster *protocol.DescribeClusterResponse, node id.Node) string {
	var left, other protocol.ClusterNode
	for _, n := range cluster.Nodes {
		if n.Node == node {
			left = n
		}
	}
	for _, n := range cluster.Nodes {
		if n.Node != node && n.Alive && n.Gateway != "" && n.Gateway == left.Gateway {
			other = n
		}
	}
	switch {
	case left.Alive && other.Node != 0:
		return fmt.Sprintf("stop its process if it is still running, and delete its data directory. Take care not to "+
			"stop broker %v, which has the same address", other.Node)
	case left.Alive:
		return "stop its process and delete its data directory"
	case other.Node != 0:
		return fmt.Sprintf("the removed broker was already down. Another broker, %v, now has the same address: do "+
			"not stop that broker or delete its data directory", other.Node)
	}
	return "it was already down; you can delete its data directory if it still exists"
}
