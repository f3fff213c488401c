package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func clusterDrainCommand(s *cli.Session) *cobra.Command {
	var undo, wait, acceptFull bool
	command := &cobra.Command{
		Use:   "drain BROKER",
		Short: "Move all replicas off a broker",
		Long: `Stop placing replicas on a broker and move its existing replicas to other brokers. Partitions stay
available during the drain, and the broker stays in the cluster. Use --undo to allow replicas on it
again.

The drain is rejected if too few brokers would remain for a topic's replication factor, or if the
broker is up and the others lack the disk space for its replicas.`,
		Example: `  troupe cluster drain 1f2e --wait
  troupe cluster drain 1f2e --undo`,
		Args: oneBroker,
		RunE: func(c *cobra.Command, arguments []string) error {
			if undo && wait {
				return terminal.Usagef("--undo takes effect immediately and cannot be combined with --wait")
			}
			return withNode(c.Context(), s, arguments[0], func(broker *client.Client, node id.Node) error {
				if err := setDraining(c.Context(), broker, node, !undo, acceptFull); err != nil {
					return err
				}
				switch {
				case undo:
					return view.PrintNode(s, "broker %v accepts replicas again", node)
				case !wait:
					return view.PrintNode(s,
						"broker %v is draining; run `troupe cluster nodes` to see how many replicas are left", node)
				}
				if err := awaitEmpty(c.Context(), s, broker, node); err != nil {
					return err
				}
				if plan, err := broker.PlanMoves(c.Context()); err == nil && deletedOn(plan, node) > 0 {
					fmt.Fprintln(s.Hints(s.Problems), "deleted topics have yet to move; to keep them, leave the broker running "+
						"until `troupe cluster decommission` has finished")
				}
				return view.PrintNode(s, "broker %v is drained: it has no replicas", node)
			})
		},
	}
	f := command.Flags()
	f.BoolVar(&undo, "undo", false, "cancel the drain and allow replicas on the broker again")
	f.BoolVar(&wait, "wait", false, "wait until the broker has no replicas")
	acceptFullDisksFlag(command, &acceptFull)
	return command
}

func acceptFullDisksFlag(command *cobra.Command, value *bool) {
	command.Flags().BoolVar(value, "accept-full-disks", false, "start even if not all replicas fit, which can block producers")
}

func setDraining(ctx context.Context, broker *client.Client, node id.Node, on, acceptFull bool) error {
	if on && acceptFull {
		return broker.ForceDrainNode(ctx, node)
	}
	return broker.DrainNode(ctx, node, on)
}

// awaitEmpty waits until a broker has no replicas, and prints the number left whenever it changes.
func awaitEmpty(ctx context.Context, s *cli.Session, broker *client.Client, node id.Node) error {
	watch, drain, last := stallWatch{now: time.Now}, drainWatch{started: time.Now()}, int64(-1)
	return poll(ctx, func() (bool, error) {
		cluster, err := broker.DescribeCluster(ctx)
		if err != nil {
			return false, err
		}
		left, known, err := drain.left(cluster, node, time.Now())
		switch {
		case err != nil || !known:
			return false, err
		case left == 0:
			return true, nil
		case left != last:
			fmt.Fprintf(s.Problems, "%s left on broker %v\n", display.Plural(left, "replica"), node)
			last = left
		}
		if watch.stalled(left) {
			fmt.Fprintf(s.Problems, "%s remaining on broker %v: %s\n",
				display.Plural(left, "replica"), node, drainStallReason(cluster, node))
		}
		return false, nil
	})
}

// drainWatch follows a drain through descriptions of the cluster. Any broker may give them, and its
// catalog may not have the drain yet.
type drainWatch struct {
	started time.Time
	seen    id.Offset // the newest version of the catalog that showed the drain; 0 if none has
}

// left returns how many replicas the broker has. known is false if the description may be older than the
// drain. It fails if the drain has ended, or if no description has shown it within stallTime.
func (w *drainWatch) left(cluster *protocol.DescribeClusterResponse, node id.Node, now time.Time) (
	replicas int64, known bool, err error) {
	at := slices.IndexFunc(cluster.Nodes, func(n protocol.ClusterNode) bool { return n.Node == node })
	switch {
	case at >= 0 && cluster.Nodes[at].State == catalog.Draining.String():
		w.seen = max(w.seen, cluster.Catalog)
		return cluster.Nodes[at].Replicas, true, nil
	case cluster.Catalog < w.seen:
		return 0, false, nil
	case at < 0:
		return 0, false, errors.New("the broker has already left the cluster")
	case w.seen > 0:
		return 0, false, fmt.Errorf("broker %v is no longer draining: another command changed its state to %s",
			node, cluster.Nodes[at].State)
	case now.Sub(w.started) >= stallTime:
		return 0, false, fmt.Errorf("broker %v is not draining: another command has cancelled the drain, or broker %v "+
			"has not received it; see `troupe cluster status`", node, cluster.Self)
	}
	return 0, false, nil
}

