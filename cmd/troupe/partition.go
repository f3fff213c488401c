package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func partitionCommand(s *session) *cobra.Command {
	return noun("partition", "Recover partitions that have lost their quorum", partitionRecoverCommand(s))
}

// recoverFlags are what the command line of partition recover says.
type recoverFlags struct {
	from             string
	acceptLoss, wait bool
	all, dryRun      bool
}

const partitionRecoverHelp = `Recover a partition that has no leader because a majority of its replicas is permanently lost or
damaged. The partition restarts from one surviving replica and is then re-replicated to its
replication factor. If no replica has an intact log, the most complete one is used: the one whose
last entry has the highest term, and then the highest index. It keeps the records that can be read.

The command prints what may be lost before it changes anything. --dry-run stops after that.

--all recovers every partition that needs it, including those of __groups and __transactions. It
skips and names each partition that has a replica on an unreachable broker, because that replica may
be the intact one, and then exits with status 1.

Records stored only on the lost replicas are gone. The lost records leave a gap in the offsets,
which is reported to consumers. These offsets are never reused. ` + "`troupe topic describe`" + ` lists past recoveries.

Recovery can break the atomicity of transactions. A transaction that is open in the surviving
replica is aborted in this partition, even if it committed in other partitions.

Recovery is rejected if the reachable replicas can elect a leader, or if one of them has more data than the replica
that you recover from. Troupe cannot check unreachable brokers, so make sure that they are lost and not just cut off
by the network. If those brokers return, their replicas are deleted, including any records that they accepted in the
meantime.

Remove lost brokers with ` + "`troupe cluster decommission`" + `. Otherwise they can block re-replication.`

