package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/health"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// rebalanceFlags are what the command line of cluster rebalance says.
type rebalanceFlags struct {
	dryRun, wait bool
	moves        int
}

func clusterRebalanceCommand(s *session) *cobra.Command {
	var flags rebalanceFlags
	command := &cobra.Command{
		Use:   "rebalance",
		Short: "Rebalance replicas and leaders now, or show the plan",
		Long: `The cluster balances replicas and leaders automatically, a few partitions at a time. While a broker
is down, the cluster defers balancing because the broker may come back.

This command starts the deferred reassignments now, except those that involve a broker that is down.
It then waits until no reassignment is running or planned. If you interrupt the command, it cancels
the unfinished reassignments that it started. Automatic reassignments continue.

--dry-run shows the plan without changing anything. Each reassignment is labelled "moving" (in
progress), "next" (planned) or "held" (deferred). The output also names the brokers that are down.`,
		Example: `  troupe cluster rebalance --dry-run
  troupe cluster rebalance --moves 2`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if flags.moves < 1 {
				return terminal.Usagef(
					"invalid value %d for --moves: must be at least 1; use --dry-run to only show the plan",
					flags.moves)
			}
			return s.with(c.Context(), func(broker *client.Client) error {
				if flags.dryRun {
					plan, err := broker.PlanMoves(c.Context())
					if err != nil {
						return err
					}
					cluster, err := broker.DescribeCluster(c.Context())
					if err != nil {
						return err
					}
					return s.showPlan(plan, cluster)
				}
				r := &rebalancing{session: s, broker: broker, flags: flags, ordered: map[partitionName]order{}}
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

// plannedMove is one move as --output json shows it.
type plannedMove struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	State     string   `json:"state"` // moving, next, held
	From      []string `json:"from"`
	To        []string `json:"to"`
	Why       string   `json:"why"`
}

// showPlan prints what is to move.
func (s *session) showPlan(plan *protocol.PlanMovesResponse, cluster *protocol.DescribeClusterResponse) error {
	all := []plannedMove{}
	var nodes []id.Node
	for _, list := range []struct {
		state string
		moves []protocol.PlannedMove
	}{{"moving", plan.Moving}, {"next", plan.Next}, {"held", plan.Held}} {
		for _, m := range list.moves {
			all = append(all, plannedMove{m.Topic, m.Partition, list.state, nodeTexts(m.From), nodeTexts(m.To), m.Why})
			nodes = slices.Concat(nodes, m.From, m.To)
		}
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"moves": all, "away": nodeTexts(plan.Away)})
	}
	if len(plan.Away) > 0 {
		fmt.Fprintf(s.Problems, "down, but may come back: broker %s\n", strings.Join(nodeTexts(plan.Away), ", broker "))
	}
	if len(all) == 0 {
		return s.nothingMoves(cluster)
	}
	short := map[string]string{}
	for n, word := range health.ShortNodes(nodes) {
		short[n.String()] = word
	}
	var rows [][]string
	for _, m := range all {
		rows = append(rows, []string{m.Topic, fmt.Sprint(m.Partition), m.State, shortened(m.From, short), shortened(m.To, short), m.Why})
	}
	return s.Table([]string{"TOPIC", "PARTITION", "STATE", "FROM", "TO", "REASON"}, rows)
}

// nothingMoves says that the plan is empty, and of a broker that is drained and has something left why that may be.
func (s *session) nothingMoves(cluster *protocol.DescribeClusterResponse) error {
	kept := false
	for _, n := range cluster.Nodes {
		if n.State == catalog.Draining.String() && n.Replicas > 0 {
			kept = true
			fmt.Fprintf(s.Problems, "No reassignment is in progress, but draining broker %v still has %s: %s\n",
				n.Node, terminal.Plural(n.Replicas, "replica"), whyNotEmpty(cluster, n.Node))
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

// rebalancing orders what is held back, and watches everything that moves.
type rebalancing struct {
	*session
	broker  *client.Client
	flags   rebalanceFlags
	ordered map[partitionName]order // what it has ordered, and has not arrived as far as is known
	moved   int
}

// order is one move that was ordered.
type order struct {
	from     []id.Node
	assigned id.Offset
}

// run goes on until nothing moves and nothing is to move.
func (r *rebalancing) run(ctx context.Context) error {
	told := ""
	err := poll(ctx, func() (bool, error) {
		plan, err := r.broker.PlanMoves(ctx)
		if err == nil {
			r.arrived(plan)
			err = r.push(ctx, plan)
		}
		if err != nil {
			return false, err
		}
		left := len(plan.Next) + len(plan.Held)
		if len(plan.Moving)+left == 0 && len(r.ordered) == 0 || !r.flags.wait {
			return true, nil
		}
		if line := fmt.Sprintf("reassigning %s, %d more pending",
			terminal.Plural(int64(max(len(plan.Moving), len(r.ordered))), "partition"), left); line != told {
			fmt.Fprintln(r.Problems, line)
			told = line
		}
		return false, nil
	})
	if err != nil {
		return r.takeBack(ctx, err)
	}
	return r.summary()
}

// arrived forgets the moves that are not under way any more.
func (r *rebalancing) arrived(plan *protocol.PlanMovesResponse) {
	maps.DeleteFunc(r.ordered, func(name partitionName, o order) bool {
		return !slices.ContainsFunc(plan.Moving, func(m protocol.PlannedMove) bool {
			return m.Topic == name.topic && m.Partition == name.number && m.Assigned <= o.assigned
		})
	})
}

// push orders what is held back, as many as may be on the move.
func (r *rebalancing) push(ctx context.Context, plan *protocol.PlanMovesResponse) error {
	for _, m := range plan.Held[:min(len(plan.Held), max(r.flags.moves-len(plan.Moving), 0))] {
		request := &protocol.AssignReplicasRequest{Topic: m.Topic, TopicID: m.TopicID, Partition: m.Partition, Nodes: m.To, If: m.Assigned}
		assigned, err := r.broker.AssignReplicas(ctx, request)
		if err != nil {
			return err
		}
		r.ordered[partitionName{m.Topic, m.Partition}] = order{m.From, assigned.Assigned}
		r.moved++
	}
	return nil
}

// backTime bounds how long an interrupted command takes to take its moves back.
const backTime = 5 * time.Second

// takeBack assigns partitions back to where they were, when the command does not come to its end.
func (r *rebalancing) takeBack(ctx context.Context, why error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backTime)
	defer cancel()
	names := slices.SortedFunc(maps.Keys(r.ordered), func(a, b partitionName) int {
		return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})
	for _, name := range names {
		o := r.ordered[name]
		request := &protocol.AssignReplicasRequest{Topic: name.topic, Partition: name.number, Nodes: o.from, If: o.assigned}
		if _, err := r.broker.AssignReplicas(ctx, request); err != nil {
			fmt.Fprintf(r.Problems, "cannot cancel the reassignment of %s/%d: %v\n", name.topic, name.number, err)
			continue
		}
		fmt.Fprintf(r.Problems, "cancelled the reassignment of %s/%d\n", name.topic, name.number)
	}
	return why
}

func (r *rebalancing) summary() error {
	if r.Output == "json" {
		return r.JSON(map[string]any{"ordered": r.moved, "settled": len(r.ordered) == 0})
	}
	if len(r.ordered) > 0 {
		_, err := fmt.Fprintf(r.Out, "started %s; run `troupe cluster rebalance --dry-run` to check progress\n",
			terminal.Plural(int64(r.moved), "reassignment"))
		return err
	}
	_, err := fmt.Fprintf(r.Out, "rebalance complete: no reassignments remain; this command started %s\n",
		terminal.Plural(int64(r.moved), "reassignment"))
	return err
}
