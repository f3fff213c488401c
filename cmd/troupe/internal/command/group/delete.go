package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

func groupDeleteCommand(s *cli.Session) *cobra.Command {
	var topics []string
	var dryRun bool
	command := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a consumer group and its committed offsets",
		Long: `Delete a consumer group and its committed offsets. The group must have no members.
Consumers that join it later start from their configured start position. The command prints how to undo it.

With --topic, only the offsets in that topic are deleted, which removes it from the group's lag. The group can have
members, as long as none of them subscribes to the topic.`,
		Example: `  troupe group delete billing
  troupe group delete billing --topic refunds`,
		Args:              oneGroup,
		ValidArgsFunction: groupNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				if err := view.RejectQueue(c.Context(), broker, arguments[0], "delete"); err != nil {
					return err
				}
				if dryRun {
					return previewDeletion(c.Context(), s, broker, arguments[0], topics)
				}
				if len(topics) > 0 {
					return deleteGroupOffsets(c.Context(), s, broker, arguments[0], topics)
				}
				return deleteGroup(c.Context(), s, broker, arguments[0])
			})
		},
	}
	command.Flags().StringSliceVar(&topics, "topic", nil, "delete only the offsets in this topic (repeatable)")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted without deleting it")
	s.CompleteTopicFlag(command, "topic")
	return command
}

func deleteGroup(ctx context.Context, s *cli.Session, broker *client.Client, group string) error {
	// The deletion does not depend on this read, which an ACL can deny.
	old, readErr := readPosition(ctx, broker, group, nil)
	if err := broker.DeleteGroup(ctx, group); err != nil {
		return explainGroupInUse(err)
	}
	if readErr != nil {
		fmt.Fprintf(s.Problems, "the old offsets are only in the broker's audit log: %v\n", readErr)
	}
	err := s.Resultf(map[string]any{"group": group, "deleted": true, "before": old.List()},
		"deleted group %s\n", view.Printable(group))
	printUndo(s, group, old)
	return err
}

// deleteGroupOffsets deletes a group's committed offsets in some topics.
func deleteGroupOffsets(ctx context.Context, s *cli.Session, broker *client.Client, group string, topics []string) error {
	committed, err := broker.GroupOffsets(ctx, group, nil)
	if err != nil {
		return err
	}
	partitions, err := committedIn(group, committed, topics)
	if err != nil {
		return err
	}
	old, err := readPosition(ctx, broker, group, topics)
	if err != nil {
		return err
	}
	results, err := broker.DeleteGroupOffsets(ctx, group, partitions)
	if err != nil {
		return explainGroupInUse(err)
	}
	deleted, count := map[string][]int32{}, int64(0)
	for _, r := range results {
		if r.Err == nil {
			deleted[r.Topic], count = append(deleted[r.Topic], r.Partition), count+1
		} else if err == nil {
			err = explainGroupInUse(fmt.Errorf("cannot delete the offsets in topic %s: %w", r.Topic, r.Err))
		}
	}
	old.Offsets = slices.DeleteFunc(old.Offsets, func(o protocol.OffsetCommit) bool { return deleted[o.Topic] == nil })
	if s.Output == "json" {
		return errors.Join(err, s.JSON(map[string]any{
			"group": group, "deleted": false, "deleted_offsets": deleted, "before": old.List(),
		}))
	}
	if count > 0 {
		fmt.Fprintf(s.Out, "deleted %s of group %s in %s\n", display.Plural(count, "offset"), view.Printable(group),
			view.TopicsText(slices.Collect(maps.Keys(deleted))))
	}
	printUndo(s, group, old)
	return err
}

// committedIn returns the partitions of the topics that have an offset. Each topic must have one.
func committedIn(group string, committed []protocol.GroupOffset, topics []string) (map[string][]int32, error) {
	partitions := map[string][]int32{}
	for _, o := range committed {
		if slices.Contains(topics, o.Topic) {
			partitions[o.Topic] = append(partitions[o.Topic], o.Partition)
		}
	}
	for _, topic := range topics {
		if partitions[topic] == nil {
			return nil, fmt.Errorf("group %s has no offsets in topic %s; see `troupe group describe`", view.Printable(group),
				view.Printable(topic))
		}
	}
	return partitions, nil
}

// explainGroupInUse adds the next step to the error for a group that has members.
func explainGroupInUse(err error) error {
	if errors.Is(err, protocol.CodeGroupInUse) || errors.Is(err, protocol.CodeTopicSubscribed) {
		return fmt.Errorf("%w; list its members with `troupe group members`", err)
	}
	return err
}