// stallWatch detects that a value has not changed for stallTime, and reports that again every
// stallTime.
type stallWatch struct {
	now   func() time.Time
	value int64
	since time.Time
}

// stallTime is how long a drain may make no progress before the command explains why.
const stallTime = 15 * time.Second

func (s *stallWatch) stalled(value int64) bool {
	now := s.now()
	if s.since.IsZero() || value != s.value {
		s.value, s.since = value, now
		return false
	}
	if now.Sub(s.since) < stallTime {
		return false
	}
	s.since = now
	return true
}

// drainStallReason returns the likely reason why a broker's replicas are not moving.
func drainStallReason(cluster *protocol.DescribeClusterResponse, node id.Node) string {
	var downNodes []string
	lost := 0 // down and draining
	for _, n := range cluster.Nodes {
		if n.Node == node && !n.Alive && cluster.Leaderless > 0 {
			return "the broker is down, and partitions without a leader cannot be moved; list them with " +
				"`troupe cluster partitions --unsettled`, and see `troupe partition recover --help`"
		}
		if n.Node != node && !n.Alive && n.State == catalog.Active.String() {
			downNodes = append(downNodes, n.Node.String())
		}
		if !n.Alive && n.State == catalog.Draining.String() && n.Replicas > 0 {
			lost++
		}
	}
	for _, notice := range cluster.Notices {
		if len(downNodes) == 0 && strings.Contains(notice, " is filling up: ") && !strings.Contains(notice, node.String()) {
			return "the other brokers may lack room: " + notice
		}
	}
	if len(downNodes) == 0 && lost > 1 {
		return "large replicas take longer to move; check progress with `troupe cluster partitions --unsettled`, and " +
			"if a partition with a leader keeps waiting for a lost broker, choose another with " +
			"`troupe cluster assign --replace`"
	}
	if len(downNodes) == 0 {
		return "large replicas take longer to move; check progress with `troupe cluster partitions --unsettled` and " +
			"problems with `troupe cluster status`"
	}
	return fmt.Sprintf("the replicas need to move to broker %s, which is down; restart it, remove it with `troupe "+
		"cluster decommission`, or add a broker",
		strings.Join(downNodes, ", broker "))
}

func clusterDecommissionCommand(s *cli.Session) *cobra.Command {
	var wait, acceptLoss, acceptFull, purgeDeleted bool
	command := &cobra.Command{
		Use:   "decommission BROKER",
		Short: "Drain a broker and remove it permanently",
		Long: `Drain a broker, wait until it has no replicas, and remove it from the cluster permanently. You can
then stop its process and delete its data directory. To add the machine back, start a broker on it
with an empty data directory.

The command is rejected if the broker is up and the others lack the disk space for its replicas.

Deleted topics move last, and the command waits for them too. If nothing has moved for a minute, it
purges those that are still on the broker, and names them.

If the command is interrupted, run it again. As long as the broker has not been removed, you can
cancel with
` + "`troupe cluster drain BROKER --undo`" + `.`,
		Example: `  troupe cluster decommission 1f2e`,
		Args:    oneBroker,
		RunE: func(c *cobra.Command, arguments []string) error {
			return withNode(c.Context(), s, arguments[0], func(broker *client.Client, node id.Node) error {
				if err := checkNotNewest(c.Context(), broker, node, acceptLoss); err != nil {
					return err
				}
				if err := setDraining(c.Context(), broker, node, true, acceptFull); err != nil {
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
				if !purgeDeleted {
					if err := awaitDeleted(c.Context(), s.Problems, broker.PlanMoves, node); err != nil {
						return err
					}
				}
				cluster, err := broker.DescribeCluster(c.Context()) // while it still lists the broker
				if err != nil {
					return err
				}
				return dismiss(c.Context(), s, broker, node, afterDecommission(cluster, node))
			})
		},
	}
	command.Flags().BoolVar(&wait, "wait", true,
		"wait until the broker is drained, then remove it; --wait=false only starts the drain")
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false, "remove a broker that may hold the newest records")
	command.Flags().BoolVar(&purgeDeleted, "purge-deleted", false,
		"do not wait for deleted topics; purge those that have not moved")
	acceptFullDisksFlag(command, &acceptFull)
	s.YesFlag(command)
	return command
}

// checkNotNewest returns an error if a broker stays away because the others run on older data.
func checkNotNewest(ctx context.Context, broker *client.Client, node id.Node, acceptLoss bool) error {
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil || acceptLoss || !health.MayHoldNewestRecords(cluster, node) {
		return err
	}
	return fmt.Errorf("broker %v may hold the only copy of the newest records, because other brokers run on old "+
		"snapshots; see `troupe cluster status`, or pass --accept-loss to give those records up", node)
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
