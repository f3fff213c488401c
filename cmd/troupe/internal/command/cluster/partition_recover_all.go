package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
	"troupe/partitions/groups"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
)

// recoverAll recovers every offline partition whose replicas are all reachable.
func recoverAll(ctx context.Context, s *cli.Session, broker *client.Client, flags recoverFlags) error {
	offline, err := planOffline(ctx, broker)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(offline), func(p *plannedRecovery) bool { return p.skipped() != "" })
	switch {
	case !flags.dryRun:
		err = printLosses(s.Hints(s.Problems), chosen)
	case s.Output != "json":
		err = printLosses(s.Hints(s.Out), chosen)
	}
	if err != nil {
		return err
	}
	if !flags.dryRun {
		forEachRecovery(chosen, func(p *plannedRecovery) {
			p.done, p.err = broker.RecoverPartition(ctx, &protocol.RecoverPartitionRequest{
				Topic: p.topic, Partition: p.number, From: p.Node, AcceptLoss: true,
			})
		})
	}
	if flags.wait {
		forEachRecovery(chosen, func(p *plannedRecovery) {
			if p.done != nil {
				p.err = poll(ctx, func() (bool, error) { // cheaper than describing the whole topic
					plan, err := broker.PlanRecovery(ctx, p.topic, p.number, 0)
					return err == nil && plan.State == protocol.RecoveryNeedless, err
				})
			}
		})
	}
	return printRecovered(s, offline, flags)
}

// planOffline returns the plans of all partitions without a leader, the coordinators' first. It
// queries every partition, because a broker may still list a damaged replica as the leader.
func planOffline(ctx context.Context, broker *client.Client) ([]*plannedRecovery, error) {
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	if cluster.CatalogCutOff {
		return nil, errors.New("the catalog is behind a broken link; run `troupe cluster status` for details")
	}
	if cluster.CatalogLeader == 0 {
		return nil, errors.New("the catalog has no leader, so no partition can be recovered; start the brokers that " +
			"are down, or see `troupe cluster recover --help` if a majority of them is permanently lost")
	}
	var all []*plannedRecovery
	add := func(topic string, partitions int) {
		for n := range int32(partitions) {
			all = append(all, &plannedRecovery{topic: topic, number: n})
		}
	}
	internal, err := describeListed(ctx, broker,
		[]string{string(transactions.TopicName), string(groups.TopicName), string(schemas.TopicName)})
	if err != nil {
		return nil, err
	}
	for _, t := range internal {
		add(t.Topic, len(t.Partitions))
	}
	listed, err := broker.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range listed {
		add(t.Topic, len(t.Partitions))
	}
	deadline := time.Now().Add(planTimeout)
	forEachRecovery(all, func(p *plannedRecovery) { p.err = p.fetch(ctx, broker, 0, deadline) })
	all = slices.DeleteFunc(all, func(p *plannedRecovery) bool {
		return p.State == protocol.RecoveryNeedless || errors.Is(p.err, protocol.CodeUnknownTopic)
	})
	for _, p := range all {
		if errors.Is(p.err, protocol.CodeInvalidRequest) {
			return nil, errors.New("this broker is too old for --all; upgrade it, or recover one partition at a time")
		} else if p.err != nil {
			return nil, p.err
		}
	}
	return all, nil
}

// forEachRecovery calls do for each plan, several at a time.
func forEachRecovery(plans []*plannedRecovery, do func(*plannedRecovery)) {
	_ = task.All(plans, cli.DescribeConcurrency, func(p *plannedRecovery) error { do(p); return nil })
}

// skipped returns why --all skips a partition, or "".
func (p *plannedRecovery) skipped() string {
	switch {
	case len(p.Unreachable) > 0 && p.State == protocol.RecoveryPossible:
		return fmt.Sprintf("it has a replica on an unreachable broker (%s), which may be intact; start that broker, or "+
			"if it is permanently lost, run `troupe partition recover %s --accept-loss`", nodeList(p.Unreachable), p.name())
	case len(p.Unreachable) > 0:
		return fmt.Sprintf("it has a replica on an unreachable broker (%s); %s", nodeList(p.Unreachable), p.Reason)
	case p.State != protocol.RecoveryPossible:
		return p.Reason
	case p.Fuller != 0:
		return p.choice()
	}
	return ""
}

// printRecovered prints each partition's result. It returns an error if any remains offline.
func printRecovered(s *cli.Session, offline []*plannedRecovery, flags recoverFlags) error {
	type result struct {
		Topic     string             `json:"topic"`
		Partition int32              `json:"partition"`
		Plan      *jsonRecoveryPlan  `json:"plan,omitempty"`
		Recovery  *view.JSONRecovery `json:"recovery,omitempty"`
		Skipped   string             `json:"skipped,omitempty"`
		Error     string             `json:"error,omitempty"`
	}
	var text strings.Builder
	results, left := []result{}, 0
	for _, p := range offline {
		r := result{Topic: p.topic, Partition: p.number, Skipped: p.skipped()}
		if p.State == protocol.RecoveryPossible {
			r.Plan = p.json()
		}
		if p.done != nil {
			r.Recovery = new(view.JSONRecoveryOf(p.done))
		}
		switch {
		case r.Skipped != "":
			fmt.Fprintf(&text, "%s skipped: %s\n", p.name(), r.Skipped)
			left++
		case p.err != nil:
			r.Error = p.err.Error()
			fmt.Fprintf(&text, "%s failed: %v\n", p.name(), p.err)
			left++
		}
		results = append(results, r)
	}
	count := display.Plural(int64(len(offline)-left), "partition")
	switch {
	case len(offline) == 0:
		text.WriteString("no partition is offline; nothing to recover\n")
	case flags.dryRun:
		fmt.Fprintf(&text, "would recover %s; nothing was changed\n", count)
	case flags.wait || left == len(offline):
		fmt.Fprintf(&text, "recovered %s\n", count)
	default:
		fmt.Fprintf(&text, "recovered %s; run `troupe cluster status` to check progress\n", count)
	}
	var err error
	if s.Output == "json" {
		err = s.JSON(map[string]any{"dry_run": flags.dryRun, "partitions": results})
	} else {
		_, err = fmt.Fprint(s.Hints(s.Out), text.String())
	}
	if err == nil && left > 0 {
		err = fmt.Errorf("%d of %s skipped or not recovered", left, display.Plural(int64(len(offline)), "offline partition"))
	}
	return err
}
