package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// rebalanceFlags holds the flags of cluster rebalance.
type rebalanceFlags struct {
	dryRun, wait bool
	moves        int
}

func clusterRebalanceCommand(s *cli.Session) *cobra.Command {
	var flags rebalanceFlags
	command := &cobra.Command{
		Use:   "rebalance",
		Short: "Rebalance replicas and leaders now, or show the plan",
		Long: `The cluster balances replicas and leaders automatically, a few partitions at a time. While a broker
is down, the cluster defers balancing because the broker may come back. It also defers balancing
while the cluster setting auto.balance.enable is false.

This command starts the deferred reassignments now, except those that involve a broker that is down.
It then waits until no reassignment is running or planned. If you interrupt the command, it cancels
the unfinished reassignments that it started. Automatic reassignments continue.

--dry-run shows the plan without changing anything. Each reassignment is labelled "moving" (in
progress), "next" (planned) or "held" (deferred), and has the size that is left to copy. The output
also estimates the time left, and names the brokers that are down.`,
		Example: `  troupe cluster rebalance --dry-run
  troupe cluster rebalance --moves 2`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if flags.moves < 1 {
				return terminal.Usagef(
					"invalid value %d for --moves: must be at least 1; use --dry-run to only show the plan",
					flags.moves)
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				if flags.dryRun {
					plan, err := broker.PlanMoves(c.Context())
					if err != nil {
						return err
					}
					cluster, err := broker.DescribeCluster(c.Context())
					if err != nil {
						return err
					}
					return showPlan(s, plan, cluster)
				}
				r := &Rebalancing{Session: s, Broker: broker, flags: flags, Started: map[PartitionName]StartedMove{}}
				return r.run(c.Context())
			})
		},
	}
	f := command.Flags()
	f.BoolVar(&flags.dryRun, "dry-run", false, "show the plan without changing anything")
	f.BoolVar(&flags.wait, "wait", true,
		"wait until balanced; --wait=false starts up to --moves reassignments and exits")
	f.IntVar(&flags.moves, "moves", 4, "maximum number of concurrent reassignments")
	return command
}

// PlannedMove is one move as --output json shows it.
type PlannedMove struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	State     string   `json:"state"` // moving, next, held
	From      []string `json:"from"`
	To        []string `json:"to"`
	Why       string   `json:"why"`
	Bytes     int64    `json:"bytes"` // left to copy; 0 if none, or not known
}

// showPlan prints the planned reassignments.
func showPlan(s *cli.Session, plan *protocol.PlanMovesResponse, cluster *protocol.DescribeClusterResponse) error {
	all := []PlannedMove{}
	var nodes []id.Node
	for _, list := range []struct {
		state string
		moves []protocol.PlannedMove
	}{{"moving", plan.Moving}, {"next", plan.Next}, {"held", plan.Held}} {
		for _, m := range list.moves {
			all = append(all, PlannedMove{m.Topic, m.Partition, list.state, nodeTexts(m.From), nodeTexts(m.To), m.Why, m.Bytes})
			nodes = slices.Concat(nodes, m.From, m.To)
		}
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{
			"moves": all, "away": nodeTexts(plan.Away), "seconds_left": plan.SecondsLeft, "balancing_off": plan.BalancingOff,
			"hidden": plan.Hidden,
		})
	}
	if plan.BalancingOff {
		fmt.Fprintf(s.Hints(s.Problems), "automatic balancing is off (%s=false); `troupe cluster rebalance` starts the held "+
			"reassignments\n", catalog.AutoBalanceEnable)
	}
	if len(plan.Away) > 0 {
		fmt.Fprintf(s.Problems, "down, but may come back: broker %s\n", strings.Join(nodeTexts(plan.Away), ", broker "))
	}
	if len(all) == 0 && plan.Hidden > 0 {
		_, err := fmt.Fprintln(s.Problems, health.WorkLeft(plan))
		return err
	}
	if len(all) == 0 {
		return printEmptyPlan(s, cluster)
	}
	short := map[string]string{}
	for n, word := range health.ShortNodes(nodes) {
		short[n.String()] = word
	}
	var rows [][]string
	for _, m := range all {
		size := "-"
		if m.Bytes > 0 {
			size = display.BytesText(m.Bytes)
		}
		rows = append(rows, []string{
			m.Topic, fmt.Sprint(m.Partition), m.State, shortened(m.From, short), shortened(m.To, short), size, m.Why,
		})
	}
	err := s.Table([]string{"TOPIC", "PARTITION", "STATE", "FROM", "TO", "SIZE", "REASON"}, rows)
	if left := health.WorkLeft(plan); left != "" {
		fmt.Fprintln(s.Problems, left)
	}
	return err
}

// printEmptyPlan reports that nothing is planned or, for a draining broker that still has replicas,
// the likely reason.
func printEmptyPlan(s *cli.Session, cluster *protocol.DescribeClusterResponse) error {
	kept := false
	for _, n := range cluster.Nodes {
		if n.State == catalog.Draining.String() && n.Replicas > 0 {
			kept = true
			fmt.Fprintf(s.Problems, "No reassignment is in progress, but draining broker %v still has %s: %s\n",
				n.Node, display.Plural(n.Replicas, "replica"), drainStallReason(cluster, n.Node))
		}
	}
	if kept {
		return nil
	}
	_, err := fmt.Fprintln(s.Problems, "No reassignments are in progress or planned.")
	return err
}

