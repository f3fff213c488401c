package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
)

func clusterTransferCommand(s *cli.Session) *cobra.Command {
	var to string
	var wait bool
	command := &cobra.Command{
		Use:   "transfer TOPIC/N --to BROKER",
		Short: "Transfer a partition's leadership to another broker",
		Long: `Make a broker the preferred leader of a partition. The broker must already have a replica; no
replicas are moved. Once that replica is in sync, leadership moves within seconds. Writes pause for
a few milliseconds during the transfer.

Automatic balancing may undo the transfer if the broker ends up leading more than its share of
partitions. A demoted broker does not take over until its demotion ends.`,
		Example: `  troupe cluster transfer orders/3 --to 9a0b --wait`,
		Args:    cli.OnePartition,
		RunE: func(c *cobra.Command, arguments []string) error {
			topic, number, err := cli.ParsePartition(arguments[0])
			if err != nil {
				return err
			}
			if to == "" {
				return terminal.Usagef(
					"--to BROKER is required; run `troupe cluster partitions` to see which brokers have a replica")
			}
			return withNode(c.Context(), s, to, func(broker *client.Client, node id.Node) error {
				return transfer(c.Context(), s, broker, topic, number, node, wait)
			})
		},
	}
	f := command.Flags()
	f.StringVar(&to, "to", "", "ID of the broker that should become the leader")
	f.BoolVar(&wait, "wait", false, "wait until the broker is the leader")
	return command
}

// transfer makes a broker the preferred leader by putting it first in the partition's assignment.
func transfer(ctx context.Context, s *cli.Session, broker *client.Client, topic string, number int32, to id.Node, wait bool) error {
	p, err := describePartition(ctx, broker, topic, number)
	if err != nil {
		return err
	}
	at := slices.Index(p.Replicas, to)
	if at < 0 {
		return terminal.Usagef("broker %v has no replica of %s/%d; add one with `troupe cluster assign`",
			to, topic, number)
	}
	if at > 0 {
		nodes := slices.Insert(slices.Delete(slices.Clone(p.Replicas), at, at+1), 0, to)
		if _, err := broker.AssignReplicas(ctx, &protocol.AssignReplicasRequest{Topic: topic, Partition: number, Nodes: nodes, If: p.Assigned}); err != nil {
			return err
		}
	}
	if wait {
		if err := awaitLeader(ctx, s, broker, topic, number, to); err != nil {
			return err
		}
	} else if why := whyDemoted(ctx, broker, to); why != "" && p.Leader != to {
		fmt.Fprintf(s.Problems, "warning: broker %v will not take over while it is demoted: %s\n", to, why)
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"topic": topic, "partition": number, "preferred": to.String()})
	}
	what := "is now the preferred leader of"
	if wait {
		what = "is now the leader of"
	}
	return s.Printf("broker %v %s %s/%d\n", to, what, topic, number)
}

// transferHintDelay is how long a transfer may take before the command lists the possible causes.
const transferHintDelay = 5 * time.Second

// awaitLeader waits until a broker leads a partition.
func awaitLeader(ctx context.Context, s *cli.Session, broker *client.Client, topic string, number int32, node id.Node) error {
	began, hinted := time.Now(), false
	return poll(ctx, func() (bool, error) {
		late, demoted := time.Since(began) > transferHintDelay, ""
		if late {
			demoted = whyDemoted(ctx, broker, node)
		}
		if late && !hinted && demoted == "" {
			hinted = true
			fmt.Fprintf(s.Hints(s.Problems), "broker %v is not the leader of %s/%d yet: it may be down or out of sync, or its "+
				"disk may have been full in the last 10 minutes; run `troupe cluster status` to check the broker\n",
				node, topic, number)
		}
		p, err := describePartition(ctx, broker, topic, number)
		switch {
		case err != nil:
			return false, err
		case p.Leader == node && p.Ready:
			return true, nil
		case len(p.Replicas) > 0 && p.Replicas[0] != node:
			return false, fmt.Errorf("%s/%d was reassigned during the wait, and its preferred leader is now broker "+
				"%v; automatic balancing undoes a transfer that gives a broker too many leaders; run `troupe cluster "+
				"nodes` to see leader counts",
				topic, number, p.Replicas[0])
		case demoted != "":
			return false, fmt.Errorf("broker %v is the preferred leader of %s/%d, but will not take over while it "+
				"is demoted: %s", node, topic, number, demoted)
		}
		return false, nil
	})
}

// whyDemoted returns the evidence for a broker's most severe demotion, or "" if none is known.
func whyDemoted(ctx context.Context, broker *client.Client, node id.Node) string {
	if cluster, err := broker.DescribeCluster(ctx); err == nil {
		if all := nodeIn(cluster, node).Demotions; len(all) > 0 {
			return all[0].Evidence
		}
	}
	return ""
}

// describePartition describes one partition of a topic.
func describePartition(ctx context.Context, broker *client.Client, topic string, number int32) (*protocol.DescribedPartition, error) {
	described, err := broker.DescribeTopic(ctx, topic)
	if err != nil {
		return nil, err
	}
	if int(number) >= len(described.Partitions) {
		return nil, terminal.Usagef("topic %s has %s, numbered from 0: partition %d does not exist",
			topic, display.Plural(int64(len(described.Partitions)), "partition"), number)
	}
	return &described.Partitions[number], nil
}
