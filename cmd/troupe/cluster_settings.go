package main

import (
	"github.com/spf13/cobra"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func clusterSettingsCommand(s *session) *cobra.Command {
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
` + describeSettings(catalog.ScopeCluster.Settings()),
		Example: `  troupe cluster settings
  troupe cluster settings --set num.partitions=6 --set log.retention.ms=3d
  troupe cluster settings --unset num.partitions`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			set, err := parseSettings(settings)
			if err != nil {
				return err
			}
			if change := (catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set, Unset: unset}); len(set)+len(unset) > 0 {
				if err := change.CheckValues(); err != nil {
					return asUsageError(err)
				}
			}
			timeout := requestTimeout
			if set[catalog.RemoteStorageURL] != "" {
				timeout = bucketChangeTimeout
			}
			return s.with(c.Context(), func(broker *client.Client) error {
				stored, err := broker.ClusterSettings(c.Context(), set, unset)
				if err != nil {
					return err
				}
				values := (&catalog.State{ClusterSettings: stored}).ScopedValues(catalog.ScopeCluster, "")
				if s.Output == "json" {
					return s.JSON(map[string]any{"settings": jsonSettingsOf(values)})
				}
				return s.settingsTable(values, "set for the cluster")
			}, client.WithRequestTimeout(timeout))
		},
	}
	command.Flags().StringArrayVar(&settings, "set", nil, "change a setting, given as name=value (repeatable)")
	command.Flags().StringArrayVar(&unset, "unset", nil, "reset a setting to its default (repeatable)")
	return command
}

// settingsTable prints the common settings and those that are set. source describes the latter.
func (s *session) settingsTable(values []catalog.Value, source string) error {
	var rows [][]string
	for _, v := range values {
		from := "default"
		switch {
		case v.Chosen:
			from = source
		case v.Inherited:
			from = "cluster default"
		case !v.Common:
			continue
		}
		rows = append(rows, []string{v.Name, v.Value, v.Unit, v.Range, from})
	}
	return s.Table([]string{"SETTING", "VALUE", "UNIT", "RANGE", "SOURCE"}, rows)
}
