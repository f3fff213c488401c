package cluster

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/offline"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func clusterAdoptCommand(s *cli.Session) *cobra.Command {
	var text string
	command := &cobra.Command{
		Use:   "adopt DIR --epoch EPOCH",
		Short: "Switch a stopped broker to a recovered catalog",
		Long: `Switch a stopped broker to the catalog that was recovered on another broker with
` + "`troupe cluster recover`" + `. Run this command on each of the other surviving brokers. A broker that has
not been switched shuts down when it contacts the recovered broker.

DIR is the broker's data directory. To find EPOCH, check the log of a broker that shut down after contacting
the recovered broker, or run ` + "`troupe cluster status`" + ` against the recovered broker.

The broker keeps its ID, its partitions and their records. The old catalog replica is moved to
aside/ and is never deleted automatically. Metadata changes that exist only in the old replica are
lost. If the command is interrupted, run it again.`,
		Example: `  troupe cluster adopt ./troupe-data --epoch 1-9c0ffee1d3`,
		Args:    cli.OneDirectory,
		RunE: func(_ *cobra.Command, arguments []string) error {
			epoch, err := id.ParseEpoch(text)
			if err != nil {
				return terminal.Usagef("invalid value %q for --epoch; copy the epoch from `troupe cluster status` or "+
					"from the log of the broker that shut down", text)
			}
			return adopt(s, arguments[0], epoch)
		},
	}
	command.Flags().StringVar(&text, "epoch", "", "`EPOCH` of the recovered catalog, as printed by cluster recover")
	return command
}

// adopt switches a data directory to a catalog epoch that was started on another broker.
func adopt(s *cli.Session, path string, epoch id.Epoch) (err error) {
	d, err := offline.OpenDirectory("cluster adopt", path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	aside, err := d.Adopt(epoch, catalog.Partition())
	if err != nil {
		return err
	}
	identity := d.Identity()
	if s.Output == "json" {
		return s.JSON(map[string]any{"node": identity.Node.String(), "cluster": identity.Cluster.String(), "epoch": epoch.String(),
			"aside": append([]string{}, aside...)})
	}
	kept := ""
	if len(aside) > 0 {
		kept = "; its old catalog replica was moved to " + strings.Join(aside, ", ")
	}
	return s.Printf("broker %v now uses the catalog of epoch %v%s; start the broker\n",
		identity.Node, epoch, kept)
}
