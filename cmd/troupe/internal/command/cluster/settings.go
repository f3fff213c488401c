package cluster

import (
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func clusterSettingsCommand(s *cli.Session) *cobra.Command {
	var settings, unset []string
	command := &cobra.Command{
		Use:   "settings",
		Short: "Show or change cluster-wide defaults, such as num.partitions",
		Long: `Show the cluster-wide settings, or change them with --set and --unset. A change applies immediately
to new and existing topics, unless a topic overrides the setting. The retention and cleanup policy
settings apply only to topics that were created by a Kafka client.

The names are the same as in Kafka. You can also change these settings with
kafka-configs --entity-type brokers --entity-default.

The table omits rarely used settings that are at their defaults. Use --output json to list them all.

Settings:
` + cli.DescribeSettings(catalog.ScopeCluster.Settings()),
		Example: `  troupe cluster settings
  troupe cluster settings --set num.partitions=6 --set log.retention.ms=3d
  troupe cluster settings --unset num.partitions`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			set, err := cli.ParseSettings(settings)
			if err != nil {
				return err
			}
			if change := (catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set, Unset: unset}); len(set)+len(unset) > 0 {
				if err := change.CheckValues(); err != nil {
					return cli.AsUsageError(err)
				}
			}
			timeout := cli.RequestTimeout
			if set[catalog.RemoteStorageURL] != "" {
				timeout = cli.BucketChangeTimeout
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				stored, err := broker.ClusterSettings(c.Context(), set, unset)
				if err != nil {
					return err
				}
				values := (&catalog.State{ClusterSettings: stored}).ScopedValues(catalog.ScopeCluster, "")
				if s.Output == "json" {
					return s.JSON(map[string]any{"settings": view.JSONSettingsOf(values)})
				}
				return view.SettingsTable(s, values, "set for the cluster")
			}, client.WithRequestTimeout(timeout))
		},
	}
	command.Flags().StringArrayVar(&settings, "set", nil, "change a setting, given as name=value (repeatable)")
	command.Flags().StringArrayVar(&unset, "unset", nil, "reset a setting to its default (repeatable)")
	return command
}
