package cluster

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
)

func clusterNodesCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "nodes",
		Short: "List brokers with their state, rack, replicas and leaders",
		Long: `List all brokers in the cluster, as seen by the broker that you connect to.

Columns:
  BROKER     broker ID
  KAFKA ID   broker ID that Kafka clients see, except in single-address mode
  PEER       address for connections from other brokers
  NATIVE     address of the native listener
  KAFKA      advertised address of the default Kafka listener
  RACK       rack or availability zone
  STATE      active (accepts replicas), draining, or gone (decommissioned)
  STATUS     alive, cut off (behind a broken link) or down, and whether it is demoted
  UPDATED    time since the broker last reported its status
  DISK       used and total space on the disk of the data directory
  RESERVE    free space below which the broker rejects writes
  URP        under-replicated partitions among those that the broker leads
  REPLICAS   number of replicas on the broker
  LEADERS    number of partitions that the broker leads
  VERSION    Troupe version

DISK, RESERVE and URP are "-" for a broker that is down or cut off. Below feature level 5, these
columns are filled in only for the broker that you connect to.`,
		Args: cobra.NoArgs,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			cluster, err := broker.DescribeCluster(c.Context())
			if err != nil {
				return err
			}
			return showNodes(s, cluster)
		}),
	}
}

// showNodes prints the brokers of a cluster.
func showNodes(s *cli.Session, cluster *protocol.DescribeClusterResponse) error {
	all := health.Assess(cluster).Nodes
	if s.Output == "json" {
		return s.JSON(all)
	}
	var rows [][]string
	for _, n := range all {
		number := "-"
		if n.Number != nil {
			number = fmt.Sprint(*n.Number)
		}
		reserve := "-"
		if n.Disk != nil {
			reserve = display.BytesText(n.Disk.Reserve)
		}
		rows = append(rows, []string{n.Node, number, cmp.Or(n.Peer, "-"), cmp.Or(n.Gateway, "-"), cmp.Or(n.Kafka, "-"), cmp.Or(n.Rack, "-"), cmp.Or(n.State, "-"), n.Status(), n.Heard(),
			n.Disk.String(), reserve, n.UnderReplicatedText(), fmt.Sprint(n.Replicas), fmt.Sprint(n.Leaders), cmp.Or(n.Version, "-")})
	}
	return s.Table([]string{"BROKER", "KAFKA ID", "PEER", "NATIVE", "KAFKA", "RACK", "STATE", "STATUS", "UPDATED",
		"DISK", "RESERVE", "URP", "REPLICAS", "LEADERS", "VERSION"}, rows)
}
