package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
)

// plannedRecovery is the plan for one partition, and its result.
type plannedRecovery struct {
	topic  string
	number int32
	protocol.RecoveryPlan

	done *protocol.Recovery // nil unless the partition was recovered
	err  error              // why the recovery failed
}

func (p *plannedRecovery) name() string { return fmt.Sprintf("%s/%d", p.topic, p.number) }

// choice explains that the operator must choose between an intact replica and a more complete one.
func (p *plannedRecovery) choice() string {
	return fmt.Sprintf("the damaged replica on broker %v has more entries than the intact one on broker %v; choose "+
		"one with `troupe partition recover %s --accept-loss --from BROKER` (preview it with --dry-run)",
		p.Fuller, p.Node, p.name())
}

// fetch requests the plan. While replicas are opening or being repaired, it retries until deadline.
func (p *plannedRecovery) fetch(ctx context.Context, broker *client.Client, from id.Node, deadline time.Time) error {
	return poll(ctx, func() (bool, error) {
		plan, err := broker.PlanRecovery(ctx, p.topic, p.number, from)
		if err != nil {
			return false, err
		}
		p.RecoveryPlan = *plan
		return plan.State != protocol.RecoveryWaiting || time.Now().After(deadline), nil
	})
}

// printLosses prints what recoveries may lose: a line for each partition, then the consequences.
func printLosses(out io.Writer, plans []*plannedRecovery) error {
	if len(plans) == 0 {
		return nil
	}
	var b strings.Builder
	for _, p := range plans {
		state := "intact"
		if p.Damage != "" {
			state = "damaged"
		}
		fmt.Fprintf(&b, "%s: continues from the %s replica on broker %v (last entry %d, term %d); records from "+
			"offset %d on may be lost\n", p.name(), state, p.Node, p.LastIndex, p.LastTerm, p.HighWatermark)
		if p.TierEnd > 0 {
			fmt.Fprintf(&b, "%s: keeps its tiered records below offset %d, and adopts what the lost replicas "+
				"uploaded after those\n", p.name(), p.TierEnd)
		}
		if len(p.Unreachable) > 0 {
			fmt.Fprintf(&b, "%s: warning: its replicas on unreachable brokers are abandoned, and may have more "+
				"records: %s\n", p.name(), nodeList(p.Unreachable))
		}
		if p.Fuller != 0 {
			fmt.Fprintf(&b, "%s: warning: the replica on broker %v has more entries, but may be damaged; to use it "+
				"instead, run `troupe partition recover %s --accept-loss --from %v`\n", p.name(), p.Fuller, p.name(), p.Fuller)
		}
	}
	var warnings []string
	warn := func(applies bool, text string) {
		if applies && !slices.Contains(warnings, text) {
			warnings = append(warnings, text)
		}
	}
	warn(true, "acknowledged records that the chosen replica lacks are lost, and writing resumes after a gap in the offsets")
	warn(true, "transactions that are open at a gap are aborted in that partition, even if they committed elsewhere, "+
		"and queues may deliver accepted records again")
	for _, p := range plans {
		internal := p.topic == string(groups.TopicName) || p.topic == string(transactions.TopicName)
		warn(true, "earlier records that fail their checksums are lost too")
		warn(p.Damage != "", "the damage is: "+p.Damage)
		warn(internal, "in __groups and __transactions, all changes after an unreadable entry are lost, unless a "+
			"checkpoint covers it")
		warn(p.Compacted, "in compacted topics, keys may be missing or show older values, and deleted keys may reappear")
		warn(p.topic == string(groups.TopicName), "consumer groups may lose their last commits, and read records again")
		warn(p.topic == string(transactions.TopicName), "transactions may be left hanging; see `troupe transaction list`")
		warn(p.topic == string(schemas.TopicName), view.SchemaLossWarning)
	}
	_, err := fmt.Fprintf(out, "%swarning: %s\n", b.String(), strings.Join(warnings, "\nwarning: "))
	return err
}

func nodeList(nodes []id.Node) string { return strings.Join(nodeNames(nodes), ", ") }

func nodeNames(nodes []id.Node) []string {
	names := []string{}
	for _, n := range nodes {
		names = append(names, n.String())
	}
	return names
}

// jsonRecoveryPlan is a plan as --output json shows it.
type jsonRecoveryPlan struct {
	Node          string   `json:"node"`
	Damage        string   `json:"damage,omitempty"`
	LastIndex     int64    `json:"last_index"`
	LastTerm      int64    `json:"last_term"`
	HighWatermark int64    `json:"high_watermark"`
	Fuller        string   `json:"fuller,omitempty"`
	Unreachable   []string `json:"unreachable"`
	TierEnd       int64    `json:"tier_end,omitempty"`
}

func (p *plannedRecovery) json() *jsonRecoveryPlan {
	j := &jsonRecoveryPlan{
		Node: p.Node.String(), Damage: p.Damage, LastIndex: p.LastIndex, LastTerm: p.LastTerm,
		HighWatermark: int64(p.HighWatermark), Unreachable: nodeNames(p.Unreachable), TierEnd: int64(p.TierEnd),
	}
	if p.Fuller != 0 {
		j.Fuller = p.Fuller.String()
	}
	return j
}