func nodeTexts(nodes []id.Node) []string {
	all := []string{}
	for _, n := range nodes {
		all = append(all, n.String())
	}
	return all
}

func shortened(nodes []string, short map[string]string) string {
	words := []string{}
	for _, n := range nodes {
		words = append(words, short[n])
	}
	return cmp.Or(strings.Join(words, " "), "-")
}

// Rebalancing starts the deferred reassignments, and waits for all reassignments to finish.
type Rebalancing struct {
	*cli.Session
	Broker  *client.Client
	flags   rebalanceFlags
	Started map[PartitionName]StartedMove // moves that it started and has not seen finish
	moved   int
}

// StartedMove is a reassignment that the command started.
type StartedMove struct {
	From     []id.Node
	Assigned id.Offset
}

// run continues until no reassignment is running or planned.
func (r *Rebalancing) run(ctx context.Context) error {
	lastLine := ""
	err := poll(ctx, func() (bool, error) {
		plan, err := r.Broker.PlanMoves(ctx)
		if err == nil {
			r.forgetFinished(plan)
			err = r.startDeferred(ctx, plan)
		}
		if err != nil {
			return false, err
		}
		left := len(plan.Next) + len(plan.Held) + int(plan.Hidden)
		if len(plan.Moving)+left == 0 && len(r.Started) == 0 || !r.flags.wait {
			return true, nil
		}
		if line := fmt.Sprintf("reassigning %s, %d more pending",
			display.Plural(int64(max(len(plan.Moving), len(r.Started))), "partition"), left); line != lastLine {
			fmt.Fprintln(r.Problems, line)
			lastLine = line
		}
		return false, nil
	})
	if err != nil {
		return r.CancelMoves(ctx, err)
	}
	return r.summary()
}

// forgetFinished removes the moves that are no longer running.
func (r *Rebalancing) forgetFinished(plan *protocol.PlanMovesResponse) {
	maps.DeleteFunc(r.Started, func(name PartitionName, o StartedMove) bool {
		return !slices.ContainsFunc(plan.Moving, func(m protocol.PlannedMove) bool {
			return m.Topic == name.Topic && m.Partition == name.Number && m.Assigned <= o.Assigned
		})
	})
}

// startDeferred starts deferred moves, up to the concurrency limit.
func (r *Rebalancing) startDeferred(ctx context.Context, plan *protocol.PlanMovesResponse) error {
	if plan.Hidden > plan.HiddenUnsettled && (plan.BalancingOff || len(plan.Away) > 0) {
		return protocol.NewError(protocol.CodeNotAuthorized,
			"starting deferred reassignments requires the alter permission on the cluster")
	}
	for _, m := range plan.Held[:min(len(plan.Held), max(r.flags.moves-len(plan.Moving), 0))] {
		request := &protocol.AssignReplicasRequest{Topic: m.Topic, TopicID: m.TopicID, Partition: m.Partition, Nodes: m.To, If: m.Assigned}
		assigned, err := r.Broker.AssignReplicas(ctx, request)
		if err != nil {
			return err
		}
		r.Started[PartitionName{m.Topic, m.Partition}] = StartedMove{m.From, assigned.Assigned}
		r.moved++
	}
	return nil
}

// cancelTimeout limits how long an interrupted command spends canceling its moves.
const cancelTimeout = 5 * time.Second

// CancelMoves assigns partitions back to their previous brokers when the command fails or is
// interrupted.
func (r *Rebalancing) CancelMoves(ctx context.Context, why error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	names := slices.SortedFunc(maps.Keys(r.Started), func(a, b PartitionName) int {
		return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})
	for _, name := range names {
		o := r.Started[name]
		request := &protocol.AssignReplicasRequest{Topic: name.Topic, Partition: name.Number, Nodes: o.From, If: o.Assigned}
		if _, err := r.Broker.AssignReplicas(ctx, request); err != nil {
			fmt.Fprintf(r.Problems, "cannot cancel the reassignment of %s/%d: %v\n", name.Topic, name.Number, err)
			continue
		}
		fmt.Fprintf(r.Problems, "cancelled the reassignment of %s/%d\n", name.Topic, name.Number)
	}
	return why
}

func (r *Rebalancing) summary() error {
	if r.Output == "json" {
		return r.JSON(map[string]any{"ordered": r.moved, "settled": len(r.Started) == 0})
	}
	if len(r.Started) > 0 {
		_, err := fmt.Fprintf(r.Hints(r.Out), "started %s; run `troupe cluster rebalance --dry-run` to check progress\n",
			display.Plural(int64(r.moved), "reassignment"))
		return err
	}
	_, err := fmt.Fprintf(r.Out, "rebalance complete: no reassignments remain; this command started %s\n",
		display.Plural(int64(r.moved), "reassignment"))
	return err
}
