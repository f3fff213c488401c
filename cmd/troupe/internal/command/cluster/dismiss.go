package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/loss"
	"troupe/partitions/id"
)

// deletedStallTime is how long a decommission waits for deleted topics while nothing moves.
const deletedStallTime = time.Minute

// deletedOn returns the number of replicas of deleted topics on a draining broker.
func deletedOn(plan *protocol.PlanMovesResponse, node id.Node) int64 {
	for _, d := range plan.Deleted {
		if d.Node == node {
			return d.Replicas
		}
	}
	return 0
}

// awaitDeleted waits until the deleted topics have left a broker, or have stalled. They queue behind the
// replicas of other draining brokers, so the progress of those counts too.
func awaitDeleted(ctx context.Context, out io.Writer,
	planMoves func(context.Context) (*protocol.PlanMovesResponse, error), node id.Node) error {
	last, since := new(protocol.PlanMovesResponse), time.Now()
	return poll(ctx, func() (bool, error) {
		plan, err := planMoves(ctx)
		if err != nil {
			return false, err
		}
		left := deletedOn(plan, node)
		if left > 0 && left != deletedOn(last, node) {
			fmt.Fprintf(out, "%s of deleted topics left on broker %v\n", display.Plural(left, "replica"), node)
		}
		// A small move can finish before any of its bytes are reported.
		finished := len(plan.Moving)+len(plan.Next) < len(last.Moving)+len(last.Next)
		if finished || plan.Copied != last.Copied || !slices.Equal(plan.Deleted, last.Deleted) {
			last, since = plan, time.Now()
		}
		return left == 0 || time.Since(since) >= deletedStallTime, nil
	})
}

// jsonPurged is a deleted topic that a decommission has purged.
type jsonPurged struct {
	Topic string `json:"topic"`
	ID    string `json:"id"`
}

// dismiss removes a drained broker, and prints the result with advice. It names the deleted topics that
// are still there beforehand, and those that were purged afterwards.
func dismiss(ctx context.Context, s *cli.Session, broker *client.Client, node id.Node, advice string) error {
	var preview view.Preview
	var purged []jsonPurged
	if listed, err := broker.ListDeletedTopics(ctx, ""); err == nil { // they never block a decommission
		for _, t := range listed.Topics {
			if slices.Contains(t.Nodes, node) {
				preview.Losses = append(preview.Losses, loss.OfDeleted(t))
				purged = append(purged, jsonPurged{t.Topic, t.TopicID.String()})
			}
		}
	}
	if err := preview.Run(ctx, s, broker, func() error { return broker.DismissNode(ctx, node) }); err != nil {
		return err
	}
	if len(purged) > 0 {
		if kept, err := broker.ListDeletedTopics(ctx, ""); err == nil { // some may have moved in the meantime
			for _, t := range kept.Topics {
				purged = slices.DeleteFunc(purged, func(p jsonPurged) bool { return p.ID == t.TopicID.String() })
			}
		}
	}
	for _, t := range purged {
		fmt.Fprintf(s.Problems, "purged deleted topic %s (%s)\n", t.Topic, t.ID)
	}
	if s.Output == "json" && len(purged) > 0 {
		return s.JSON(map[string]any{"node": node.String(), "purged_topics": purged})
	}
	return view.PrintNode(s, "broker %v was decommissioned; "+advice, node)
}
