package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/health"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/partitions/id"
)

func clusterPromoteCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "promote BROKER",
		Short: "Let a demoted broker lead again",
		Long: `End a broker's demotion by an operator or for slowness. Its partitions return to it within seconds,
once its replicas are in sync. A broker that is still slow is demoted again, unless the cluster
setting auto.demotion.enable is false.

A demotion for a broken link or for a full or stalled disk ends only with its cause. The command
says if one remains.`,
		Example: `  troupe cluster promote 1f2e`,
		Args:    oneBroker,
		RunE: func(c *cobra.Command, arguments []string) error {
			return withNode(c.Context(), s, arguments[0], func(broker *client.Client, node id.Node) error {
				return promote(c.Context(), s, broker, node)
			})
		},
	}
}

// promote ends a broker's demotion, and prints what still keeps it from leading.
func promote(ctx context.Context, s *cli.Session, broker *client.Client, node id.Node) error {
	if err := setDemoted(ctx, broker, node, false); err != nil {
		return err
	}
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	n := nodeIn(cluster, node)
	var remaining []string
	for _, d := range n.Demotions {
		remaining = append(remaining, d.Evidence)
	}
	switch {
	case s.Output == "json":
		return s.JSON(map[string]any{"node": node.String(), "demotions": health.DemotionsOf(n)})
	case len(remaining) > 0:
		_, err = fmt.Fprintf(s.Out, "broker %v stays demoted for another cause: %s\n", node, strings.Join(remaining, "; "))
		return err
	case !n.Alive:
		return view.PrintNode(s, "broker %v is down, and may lead when it returns", node)
	}
	return view.PrintNode(s, "broker %v may lead again", node)
}
