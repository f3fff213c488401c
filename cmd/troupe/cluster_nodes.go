package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/health"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func clusterNodesCommand(s *session) *cobra.Command {
	return &cobra.Command{
		Use:   "nodes",
		Short: "Show the brokers: state, rack, replicas, leaders",
		Long: `Shows every broker that the cluster knows: whether the broker asked sees it alive, whether it takes replicas (active) or is
being emptied (draining), the rack it stands in, and how many replicas it has and leads. PEER is where other brokers reach it, which
tells on which machine it is. HEARD is how long ago it told the broker asked of itself. NUMBER is how Kafka's clients know the broker
except in single-address mode, and KAFKA is the address that they are given for its default listener.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				cluster, err := broker.DescribeCluster(c.Context())
				if err != nil {
					return err
				}
				return s.showNodes(cluster)
			})
		},
	}
}

// showNodes prints the brokers of a cluster.
func (s *session) showNodes(cluster *protocol.DescribeClusterResponse) error {
	all := health.Assess(cluster).Nodes
	if s.Output == "json" {
		return s.JSON(all)
	}
	var rows [][]string
	for _, n := range all {
		seen := "down"
		if n.Alive {
			seen = "alive"
		}
		number := "-"
		if n.Number != nil {
			number = fmt.Sprint(*n.Number)
		}
		rows = append(rows, []string{n.Node, number, cmp.Or(n.Peer, "-"), cmp.Or(n.Gateway, "-"), cmp.Or(n.Kafka, "-"), cmp.Or(n.Rack, "-"), cmp.Or(n.State, "-"), seen, n.Heard(), fmt.Sprint(n.Replicas), fmt.Sprint(n.Leaders), cmp.Or(n.Version, "-")})
	}
	return s.Table([]string{"BROKER", "NUMBER", "PEER", "GATEWAY", "KAFKA", "RACK", "STATE", "SEEN", "HEARD", "REPLICAS", "LEADERS", "VERSION"}, rows)
}
