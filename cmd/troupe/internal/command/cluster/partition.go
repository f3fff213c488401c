package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// PartitionCommand returns `troupe partition`.
func PartitionCommand(s *cli.Session) *cobra.Command {
	return cli.Group("partition", "Recover partitions that have lost their quorum", partitionRecoverCommand(s))
}

// recoverFlags holds the flags of partition recover.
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

--all recovers every partition that needs it, including those of groups, transactions and schemas. It
skips and names each partition that has a replica on an unreachable broker, because that replica may
be the intact one, and then exits with status 1.

Records stored only on the lost replicas are gone. The lost records leave a gap in the offsets,
which is reported to consumers. These offsets are never reused. ` + "`troupe topic describe`" + ` lists past recoveries.

Recovery can break the atomicity of transactions. A transaction that is open in the surviving
replica is aborted in this partition, even if it committed in other partitions.

Recovery is rejected if the reachable replicas can elect a leader, or if one of them has more data than the replica
that you recover from. Troupe cannot check unreachable brokers, so make sure that they are lost and not just cut off
by the network. If those brokers return, they stop serving their replicas, including any records that they accepted
in the meantime. They keep the files in aside/, if space allows.

Remove lost brokers with ` + "`troupe cluster decommission`" + `. Otherwise they can block re-replication.`

func partitionRecoverCommand(s *cli.Session) *cobra.Command {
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
				return cli.OnePartition(c, arguments)
			case len(arguments) > 0 || flags.from != "":
				return terminal.Usagef("--all cannot be combined with TOPIC/N or --from")
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error {
			what, r := "all offline partitions", &protocol.RecoverPartitionRequest{AcceptLoss: true}
			if !flags.all {
				var err error
				if r.Topic, r.Partition, err = cli.ParsePartition(arguments[0]); err != nil {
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
					return recoverAll(c.Context(), s, broker, flags)
				}
				return recoverOne(c.Context(), s, broker, r, flags)
			}
			if flags.from == "" {
				return s.WithClient(c.Context(), run)
			}
			return withNode(c.Context(), s, flags.from, func(broker *client.Client, node id.Node) error {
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

// planTimeout is how long a recovery waits for replicas that are opening or being repaired.
const planTimeout = 30 * time.Second

// recoverOne prints the plan for one partition, and carries it out unless this is a dry run.
func recoverOne(ctx context.Context, s *cli.Session, broker *client.Client, req *protocol.RecoverPartitionRequest, flags recoverFlags) error {
	p := plannedRecovery{topic: req.Topic, number: req.Partition}
	err := p.fetch(ctx, broker, req.From, time.Now().Add(planTimeout))
	switch {
	case err != nil:
		return err
	case p.State == protocol.RecoveryWaiting:
		return protocol.NewError(protocol.CodeNotReady, "%s", p.Reason)
	case p.State != protocol.RecoveryPossible:
		return cmp.Or(whyNotRecovered(ctx, broker, req), error(protocol.NewError(protocol.CodeNotRecoverable, "%s", p.Reason)))
	case flags.dryRun && s.Output == "json":
		return s.JSON(map[string]any{"topic": p.topic, "partition": p.number, "dry_run": true, "plan": p.json()})
	case flags.dryRun:
		return printLosses(s.Out, []*plannedRecovery{&p})
	case p.Fuller != 0 && req.From == 0:
		return protocol.NewError(protocol.CodeNotRecoverable, "%s", p.choice())
	}
	if err := printLosses(s.Hints(s.Problems), []*plannedRecovery{&p}); err != nil {
		return err
	}
	req.From = p.Node
	return recoverPartition(ctx, s, broker, req, flags.wait)
}

// recoverPartition restarts a partition from one replica.
func recoverPartition(ctx context.Context, s *cli.Session, broker *client.Client, req *protocol.RecoverPartitionRequest, wait bool) error {
	done, err := broker.RecoverPartition(ctx, req)
	if errors.Is(err, protocol.CodeNotRecoverable) {
		return cmp.Or(whyNotRecovered(ctx, broker, req), err)
	}
	if err != nil {
		return err
	}
	if wait {
		if err := awaitRecovered(ctx, s, broker, req.Topic, req.Partition, done.Assigned); err != nil {
			return err
		}
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{
			"topic": req.Topic, "partition": req.Partition, "recovery": view.JSONRecoveryOf(done), "settled": wait,
		})
	}
	state := fmt.Sprintf("; run `troupe cluster partitions %s` to check progress", req.Topic)
	if wait {
		state = "; the partition is available again"
	}
	return s.Printf("%s/%d %s%s\n", req.Topic, req.Partition, view.RecoveryText(done), state)
}

// whyNotRecovered returns an error if a partition is available, which explains why it was not
// recovered, and otherwise nil. The catalog, which rejects the request, does not know which
// partitions are available.
func whyNotRecovered(ctx context.Context, broker *client.Client, req *protocol.RecoverPartitionRequest) error {
	p, err := describePartition(ctx, broker, req.Topic, req.Partition)
	if err != nil || !p.Ready || p.Leader == 0 || p.Problem != "" {
		return nil
	}
	return protocol.NewError(protocol.CodeNotRecoverable,
		"%s/%d is available and its leader is broker %v: nothing to recover",
		req.Topic, req.Partition, p.Leader)
}

// awaitRecovered waits until a recovered partition is available. By then it may have been assigned
// to more brokers, which only happens once it has a leader.
func awaitRecovered(ctx context.Context, s *cli.Session, broker *client.Client, topic string, number int32, version id.Offset) error {
	return poll(ctx, func() (bool, error) {
		p, err := describePartition(ctx, broker, topic, number)
		return err == nil && p.Ready && (p.Assigned == version && p.Settled || p.Assigned > version), err
	})
}
