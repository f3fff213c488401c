package topic

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func topicAlterCommand(s *cli.Session) *cobra.Command {
	var settings, unset []string
	var partitions int32
	var dryRun, allowMisplaced bool
	command := &cobra.Command{
		Use:   "alter TOPIC",
		Short: "Change a topic's settings or add partitions",
		Long: `Change a topic's settings or add partitions. Changes apply immediately, without a restart.
Other settings keep their values.

If the new settings delete stored records, the command says how many and who used them lately. If you
typed it in a terminal, it asks first. With deletion.protection=true, the topic rejects such settings,
trims and its deletion.

The partition count can only increase. Adding partitions changes which partition a key maps to.
Existing records are not moved, so a key's old and new records may be in different partitions, with
no ordering between them. Running producers and consumers discover the new partitions within about a
minute. A topic with key.index keeps its partition count.

Settings:
` + settingsHelp(),
		Example: `  troupe topic alter hello --set max.message.bytes=4MiB
  troupe topic alter hello --partitions 12                       # increase to 12 partitions
  troupe topic alter hello --unset max.message.bytes --dry-run   # preview the change`,
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			chosen, err := cli.ParseSettings(settings)
			if err != nil {
				return err
			}
			switch add := c.Flags().Changed("partitions"); {
			case add && len(chosen)+len(unset) > 0:
				return terminal.Usagef("--partitions cannot be combined with --set or --unset; " +
					"run two separate commands")
			case add:
				return s.WithClient(c.Context(), func(broker *client.Client) error {
					return addPartitions(c.Context(), s, broker, arguments[0], partitions, dryRun)
				})
			case len(chosen)+len(unset) == 0:
				return terminal.Usagef("no change specified; use --set name=value, --unset name or --partitions N")
			}
			command := catalog.AlterTopic{Set: chosen, Unset: unset}
			if err := command.Validate(); err != nil {
				return cli.AsUsageError(err)
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return alterTopic(c.Context(), s, broker, arguments[0], command, dryRun, allowMisplaced)
			})
		},
	}
	command.Flags().StringArrayVar(&settings, "set", nil, "topic setting as name=value (repeatable)")
	command.Flags().StringArrayVar(&unset, "unset", nil, "name of a setting to reset to its default (repeatable)")
	command.Flags().Int32VarP(&partitions, "partitions", "p", 0, "new total number of partitions (can only increase)")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show the changes without applying them")
	command.Flags().BoolVar(&allowMisplaced, "allow-misplaced", false, "set key.index although the newest keys do not follow its partitioner")
	s.YesFlag(command)
	return command
}

// alterTopic changes a topic's settings, or prints what would change.
func alterTopic(ctx context.Context, s *cli.Session, broker *client.Client, name string, command catalog.AlterTopic,
	dryRun, allowMisplaced bool) error {
	described, err := broker.DescribeTopic(ctx, name)
	if err != nil {
		return err
	}
	before := settingsOf(described)
	after, err := before.Altered(command.Set, command.Unset)
	switch {
	case err != nil && described.SettingsHidden && !dryRun:
		after = settingsOf(described) // the change may be valid with the hidden values: the broker decides
	case err != nil:
		return cli.AsUsageError(err)
	}
	if p := after.KeyPartitioner(); p != 0 && p != before.KeyPartitioner() && !allowMisplaced {
		if err := checkPartitioner(ctx, broker, described, p); err != nil {
			return err
		}
	}
	lost, err := view.LossCounter(ctx, broker).OfAlteration(described, command.Set, command.Unset)
	if err != nil {
		return view.Refusal(err)
	}
	preview := &view.Preview{
		Durations: loss.Durations(catalog.Settings(), command.Set), Losses: []loss.Loss{lost}, DryRun: dryRun,
	}
	return preview.Run(ctx, s, broker, func() error {
		if !dryRun {
			if after.Settings, err = broker.AlterTopic(ctx, name, command.Set, command.Unset); err != nil {
				return err
			}
		}
		defer noteKeyIndexChange(s, described, after, dryRun)
		return printAltered(s, described, changedSettings(described, after, command), preview)
	})
}