func partitionRecoverCommand(s *session) *cobra.Command {
	var flags recoverFlags
	command := &cobra.Command{
		Use:   "recover [TOPIC/N] --accept-loss",
		Short: "Recover a partition from one surviving replica",
		Long:  partitionRecoverHelp,
		Example: `  troupe partition recover orders/3 --accept-loss
  troupe partition recover orders/3 --accept-loss --from 9a0b --wait
  troupe partition recover --all --dry-run
  troupe partition recover --all --accept-loss --wait`,
		Args: func(c *cobra.Command, arguments []string) error {
			switch {
			case !flags.all:
				return onePartition(c, arguments)
			case len(arguments) > 0 || flags.from != "":
				return terminal.Usagef("--all cannot be combined with TOPIC/N or --from")
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error {
			what, r := "all offline partitions", &protocol.RecoverPartitionRequest{AcceptLoss: true}
			if !flags.all {
				var err error
				if r.Topic, r.Partition, err = parsePartition(arguments[0]); err != nil {
					return err
				}
				what = arguments[0]
			}
			if !flags.acceptLoss && !flags.dryRun {
				return terminal.Usagef("recovering %s permanently discards records stored only on the lost replicas, "+
					"and can break the atomicity of transactions that wrote those records; add --dry-run to see what "+
					"may be lost, or --accept-loss to proceed", what)
			}
			run := func(broker *client.Client) error {
				if flags.all {
					return s.recoverAll(c.Context(), broker, flags)
				}
				return s.recoverOne(c.Context(), broker, r, flags)
			}
			if flags.from == "" {
				return s.with(c.Context(), run)
			}
			return s.withNode(c.Context(), flags.from, func(broker *client.Client, node id.Node) error {
				r.From = node
				return run(broker)
			})
		},
	}
	f := command.Flags()
	f.BoolVar(&flags.acceptLoss, "accept-loss", false, "accept losing records stored only on the lost replicas")
	f.StringVar(&flags.from, "from", "", "recover from the replica on this broker (default: the most up-to-date "+
		"replica)")
	f.BoolVar(&flags.all, "all", false, "recover all offline partitions whose replicas are all reachable")
	f.BoolVar(&flags.dryRun, "dry-run", false, "show what would be recovered and lost, without changing anything")
	f.BoolVar(&flags.wait, "wait", false, "wait until the partition is available again")
	return command
}

// planPatience is how long a recovery waits for replicas that are opening or being repaired.
const planPatience = 30 * time.Second

// recoverOne prints the plan for one partition, and carries it out unless this is a dry run.
func (s *session) recoverOne(ctx context.Context, broker *client.Client, request *protocol.RecoverPartitionRequest, flags recoverFlags) error {
	p := plannedRecovery{topic: request.Topic, number: request.Partition}
	err := p.ask(ctx, broker, request.From, time.Now().Add(planPatience))
	switch {
	case errors.Is(err, protocol.CodeInvalidRequest) && !flags.dryRun: // an earlier release has no dry run
		return s.recover(ctx, broker, request, flags.wait)
	case err != nil:
		return err
	case p.State == protocol.RecoveryWaiting:
		return protocol.NewError(protocol.CodeNotReady, "%s", p.Reason)
	case p.State != protocol.RecoveryPossible:
		return cmp.Or(whyNotRecovered(ctx, broker, request), error(protocol.NewError(protocol.CodeNotRecoverable, "%s", p.Reason)))
	case flags.dryRun && s.Output == "json":
		return s.JSON(map[string]any{"topic": p.topic, "partition": p.number, "dry_run": true, "plan": p.json()})
	case flags.dryRun:
		return printLosses(s.Out, []*plannedRecovery{&p})
	case p.Fuller != 0 && request.From == 0:
		return protocol.NewError(protocol.CodeNotRecoverable, "%s", p.choice())
	}
	if err := printLosses(s.Problems, []*plannedRecovery{&p}); err != nil {
		return err
	}
	request.From = p.Node
	return s.recover(ctx, broker, request, flags.wait)
}

// recover has a partition go on with what one replica has.
func (s *session) recover(ctx context.Context, broker *client.Client, request *protocol.RecoverPartitionRequest, wait bool) error {
	done, err := broker.RecoverPartition(ctx, request)
	if errors.Is(err, protocol.CodeNotRecoverable) {
		return cmp.Or(whyNotRecovered(ctx, broker, request), err)
	}
	if err != nil {
		return err
	}
	if wait {
		if err := s.awaitRecovered(ctx, broker, request.Topic, request.Partition, done.Assigned); err != nil {
			return err
		}
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{
			"topic": request.Topic, "partition": request.Partition, "recovery": jsonRecoveryOf(done), "settled": wait,
		})
	}
	state := fmt.Sprintf("; run `troupe cluster partitions %s` to check progress", request.Topic)
	if wait {
		state = "; the partition is available again"
	}
	_, err = fmt.Fprintf(s.Out, "%s/%d %s%s\n", request.Topic, request.Partition, recoveryText(done), state)
	return err
}

// whyNotRecovered tells that a partition serves, which is why it was not recovered; nil if it does not. The catalog, which refuses, does
// not know who serves.
func whyNotRecovered(ctx context.Context, broker *client.Client, request *protocol.RecoverPartitionRequest) error {
	p, err := describePartition(ctx, broker, request.Topic, request.Partition)
	if err != nil || !p.Ready || p.Leader == 0 || p.Problem != "" {
		return nil
	}
	return protocol.NewError(protocol.CodeNotRecoverable,
		"%s/%d is available and its leader is broker %v: nothing to recover",
		request.Topic, request.Partition, p.Leader)
}

// awaitRecovered waits until a recovered partition serves. It may have been assigned to more brokers by then: only a leader lets it be.
func (s *session) awaitRecovered(ctx context.Context, broker *client.Client, topic string, number int32, version id.Offset) error {
	return poll(ctx, func() (bool, error) {
		p, err := describePartition(ctx, broker, topic, number)
		return err == nil && p.Ready && (p.Assigned == version && p.Settled || p.Assigned > version), err
	})
}

// recoveryText says what was done.
func recoveryText(r *protocol.Recovery) string {
	var given []string
	for i, replica := range r.GivenUp {
		word := fmt.Sprintf("%d", uint64(replica))
		if i < len(r.Nodes) {
			word += " on broker " + r.Nodes[i].String()
		}
		given = append(given, word)
	}
	if len(given) == 0 {
		given = []string{"none"}
	}
	return fmt.Sprintf("recovered from the replica on broker %v (old replica ID %d, new replica ID %d); abandoned "+
		"replicas: %s",
		r.Node, uint64(r.Survivor), uint64(r.Heir),
		strings.Join(given, ", "))
}

// recoveriesOf tells, a line for each, which partitions of a topic lost their majority.
func recoveriesOf(topic *protocol.DescribeTopicResponse) (lines []string) {
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		for k := range p.Recoveries {
			r := &p.Recoveries[k]
			lines = append(lines, fmt.Sprintf("%s/%d lost its quorum. At %s, it was %s", topic.Topic, p.Partition,
				terminal.TimeText(r.At), recoveryText(r)))
		}
	}
	return lines
}

// jsonRecovery is a recovery as --output json tells it.
type jsonRecovery struct {
	At       string          `json:"at"`
	Node     string          `json:"node"`
	Survivor uint64          `json:"survivor"`
	Heir     uint64          `json:"heir"`
	Assigned int64           `json:"assigned"`
	GivenUp  []jsonForfeited `json:"given_up"`
}

// jsonForfeited is a replica that was given up.
type jsonForfeited struct {
	Replica uint64 `json:"replica"`
	Node    string `json:"node"`
}

func jsonRecoveryOf(r *protocol.Recovery) jsonRecovery {
	j := jsonRecovery{
		At: terminal.TimeText(r.At), Node: r.Node.String(), Survivor: uint64(r.Survivor), Heir: uint64(r.Heir),
		Assigned: int64(r.Assigned), GivenUp: []jsonForfeited{},
	}
	for i, replica := range r.GivenUp {
		lost := jsonForfeited{Replica: uint64(replica)}
		if i < len(r.Nodes) {
			lost.Node = r.Nodes[i].String()
		}
		j.GivenUp = append(j.GivenUp, lost)
	}
	return j
}
