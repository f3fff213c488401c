package queue

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func queueAlterCommand(s *cli.Session) *cobra.Command {
	var req client.AlterQueueRequest
	command := &cobra.Command{
		Use:   "alter QUEUE",
		Short: "Change a queue's settings or add topics",
		Long: `Change a queue's settings or add topics to it. Changes apply to running workers. Other settings keep their
values. To remove a topic, use "troupe queue delete QUEUE --topic TOPIC".

` + scheduleHelp + "\n\n" + queueSettingsHelp,
		Example: `  troupe queue alter mail --max-deliveries 10 --backoff 5s
  troupe queue alter mail --add-topic reminders
  troupe queue alter mail --unset share.retry.backoff.ms`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) (err error) {
			req.Queue = arguments[0]
			if req.Settings, err = queueSettingsOf(c); err != nil {
				return err
			}
			for _, name := range req.Unset {
				if _, err := queueSetting(name); err != nil {
					return err
				}
				if _, both := req.Settings[name]; both {
					return terminal.Usagef("setting %s is both set and unset", name)
				}
			}
			maxDelay, err := maxDelayOf(c)
			if err != nil {
				return err
			}
			if len(req.Settings)+len(req.Unset)+len(req.AddTopics) == 0 && maxDelay == 0 {
				return terminal.Usagef("no change specified; use a flag such as --backoff, --set name=value, " +
					"--unset name or --add-topic TOPIC")
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return alterQueue(c.Context(), s, broker, req, maxDelay)
			})
		},
	}
	command.Flags().StringSliceVar(&req.AddTopics, "add-topic", nil, "`TOPIC` to add to the queue (repeatable)")
	command.Flags().StringArrayVar(&req.Unset, "unset", nil, "name of a setting to reset to its default (repeatable)")
	addQueueSettingFlags(s, command)
	s.CompleteTopicFlag(command, "add-topic")
	return command
}

func alterQueue(ctx context.Context, s *cli.Session, broker *client.Client, req client.AlterQueueRequest,
	maxDelay time.Duration) error {
	before, err := broker.DescribeQueue(ctx, req.Queue)
	if err != nil {
		return err
	}
	if maxDelay > 0 && !queueSettingsHidden(before) && !catalog.Scheduled(before.Settings) && !catalog.Scheduled(req.Settings) {
		return errUnscheduled
	}
	after, err := broker.AlterQueue(ctx, req)
	if err != nil {
		return err
	}
	limits, err := raiseDelayLimits(ctx, s, broker, after, maxDelay)
	if err != nil {
		return err
	}
	added := slices.DeleteFunc(append([]string{}, after.Topics...), func(t string) bool {
		return slices.Contains(before.Topics, t)
	})
	changes := changedQueueSettings(before, after.Settings)
	if queueSettingsHidden(before) {
		changes = changes[:0]
		for _, name := range slices.Sorted(maps.Keys(req.Settings)) {
			changes = append(changes, view.ChangedSetting{Name: name, Before: view.HiddenValue, After: req.Settings[name]})
		}
		for _, name := range req.Unset {
			changes = append(changes, view.ChangedSetting{Name: name, Before: view.HiddenValue, After: "default"})
		}
	}
	if s.Output == "json" {
		return s.JSON(withDelayLimits(map[string]any{"queue": req.Queue, "altered": len(added)+len(changes) > 0,
			"settings": changes, "added_topics": added}, limits))
	}
	switch name := view.Printable(req.Queue); {
	case len(added) > 0:
		_, err = fmt.Fprintf(s.Out, "altered queue %s; it now also reads %s\n", name, view.TopicsText(added))
	case len(changes) > 0:
		_, err = fmt.Fprintf(s.Out, "altered queue %s\n", name)
	case len(limits) > 0:
	case req.Settings[catalog.QueueDeadLetterTopic] != "": // the broker may have created or enabled it
		_, err = fmt.Fprintf(s.Out, "queue %s already has these settings; its dead-letter topic is ready\n", name)
	default:
		_, err = fmt.Fprintf(s.Out, "queue %s already has these settings and topics; nothing changed\n", name)
	}
	if printDelayLimits(s, limits); len(changes) == 0 {
		return err
	}
	var rows [][]string
	for _, c := range changes {
		rows = append(rows, []string{c.Name, view.Printable(c.Before), view.Printable(c.After)})
	}
	fmt.Fprintln(s.Out)
	return s.Table([]string{"SETTING", "OLD VALUE", "NEW VALUE"}, rows)
}

// changedQueueSettings compares the explicit settings of a queue before and after a change.
func changedQueueSettings(before *client.DescribeQueueResponse, after map[string]string) []view.ChangedSetting {
	text := func(settings map[string]string, name string) string {
		if value, ok := settings[name]; ok {
			return value
		}
		if value := before.Defaults[name]; value != "" {
			return value + " (default)"
		}
		return "default"
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(before.Settings)), maps.Keys(after))
	slices.Sort(names)
	changes := []view.ChangedSetting{}
	for _, name := range slices.Compact(names) {
		if c := (view.ChangedSetting{Name: name, Before: text(before.Settings, name), After: text(after, name)}); c.Before != c.After {
			changes = append(changes, c)
		}
	}
	return changes
}