// changedSettings compares a topic's settings with those after a command.
func changedSettings(described *protocol.DescribeTopicResponse, after *catalog.Topic,
	command catalog.AlterTopic) []view.ChangedSetting {
	changes := []view.ChangedSetting{}
	was := allValues(settingsOf(described))
	for i, v := range allValues(after) {
		_, set := command.Set[v.Name]
		switch {
		case described.SettingsHidden && set:
			changes = append(changes, view.ChangedSetting{Name: v.Name, Before: view.HiddenValue, After: v.Value})
		case described.SettingsHidden && slices.Contains(command.Unset, v.Name):
			changes = append(changes, view.ChangedSetting{Name: v.Name, Before: view.HiddenValue, After: "default"})
		case !described.SettingsHidden && (was[i].Value != v.Value || was[i].Chosen != v.Chosen):
			changes = append(changes, view.ChangedSetting{Name: v.Name, Before: valueText(was[i]), After: valueText(v)})
		}
	}
	return changes
}

// allValues returns a value for each of catalog.Settings, including those that are listed only if set.
func allValues(t *catalog.Topic) []catalog.Value {
	all := t.Values()
	for i, s := range catalog.Settings() {
		if i == len(all) || all[i].Name != s.Name {
			all = slices.Insert(all, i, catalog.Value{Setting: s, Value: s.Default})
		}
	}
	return all
}

func printAltered(s *cli.Session, described *protocol.DescribeTopicResponse, changes []view.ChangedSetting,
	preview *view.Preview) error {
	name, dryRun := described.Topic, preview.DryRun
	if s.Output == "json" {
		return s.JSON(map[string]any{"topic": name, "altered": !dryRun, "settings": changes,
			"settings_hidden": described.SettingsHidden, "losses": preview.Losses})
	}
	if len(changes) == 0 {
		return s.Printf("topic %s already has these settings; nothing changed\n", name)
	}
	done := "altered"
	if dryRun {
		done = "would alter"
	}
	fmt.Fprintf(s.Out, "%s topic %s\n\n", done, name)
	var rows [][]string
	for _, c := range changes {
		rows = append(rows, []string{c.Name, c.Before, c.After})
	}
	return s.Table([]string{"SETTING", "OLD VALUE", "NEW VALUE"}, rows)
}

// addPartitions increases a topic's partition count, or prints what would change.
func addPartitions(ctx context.Context, s *cli.Session, broker *client.Client, name string, wanted int32, dryRun bool) error {
	described, err := broker.DescribeTopic(ctx, name)
	if err != nil {
		return err
	}
	before := len(described.Partitions)
	known := catalog.Topic{Name: id.Topic(name), Settings: described.Settings, Partitions: make([]catalog.Assignment, before)}
	if _, err := known.Missing(wanted); err != nil {
		return cli.AsUsageError(err)
	}
	after := wanted
	if !dryRun {
		if after, err = broker.AddPartitions(ctx, name, wanted); err != nil {
			return err
		}
	}
	switch {
	case s.Output == "json":
		return s.JSON(map[string]any{"topic": name, "altered": !dryRun, "settings": []view.ChangedSetting{},
			"partitions": map[string]int{"before": before, "after": int(after)}})
	case int(after) == before:
		_, err = fmt.Fprintf(s.Out, "topic %s already has %s; nothing changed\n", name,
			display.Plural(int64(before), "partition"))
	case dryRun:
		_, err = fmt.Fprintf(s.Out, "would increase topic %s from %d to %d partitions\n", name, before, after)
	default:
		_, err = fmt.Fprintf(s.Out,
			"increased topic %s from %d to %d partitions; existing keys may now map to different partitions\n", name,
			before, after)
	}
	return err
}

func valueText(v catalog.Value) string {
	if v.Chosen {
		return v.Value
	}
	return v.Value + " (default)"
}
