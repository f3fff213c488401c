package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/offline"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func clusterRecoverCommand(s *cli.Session) *cobra.Command {
	var from string
	var acceptLoss bool
	command := &cobra.Command{
		Use:   "recover --from DIR --accept-loss",
		Short: "Recover a catalog that has lost its quorum, using one surviving broker",
		Long: `Recover the catalog (the cluster metadata) after a majority of its replicas is permanently lost.
Without a catalog leader, topics cannot be created and partitions cannot be reassigned. Partitions
that still have a quorum stay available.

Recovery discards metadata changes (topics, settings, reassignments) that were stored only on the
lost replicas. Troupe cannot detect whether such changes exist, so make sure that the brokers are
lost and not just unreachable.

A damaged replica can be used too. All changes from its first unreadable entry that no checkpoint
covers are lost, and its original files are saved in DIR/aside.

  1. Stop the surviving brokers.
  2. On each one, run this command without --accept-loss to inspect its catalog replica.
     Choose the broker whose last entry has the highest term. If several tie, choose the one
     with the highest entry number.
  3. On that broker, add --accept-loss. The broker becomes the catalog's only voter,
     in a new catalog epoch. The catalog regains its other replicas automatically.
  4. On every other survivor, run ` + "`troupe cluster adopt`" + `. These brokers keep their partitions.
     Brokers with an empty data directory join as usual.
  5. Start the brokers, and replacements for the lost ones.
  6. Run ` + "`troupe partition recover`" + ` for each partition that has also lost its quorum.
  7. Remove the lost brokers with ` + "`troupe cluster decommission`" + `.

Brokers with different catalog epochs reject each other, and those with the older epoch shut down.
If the command is interrupted, run it again. No broker can start on DIR until the recovery is
complete.`,
		Example: `  troupe cluster recover --from ./troupe-data                  # inspect only
  troupe cluster recover --from ./troupe-data --accept-loss`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if from == "" {
				return terminal.Usagef(
					"--from DIR is required: specify the data directory of the broker to recover from")
			}
			return recoverCatalog(s, from, acceptLoss)
		},
	}
	f := command.Flags()
	f.StringVar(&from, "from", "", "data directory of the stopped broker to recover from")
	f.BoolVar(&acceptLoss, "accept-loss", false,
		"accept the loss of metadata changes that were stored only on the lost catalog replicas")
	return command
}

// recoverCatalog recovers the catalog from a directory's replica. Unless accepted is set, it only
// describes the replica.
func recoverCatalog(s *cli.Session, path string, accepted bool) (err error) {
	d, err := offline.OpenDirectory("cluster recover", path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	c, err := offline.ReadCatalog(d)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	unfinished := c.Identity.Recovering
	switch {
	case unfinished && c.Started():
		return errors.Join(d.EndRecovery(), printRecovery(s, path, c, nil))
	case unfinished: // the loss was accepted in an earlier run
	case c.IsSoleVoter():
		return printRecovery(s, path, c, nil)
	default:
		if err := c.Check(); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if !accepted {
			if err := printOfflineCatalog(s, c); err != nil {
				return err
			}
			return terminal.Usagef("nothing was changed: recovery permanently discards metadata changes that were " +
				"stored only on the lost replicas or in a damaged part of the log; add --accept-loss to proceed")
		}
	}
	record, err := c.Recover(id.Timestamp(time.Now().UnixMilli()), rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return printRecovery(s, path, c, record)
}

// printOfflineCatalog describes a directory's catalog replica.
func printOfflineCatalog(s *cli.Session, c *offline.Catalog) error {
	topics, count := c.State.Count()
	if s.Output == "json" {
		return s.JSON(c.WithDamage(map[string]any{
			"node": c.Identity.Node.String(), "cluster": c.Identity.Cluster.String(), "epoch": c.Identity.Epoch.String(),
			"replica": uint64(c.Replica), "last_index": uint64(c.Status.Last), "last_term": uint64(c.Status.LastTerm),
			"committed_index": uint64(c.Status.Applied), "newest": display.TimeText(c.Clock), "topics": topics, "partitions": count,
			"voters": nodesText(c.Status.Voters), "brokers": len(c.State.Nodes), "recovered": false,
		}))
	}
	if err := printDamage(s, c); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.Out, `broker %v of cluster %v has a catalog replica (catalog epoch %v, replica ID %d):
  last entry: index %d, term %d; last write at %s; entries up to %d are known to be committed
  %s, %s, %s
  voters: %s
`, c.Identity.Node, c.Identity.Cluster, c.Identity.Epoch, c.Replica, c.Status.Last, c.Status.LastTerm, display.TimeText(c.Clock), c.Status.Applied,
		display.Plural(int64(topics), "topic"), display.Plural(int64(count), "partition"), display.Plural(int64(len(c.State.Nodes)), "broker"),
		strings.Join(nodesText(c.Status.Voters), ", "))
	return err
}

// printRecovery reports that this broker is the catalog's only voter. A nil record means that it
// already was.
func printRecovery(s *cli.Session, path string, c *offline.Catalog, record *catalog.Recovery) error {
	epoch := c.Identity.Epoch
	if s.Output == "json" {
		return s.JSON(c.WithDamage(map[string]any{
			"node": c.Identity.Node.String(), "cluster": c.Identity.Cluster.String(), "epoch": epoch.String(), "recovered": record != nil,
		}))
	}
	if record == nil {
		return s.Printf(
			"broker %v is already the catalog's only voter (epoch %v): nothing to recover; start the broker\n",
			c.Identity.Node, epoch)
	}
	if err := printDamage(s, c); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.Out, `broker %v is now the catalog's only voter (epoch %v); abandoned replicas: %s
start it with --data %s; on every other surviving broker, run:
  troupe cluster adopt DIR --epoch %v
`, c.Identity.Node, epoch, cmp.Or(strings.Join(nodesText(record.GivenUp), ", "), "none"), path, epoch)
	return err
}

func printDamage(s *cli.Session, c *offline.Catalog) (err error) {
	if c.Damage != nil {
		_, err = fmt.Fprint(s.Out, c.Damage)
	}
	return err
}

// nodesText lists replicas with their brokers.
func nodesText(all []partitions.Placed) []string {
	texts := []string{}
	for _, p := range all {
		texts = append(texts, fmt.Sprintf("%d on broker %v", uint64(p.Replica), p.Node))
	}
	return texts
}
