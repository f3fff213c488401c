package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
)

func clusterDemoteCommand(s *cli.Session) *cobra.Command {
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "demote BROKER",
		Short: "Move leadership off a broker, but keep its replicas",
		Long: `Make a broker lead only the partitions that no other broker can. It keeps its replicas, and no data
is moved. The demotion survives restarts, until you run ` + "`troupe cluster promote`" + `.

The command waits until leadership has moved, and lists what the broker still leads. Exit status 0
means that it leads only partitions without another replica. If others remain after --timeout, the
status is 1. The broker then stays demoted, and hands them over as soon as it can.`,
		Example: `  troupe cluster demote 1f2e`,
		Args:    oneBroker,
		RunE: func(c *cobra.Command, arguments []string) error {
			if timeout < 0 {
				return terminal.Usagef("invalid value %v for --timeout: must not be negative", timeout)
			}
			return withNode(c.Context(), s, arguments[0], func(broker *client.Client, node id.Node) error {
				return demote(c.Context(), s, broker, node, timeout)
			})
		},
	}
	s.AllFlag(command)
	command.Flags().DurationVar(&timeout, "timeout", 30*time.Second,
		"how long to wait for leadership to move; 0 means no limit")
	return command
}

// demote demotes a broker, and waits until it has handed over what it can.
func demote(ctx context.Context, s *cli.Session, broker *client.Client, node id.Node, timeout time.Duration) error {
	if err := broker.DemoteNode(ctx, node, true); err != nil {
		return err
	}
	var h handover
	began := time.Now()
	err := poll(ctx, func() (done bool, err error) {
		h, err = describeHandover(ctx, broker, node)
		return h.Complete || timeout > 0 && time.Since(began) >= timeout, err
	})
	if err != nil {
		return fmt.Errorf("broker %v was demoted, but may still lead: %w", node, err)
	}
	if err := printHandover(s, h); err != nil || h.Complete {
		return err
	}
	return fmt.Errorf("broker %v has not finished handing over after %v; it stays demoted and keeps trying",
		node, timeout)
}

// handover is what a demoted broker still leads.
type handover struct {
	Node     string          `json:"node"`
	Complete bool            `json:"complete"` // it leads only partitions without another replica
	Leads    []keptPartition `json:"leads"`
	Unlisted int64           `json:"unlisted"` // further partitions that it leads, and that were not described
}

type keptPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Reason    string `json:"reason"`
}

func describeHandover(ctx context.Context, broker *client.Client, node id.Node) (handover, error) {
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		return handover{}, err
	}
	n := nodeIn(cluster, node)
	byOperator := func(d protocol.Demotion) bool { return d.Cause == partitions.DemotedByOperator.String() }
	var topics []*protocol.DescribeTopicResponse
	switch {
	case !slices.ContainsFunc(n.Demotions, byOperator):
		err = errors.New("another command has promoted or removed it")
	case n.CutOff && cluster.CutOff > 0:
		err = fmt.Errorf("its link to broker %v is broken; repeat the command with another --broker", cluster.Self)
	case n.Leaders > 0:
		topics, err = describeLedBy(ctx, broker, node)
	}
	return handoverOf(cluster, node, topics), err
}

// describeLedBy describes the internal topics and those of which a broker leads a partition, as far as
// the user may.
func describeLedBy(ctx context.Context, broker *client.Client, n id.Node) ([]*protocol.DescribeTopicResponse, error) {
	listed, err := broker.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	names := []string{
		string(catalog.Name), string(groups.TopicName), string(transactions.TopicName), string(schemas.TopicName),
	}
	for _, t := range listed {
		if slices.ContainsFunc(t.Partitions, func(p protocol.MetadataPartition) bool { return p.Leader == n }) {
			names = append(names, t.Topic)
		}
	}
	return describeEach(ctx, broker, names, func(err error) bool {
		return errors.Is(err, protocol.CodeUnknownTopic) || errors.Is(err, protocol.CodeNotAuthorized)
	})
}

func handoverOf(cluster *protocol.DescribeClusterResponse, node id.Node,
	topics []*protocol.DescribeTopicResponse) handover {
	h := handover{Node: node.String(), Leads: []keptPartition{}}
	for _, t := range topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Leader == node {
				h.Leads = append(h.Leads, keptPartition{t.Topic, p.Partition, whyKept(cluster, p)})
			}
		}
	}
	h.Unlisted = max(0, nodeIn(cluster, node).Leaders-int64(len(h.Leads)))
	movable := func(p keptPartition) bool { return p.Reason != onlyReplica }
	h.Complete = h.Unlisted == 0 && !slices.ContainsFunc(h.Leads, movable)
	return h
}

const onlyReplica = "it has the only replica"

// whyKept returns why no other replica of a partition has taken over from its leader.
func whyKept(cluster *protocol.DescribeClusterResponse, p *protocol.DescribedPartition) string {
	var reasons []string
	for _, m := range p.Members {
		n, why := nodeIn(cluster, m.Node), "has not taken over yet"
		switch {
		case m.Node == p.Leader:
			continue
		case !n.Alive:
			why = "is down"
		case m.State == "away":
			why = "is unreachable"
		case m.Role != "voter" || m.State != "replicate":
			why = "is not in sync"
		case len(n.Demotions) > 0:
			why = "is demoted too (" + n.Demotions[0].Cause + ")"
		}
		reasons = append(reasons, fmt.Sprintf("broker %v %s", m.Node, why))
	}
	if len(reasons) == 0 {
		return onlyReplica
	}
	return strings.Join(reasons, ", ")
}

func printHandover(s *cli.Session, h handover) error {
	if s.Output == "json" {
		return s.JSON(h)
	}
	leads := "leads no partitions"
	if n := int64(len(h.Leads)) + h.Unlisted; n > 0 {
		leads = "still leads " + display.Plural(n, "partition")
	}
	if h.Unlisted > 0 {
		leads += fmt.Sprintf(" (%d not listed: moving right now, or in topics that you may not describe)", h.Unlisted)
	}
	if _, err := fmt.Fprintf(s.Out, "broker %s is demoted, and %s\n", h.Node, leads); err != nil || len(h.Leads) == 0 {
		return err
	}
	var rows [][]string
	for _, p := range h.Leads {
		rows = append(rows, []string{p.Topic, strconv.Itoa(int(p.Partition)), p.Reason})
	}
	return display.WriteList(s.Out, []string{"TOPIC", "PARTITION", "REASON"}, rows, s.Rows(), "partition")
}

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
	if err := broker.DemoteNode(ctx, node, false); err != nil {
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
		return s.Printf("broker %v stays demoted for another cause: %s\n", node, strings.Join(remaining, "; "))
	case !n.Alive:
		return view.PrintNode(s, "broker %v is down, and may lead when it returns", node)
	}
	return view.PrintNode(s, "broker %v may lead again", node)
}
