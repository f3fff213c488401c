package cluster

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/offline"
	"troupe/cmd/troupe/terminal"
	"troupe/wal/directory"
)

// readmitIncarnations exceeds what a broker reserves in 30 years of continuous writes.
const readmitIncarnations = 1_000_000_000_000

func clusterReadmitCommand(s *cli.Session) *cobra.Command {
	var acceptLoss, allBrokers bool
	command := &cobra.Command{
		Use:   "readmit DIR --accept-loss",
		Short: "Make the cluster accept a data directory that was rejected as a copy",
		Long: `Make the cluster accept a data directory that was rejected as a copy or as out of date. The broker
must be stopped. Once the broker has rejoined, the cluster rejects all other copies of the
directory.

Use this only as a last resort. If you still have the broker's most recent data directory, use that
instead of DIR. Otherwise, check whether every partition has a quorum on the other brokers. If so,
you can avoid losing records: leave DIR unused, and start a new broker with an empty directory and
--join.

Records that the broker acknowledged after the copy was made are missing from DIR. A partition with
one replica loses those records. A replicated partition can lose them too if any of its other
replicas is down.

To restore all brokers from snapshots, run this with --all-brokers on every directory before you
start any broker. Each partition then waits for all of its replicas, and continues from the most
recent one. If a broker cannot be restored after all, stop the others and repeat the command
without that flag.

Before you run this command, stop any broker that runs on another copy of DIR. The command does not
change any log.`,
		Example: `  troupe cluster readmit /var/lib/troupe --accept-loss
  troupe cluster readmit /var/lib/troupe --accept-loss --all-brokers`,
		Args: cli.OneDirectory,
		RunE: func(_ *cobra.Command, arguments []string) error {
			if !acceptLoss {
				return terminal.Usagef("readmitting an outdated directory can lose acknowledged records; " +
					"pass --accept-loss to confirm")
			}
			return readmit(s, arguments[0], allBrokers)
		},
	}
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false,
		"accept the possible loss of records that were acknowledged after DIR was copied")
	command.Flags().BoolVar(&allBrokers, "all-brokers", false,
		"all brokers are restored from snapshots: wait for them, and keep the most recent replica of each partition")
	return command
}

func readmit(s *cli.Session, path string, allBrokers bool) (err error) {
	d, err := offline.OpenDirectory("cluster readmit", path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	set, other := directory.Readmitted, directory.Restored
	if allBrokers {
		set, other = other, set
	}
	if err := d.SetMarker(set, "this directory is an older copy, and its broker has not rejoined yet"); err != nil {
		return err
	}
	if err := d.ClearMarker(other); err != nil {
		return err
	}
	// The clock puts this readmission above any earlier one of another copy of the same snapshot.
	current := d.Identity().Incarnation
	next := max(current+readmitIncarnations, uint64(max(time.Now().UnixNano(), 0)))
	if _, err := d.Reserve(next - current); err != nil {
		return err
	}
	if err := d.ClearMarker(directory.Refused); err != nil {
		return err
	}
	return view.PrintNode(s, "the cluster will now accept this data directory for broker %v; start the broker",
		d.Identity().Node)
}
