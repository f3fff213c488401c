package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
)

func clusterSettingsCommand(s *cli.Session) *cobra.Command {
	var settings, unset []string
	var dryRun bool
	command := &cobra.Command{
		Use:   "settings",
		Short: "Show or change cluster-wide defaults, such as num.partitions",
		Long: `Show the cluster-wide settings, or change them with --set and --unset. A change applies immediately
to new and existing topics, unless a topic overrides the setting. The retention and cleanup policy
settings apply only to topics that were created by a Kafka client. If a change deletes stored records or the
offsets of idle groups, the command says how many. If you typed it in a terminal, it asks first.

log.retention.ms deletes no unfinished job of a queue, and no record that was appended within the period.
For a strict deadline, set retention.ms on the topic.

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
				return changeSettings(c.Context(), s, broker, set, unset, dryRun)
			}, client.WithRequestTimeout(timeout))
		},
	}
	command.Flags().StringArrayVar(&settings, "set", nil, "change a setting, given as name=value (repeatable)")
	command.Flags().StringArrayVar(&unset, "unset", nil, "reset a setting to its default (repeatable)")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show the new settings and what they would delete, but change nothing")
	s.YesFlag(command)
	return command
}

// changeSettings applies a valid change, which may be empty, and prints the resulting settings.
func changeSettings(ctx context.Context, s *cli.Session, broker *client.Client, set map[string]string, unset []string,
	dryRun bool) error {
	preview := &view.Preview{Durations: loss.Durations(catalog.ScopeCluster.Settings(), set), DryRun: dryRun}
	if loss.ChangesDefaults(set, unset) {
		topics, err := broker.ListTopics(ctx)
		if err != nil {
			return err
		}
		var names []string
		for _, t := range topics {
			names = append(names, t.Topic)
		}
		if err := preview.CountTopics(ctx, broker, names, func(t *protocol.DescribeTopicResponse) (loss.Loss, error) {
			return view.LossCounter(ctx, broker).OfDefaults(t, set, unset)
		}); err != nil {
			return err
		}
	}
	defaults, err := broker.ClusterDefaults(ctx)
	if err != nil {
		return err
	}
	purged, err := purgedBy(ctx, broker, set, unset, defaults)
	if err != nil {
		return err
	}
	preview.Losses = append(preview.Losses, purged...)
	preview.Groups = expiredBy(ctx, broker, set, unset)
	return preview.Run(ctx, s, broker, func() error {
		stored, err := storeSettings(ctx, broker, set, unset, dryRun)
		if err != nil {
			return err
		}
		values := (&catalog.State{ClusterSettings: stored}).ScopedValues(catalog.ScopeCluster, "")
		for i, v := range values {
			if value, ok := defaults[v.Name]; ok {
				values[i].Default, values[i].Value, values[i].Common = value, cmp.Or(stored[v.Name], value), true
			}
		}
		if s.Output == "json" {
			return s.JSON(map[string]any{
				"settings": view.JSONSettingsOf(values), "losses": preview.Losses, "expiring_groups": preview.Groups,
			})
		}
		if dryRun {
			fmt.Fprint(s.Out, "nothing changed; the settings would be\n\n")
		}
		return view.SettingsTable(s, values, "set for the cluster")
	})
}

// storeSettings returns the stored settings after a change. A dry run only computes them.
func storeSettings(ctx context.Context, broker *client.Client, set map[string]string, unset []string,
	dryRun bool) (map[string]string, error) {
	if !dryRun {
		return broker.ClusterSettings(ctx, set, unset)
	}
	before, err := broker.ClusterSettings(ctx, nil, nil)
	return changedSettings(before, set, unset), err
}

// changedSettings returns a copy of stored settings, with a valid change applied.
func changedSettings(before, set map[string]string, unset []string) map[string]string {
	after := map[string]string{}
	maps.Copy(after, before)
	for _, setting := range catalog.ScopeCluster.Settings() {
		if value, ok := set[setting.Name]; ok {
			after[setting.Name], _ = setting.Canonical(value)
		} else if slices.Contains(unset, setting.Name) {
			delete(after, setting.Name)
		}
	}
	return after
}
