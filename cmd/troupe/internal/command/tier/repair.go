package tier

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
)

// parallelRepairs is how many partitions are repaired at a time.
const parallelRepairs = 16

func tierRepairCommand(s *cli.Session) *cobra.Command {
	var acceptLoss bool
	command := &cobra.Command{
		Use:   "repair TOPIC[/N]",
		Short: "Rebuild lost manifests, and give up lost segments",
		Long: `Have each partition's leader compare the bucket with its committed state now. A manifest that is
missing or corrupt is rebuilt from its segments, unless a newer one exists or the segments disagree.

Missing segments are only reported. With --accept-loss they become gaps, which consumers skip, and
putting them back no longer helps. To give up a corrupt segment, delete it first.

Exits with status 10 if a partition still has a problem.`,
		Example: `  troupe tier repair orders
  troupe tier repair orders/3 --accept-loss`,
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if acceptLoss {
				return repairTiered(c.Context(), s, protocol.TierRecordGaps, arguments)
			}
			return repairTiered(c.Context(), s, protocol.TierCheck, arguments)
		},
	}
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false, "give up the records of missing segments")
	return command
}

func tierCleanCommand(s *cli.Session) *cobra.Command {
	var acceptLoss bool
	command := &cobra.Command{
		Use:   "clean TOPIC[/N] --accept-loss",
		Short: "Delete the segments that no manifest lists",
		Long: `Delete the orphans that leaders keep, because they cannot prove them to be their own abandoned
uploads. After a recovery or a takeover, such a segment may hold the only copy of its records.

A partition with missing objects is left unchanged, and so are objects with other programs' names.
Exits with status 10 if a partition could not be cleaned.`,
		Example:           "  troupe tier clean orders --accept-loss",
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if !acceptLoss {
				return terminal.Usagef("orphans may hold the only copy of records; list them with `troupe tier verify`, " +
					"and add --accept-loss to delete them")
			}
			return repairTiered(c.Context(), s, protocol.TierClean, arguments)
		},
	}
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false, "accept losing records stored only in orphans")
	return command
}

// repairedTier is the result for one partition.
type repairedTier struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Changes   string `json:"changes"`
	Problem   string `json:"problem"`
}

// repairTiered repairs the partitions of each TOPIC or TOPIC/N, and prints the results.
func repairTiered(ctx context.Context, s *cli.Session, action protocol.TierAction, names []string) error {
	return s.WithClient(ctx, func(broker *client.Client) error {
		all := []repairedTier{}
		for _, name := range names {
			t, err := describeTiered(ctx, broker, name)
			if err != nil {
				return err
			}
			for _, p := range t.Partitions {
				all = append(all, repairedTier{Topic: t.Topic, Partition: p.Partition})
			}
		}
		if err := repairEach(ctx, broker, action, all); err != nil {
			return err
		}
		return printRepairedTiers(s, all)
	})
}

// repairEach fills in the results. It returns only errors that concern all partitions.
func repairEach(ctx context.Context, broker *client.Client, action protocol.TierAction, all []repairedTier) error {
	return task.Range(ctx, len(all), parallelRepairs, func(ctx context.Context, i int) error {
		r := &all[i]
		switch resp, err := broker.RepairTier(ctx, r.Topic, r.Partition, action); {
		case errors.Is(err, client.CodeNotAuthorized), errors.Is(err, client.CodeUpgradeNeeded):
			return err
		case err != nil:
			r.Problem = err.Error()
		default:
			r.Changes, r.Problem = resp.Changes, resp.Problem
		}
		return nil
	})
}

func printRepairedTiers(s *cli.Session, all []repairedTier) (err error) {
	var lines strings.Builder
	var changed, failed int64
	for _, r := range all {
		if r.Changes != "" {
			fmt.Fprintf(&lines, "%s/%d: %s\n", r.Topic, r.Partition, view.Printable(r.Changes))
			changed++
		}
		if r.Problem != "" {
			fmt.Fprintf(&lines, "%s/%d: %s\n", r.Topic, r.Partition, view.Printable(r.Problem))
			failed++
		}
	}
	if s.Output == "json" {
		err = s.JSON(map[string]any{"partitions": all})
	} else {
		_, err = fmt.Fprintf(s.Out, "%schecked %s, changed %d\n", &lines, display.Plural(int64(len(all)), "partition"), changed)
	}
	if failed > 0 {
		return cli.Exitf(cli.ExitUnhealthy, "a problem remains in %s", display.Plural(failed, "partition"))
	}
	return err
}
