package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// assignFlags holds the flags of cluster assign.
type assignFlags struct {
	nodes     []string
	replace   []uint
	ifVersion int64
	wait      bool
}

func clusterAssignCommand(s *cli.Session) *cobra.Command {
	var flags assignFlags
	command := &cobra.Command{
		Use:   "assign TOPIC/N --nodes BROKER,...",
		Short: "Reassign a partition's replicas to other brokers",
		Long: `Assign a partition to 1, 3 or 5 brokers. List the preferred leader first.

If a listed broker already has a replica, that replica stays. A new replica catches up before it
counts toward the quorum. Replicas on unlisted brokers are removed once the partition no longer
needs them. To cancel a reassignment, assign the partition back to its previous brokers.

Automatic balancing may move the partition again later, but prefers the partitions that have gone
longest without a reassignment.

This command does not change the topic's replication factor: if you list fewer brokers, the cluster
soon adds replicas again. To change the factor, run ` + "`troupe topic alter TOPIC --set replicas=N`" + `.

Specify each broker by its ID or a unique ID prefix. ` + "`troupe cluster status`" + ` lists the IDs.`,
		Example: `  troupe cluster assign orders/3 --nodes 1f2e,9a0b,c3d4
  troupe cluster assign orders/3 --nodes 9a0b,1f2e,c3d4 --wait     # make 9a0b the leader`,
		Args: cli.OnePartition,
		RunE: func(c *cobra.Command, arguments []string) error {
			topic, number, err := cli.ParsePartition(arguments[0])
			if err != nil {
				return err
			}
			if len(flags.nodes) == 0 {
				return terminal.Usagef(
					"--nodes BROKER,... is required; run `troupe cluster status` to list the brokers")
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return assign(c.Context(), s, broker, topic, number, flags)
			})
		},
	}
	f := command.Flags()
	f.StringSliceVar(&flags.nodes, "nodes", nil, "target broker IDs, preferred leader first")
	f.UintSliceVar(&flags.replace, "replace", nil,
		"IDs of replicas to delete and rebuild from scratch on the same broker, for example because their log is lost")
	f.Int64Var(&flags.ifVersion, "if", int64(protocol.AnyAssignment),
		"reassign only if the partition's assignment version (see 'troupe cluster partitions') equals this number; "+
			"-1 skips the check")
	f.BoolVar(&flags.wait, "wait", false, "wait until the reassignment is complete")
	return command
}

// assign reassigns a partition.
func assign(ctx context.Context, s *cli.Session, broker *client.Client, topic string, number int32, flags assignFlags) error {
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	request := &protocol.AssignReplicasRequest{Topic: topic, Partition: number, If: id.Offset(flags.ifVersion)}
	for _, digits := range flags.nodes {
		n, err := findNode(strings.TrimSpace(digits), cluster.Nodes)
		if err != nil {
			return err
		}
		request.Nodes = append(request.Nodes, n)
	}
	for _, r := range flags.replace {
		request.Replace = append(request.Replace, id.Replica(r))
	}
	assigned, err := broker.AssignReplicas(ctx, request)
	if err != nil {
		return err
	}
	if err := noteReplicas(ctx, s, broker, cluster, topic, number, len(request.Nodes)); err != nil {
		return err
	}
	settled := false
	if flags.wait {
		if err := awaitAssigned(ctx, s, broker, topic, number, assigned.Assigned); err != nil {
			return err
		}
		settled = true
	}
	if s.Output == "json" {
		nodes := []string{}
		for _, n := range assigned.Replicas {
			nodes = append(nodes, n.String())
		}
		return s.JSON(map[string]any{"topic": topic, "partition": number, "assigned": assigned.Assigned, "replicas": nodes, "settled": settled})
	}
	if settled {
		return s.Printf("reassignment of %s/%d to %s is complete\n",
			topic, number, display.Plural(int64(len(assigned.Replicas)), "broker"))
	}
	return s.Printf(
		"assigned %s/%d to %s (assignment version %d); run `troupe cluster partitions %s` to check progress\n",
		topic, number, display.Plural(int64(len(assigned.Replicas)), "broker"), assigned.Assigned, topic)
}

// noteReplicas warns if a partition will not keep the given number of replicas, because its topic's
// replication factor differs.
func noteReplicas(ctx context.Context, s *cli.Session, broker *client.Client, cluster *protocol.DescribeClusterResponse, topic string, number int32, given int) error {
	described, err := broker.DescribeTopic(ctx, topic)
	if err != nil {
		return err
	}
	if described.SettingsHidden {
		fmt.Fprintf(s.Problems, "Cannot check whether %s/%d will keep %s (%s).\n",
			topic, number, display.Plural(int64(given), "replica"), view.SettingsHiddenText(topic))
	} else if want := keptReplicas(described, cluster, given); want != given {
		fmt.Fprintf(s.Hints(s.Problems), "Topic %s is configured for %s per partition, but you assigned %s to "+
			"%s/%d. The cluster will soon restore the configured number. To change the replication factor, "+
			"run `troupe topic alter %s --set replicas=%d`.\n",
			topic, display.Plural(int64(want), "replica"), display.Plural(int64(given), "replica"), topic, number, topic, given)
	}
	return nil
}

// keptReplicas returns how many replicas a partition ends up with after it is assigned the given
// number.
func keptReplicas(topic *protocol.DescribeTopicResponse, cluster *protocol.DescribeClusterResponse, given int) int {
	if topic.TopicID < catalog.FirstUserTopic {
		return given
	}
	if chosen := (&catalog.Topic{Settings: topic.Settings}).Replicas(); chosen != 0 {
		return chosen
	}
	active := 0
	for _, n := range cluster.Nodes {
		if n.State == catalog.Active.String() {
			active++
		}
	}
	return max(given, catalog.ReplicasUnset(active))
}

// awaitAssigned waits until a reassignment is complete. It fails if the partition is reassigned
// again meanwhile.
func awaitAssigned(ctx context.Context, s *cli.Session, broker *client.Client, topic string, number int32, version id.Offset) error {
	return poll(ctx, func() (bool, error) {
		described, err := broker.DescribeTopic(ctx, topic)
		if err != nil || int(number) >= len(described.Partitions) {
			return false, err
		}
		p := &described.Partitions[number]
		if p.Assigned > version {
			return false, fmt.Errorf("%s/%d was reassigned again during the wait (assignment version %d); "+
				"run `troupe cluster partitions %s` to see its replicas",
				topic, number, p.Assigned, topic)
		}
		return p.Assigned == version && p.Settled && p.Ready, nil
	})
}
