package cluster

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/gateway/tools/oidc"
	"troupe/gateway/tools/task"
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
)

// restartGate is the check behind --exit-when-healthy: whether the next broker may be stopped.
// Brokers take seconds to report a problem, and a script that restarts them is faster, so the gate
// also queries the reassignment plan and every partition's leader.
type restartGate struct {
	session *cli.Session
	began   time.Time
}

// staleTime is how long a leader may still report a dead follower as in sync: one election timeout,
// plus a margin for late ticks.
const staleTime = (partitions.ElectionTicks + 5) * partitions.TickMillis * time.Millisecond

// check prints the cluster once. It returns an error unless the next broker may be
// stopped.
func (g *restartGate) check(ctx context.Context, out io.Writer, wanted int) error {
	return g.session.WithClient(ctx, func(broker *client.Client) error {
		cluster, err := describeForRestart(ctx, broker)
		if err != nil {
			return err
		}
		h := health.Assess(cluster)
		h.Want(wanted)
		if !h.Healthy {
			return clusterStatus(g.session, out, cluster, wanted)
		}
		if slices.ContainsFunc(cluster.Nodes, func(n protocol.ClusterNode) bool { return n.State == "" }) && h.Brokers > 1 {
			return clusterStatus(g.session, out, cluster, wanted, "a new broker is not registered in the catalog yet")
		}
		if h.Brokers > 1 { // a broker may have been killed just before this command
			if task.Sleep(ctx, staleTime-time.Since(g.began)) != nil {
				return ctx.Err()
			}
		}
		var problems []string
		switch n, err := countUnsettled(ctx, broker); {
		case err != nil:
			return err
		case n > 0:
			problems = append(problems, display.Plural(int64(n), "partition")+" under-replicated or being reassigned; "+
				"run `troupe cluster partitions --unsettled` for details")
		}
		if cluster, err = describeForRestart(ctx, broker); err != nil {
			return err
		}
		return clusterStatus(g.session, out, cluster, wanted, problems...)
	})
}

// describeForRestart describes the cluster with only the problems that a restart must wait for. The
// remedy for an outside service may itself need the restart.
func describeForRestart(ctx context.Context, broker *client.Client) (*protocol.DescribeClusterResponse, error) {
	cluster, err := broker.DescribeCluster(ctx)
	if err == nil {
		health.ExcuseObjectStore(cluster)
		health.Excuse(cluster, oidc.IsProblem)
	}
	return cluster, err
}

// countUnsettled counts the partitions that are out of sync, are being reassigned, or are about to
// get more replicas.
func countUnsettled(ctx context.Context, broker *client.Client) (int, error) {
	type partition struct {
		topic  string
		number int32
	}
	unsettled := map[partition]bool{}
	plan, err := broker.PlanMoves(ctx)
	if err != nil {
		return 0, err
	}
	for _, m := range plan.Moving {
		unsettled[partition{m.Topic, m.Partition}] = true
	}
	for _, m := range plan.Next {
		if len(m.To) > len(m.From) {
			unsettled[partition{m.Topic, m.Partition}] = true
		}
	}
	topics, err := describeAll(ctx, broker, nil)
	if err != nil {
		return 0, err
	}
	// The topics of groups, transactions and schemas are not listed. They are created on first use.
	internal := []string{string(groups.TopicName), string(transactions.TopicName), string(schemas.TopicName)}
	unlisted, err := describeEach(ctx, broker, internal, func(err error) bool {
		return errors.Is(err, protocol.CodeUnknownTopic) || errors.Is(err, protocol.CodeNotAuthorized)
	})
	if err != nil {
		return 0, err
	}
	for _, t := range append(topics, unlisted...) {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; !view.IsSettled(p) || !view.AllInSync(p) {
				unsettled[partition{t.Topic, p.Partition}] = true
			}
		}
	}
	return len(unsettled) + int(plan.HiddenUnsettled), nil
}
