package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func clusterPartitionsCommand(s *cli.Session) *cobra.Command {
	var unsettled, watch bool
	var interval time.Duration
	command := &cobra.Command{
		Use:   "partitions [TOPIC...]",
		Short: "List partitions with their leaders, replicas and reassignments",
		Long: `List the partitions of the given topics, or of all topics including internal ones. Each row shows
the leader, the replicas (preferred leader first) and the assignment version.

A replica that is not an in-sync voter is marked:
  joining       assigned, but not yet a member of the partition
  learner       catching up; does not vote yet
  leaving       being removed
  unreachable   not responding to the leader ("away" in JSON output)
  lag N         N records behind the leader

The setting cluster.catch_up_bytes throttles replicas that are catching up. Use --watch to follow
their progress.`,
		Example: `  troupe cluster partitions
  troupe cluster partitions orders --unsettled
  troupe cluster partitions --unsettled --watch
  troupe cluster partitions --output json`,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, names []string) error {
			show := func(ctx context.Context, out, notes io.Writer) error {
				return s.WithClient(ctx, func(broker *client.Client) error {
					topics, left, err := describeShown(ctx, s, broker, names, unsettled)
					if err != nil {
						return err
					}
					cluster, err := broker.DescribeCluster(ctx)
					if err != nil {
						return err
					}
					return clusterPartitions(s, out, notes, topics, left, view.DownIn(cluster), unsettled)
				})
			}
			if !watch {
				return show(c.Context(), s.Out, s.Problems)
			}
			if interval <= 0 {
				return terminal.Usagef("invalid value %v for --interval: must be positive", interval)
			}
			err := s.Repeat(c.Context(), interval, false, func(ctx context.Context, out io.Writer) error { return show(ctx, out, out) },
				func(error) bool { return false })
			if c.Context().Err() != nil {
				return nil // an interrupt is the normal end of --watch
			}
			return err
		},
	}
	command.Flags().BoolVar(&unsettled, "unsettled", false,
		"show only partitions that are being reassigned, leaderless, under-replicated or failing")
	command.Flags().BoolVar(&watch, "watch", false, "refresh until interrupted")
	s.AllFlag(command)
	command.Flags().DurationVar(&interval, "interval", 2*time.Second, "refresh interval for --watch")
	return command
}

// describeShown describes only the topics whose partitions will be shown, and returns the number of
// partitions in the others. A terminal shows few rows, so most of thousands of topics need no
// request.
func describeShown(ctx context.Context, s *cli.Session, broker *client.Client, names []string, unsettled bool) (topics []*protocol.DescribeTopicResponse, left int, err error) {
	if len(names) > 0 || unsettled || s.Output == "json" || s.Rows() == math.MaxInt {
		topics, err = describeAll(ctx, broker, names)
		return topics, 0, err
	}
	listed, err := broker.ListTopics(ctx)
	if err != nil {
		return nil, 0, err
	}
	names, left = shownTopics(s.Rows(), listed)
	topics, err = describeListed(ctx, broker, names)
	return topics, left, err
}

// shownTopics returns the catalog and the first topics, until their partitions fill rows, and
// counts the partitions of the others.
func shownTopics(rows int, listed []protocol.MetadataTopic) (names []string, left int) {
	names = []string{string(catalog.Name)}
	rows--
	for _, t := range listed {
		if rows > 0 {
			names = append(names, t.Topic)
			rows -= len(t.Partitions)
		} else {
			left += len(t.Partitions)
		}
	}
	return names, left
}

// describeAll describes the named topics or, if there are none, all topics with the catalog first.
func describeAll(ctx context.Context, broker *client.Client, names []string) ([]*protocol.DescribeTopicResponse, error) {
	if len(names) > 0 {
		return describeEach(ctx, broker, names, func(error) bool { return false })
	}
	listed, err := broker.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	names, _ = shownTopics(math.MaxInt, listed)
	return describeListed(ctx, broker, names)
}

// describeListed describes topics from a listing, and skips those that have since been deleted.
func describeListed(ctx context.Context, broker *client.Client, names []string) ([]*protocol.DescribeTopicResponse, error) {
	return describeEach(ctx, broker, names, func(err error) bool { return errors.Is(err, protocol.CodeUnknownTopic) })
}

// describeEach describes topics, and skips those for whose error ignore returns true.
func describeEach(ctx context.Context, broker *client.Client, names []string, ignore func(error) bool) ([]*protocol.DescribeTopicResponse, error) {
	topics := make([]*protocol.DescribeTopicResponse, len(names))
	err := task.Range(ctx, len(names), cli.DescribeConcurrency, func(ctx context.Context, i int) (err error) {
		if topics[i], err = broker.DescribeTopic(ctx, names[i]); err != nil && ignore(err) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(topics, func(t *protocol.DescribeTopicResponse) bool { return t == nil }), nil
}

// clusterPartitions prints the topics' partitions to out, or a note to notes if there are none.
// left is the number of partitions that were not described.
func clusterPartitions(s *cli.Session, out, notes io.Writer, topics []*protocol.DescribeTopicResponse, left int, d view.DownBrokers, unsettled bool) error {
	type listed struct {
		Topic string `json:"topic"`
		view.JSONPartition
	}
	all := []listed{}
	var rows [][]string
	var nodes []id.Node
	for _, t := range topics {
		nodes = append(nodes, view.NodesIn(t)...)
	}
	short, total := health.ShortNodes(nodes), 0
	for _, t := range topics {
		total += len(t.Partitions)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if unsettled && view.IsSettled(p) {
				continue
			}
			all = append(all, listed{t.Topic, view.JSONPartitionOf(p)})
			rows = append(rows, []string{t.Topic, strconv.Itoa(int(p.Partition)), display.NodeText(p.Leader), view.ReplicasText(p, short, d),
				strconv.FormatInt(int64(p.Assigned), 10), view.PartitionState(p, d)})
		}
	}
	switch {
	case s.Output == "json":
		return display.WriteJSON(out, all)
	case len(rows) == 0:
		_, err := fmt.Fprintf(notes, "No unsettled partitions (%s checked).\n",
			display.Plural(int64(total), "partition"))
		return err
	}
	shown := rows[:min(len(rows), s.Rows())]
	if err := display.WriteTable(out, []string{"TOPIC", "PARTITION", "LEADER", "REPLICAS", "VERSION",
		"STATE"}, shown); err != nil {
		return err
	}
	return display.WriteRest(out, len(rows)+left, len(shown), "partition")
}
