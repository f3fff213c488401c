package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// resetToList runs group reset --offsets.
func resetToList(ctx context.Context, s *cli.Session, group string, r groupResetFlags) error {
	list, err := position.ParseOffsets(r.offsets)
	if err != nil {
		return terminal.Usagef("invalid value for --offsets: %v", err)
	}
	return s.WithClient(ctx, func(broker *client.Client) error {
		if err := view.RejectQueue(ctx, broker, group, "reset"); err != nil {
			return err
		}
		if list.OthersAtStart {
			if err := addUnlistedTopics(ctx, broker, group, list); err != nil {
				return err
			}
		}
		var rows []view.ResetRow
		for _, topic := range slices.Sorted(maps.Keys(list.Offsets)) {
			offsets, err := offsetsForPresentTopic(ctx, s, broker, topic, list)
			if err != nil {
				return err
			} else if len(offsets) == 0 {
				continue
			}
			planned, err := planTopic(ctx, s, broker, group, topic, offsets)
			if err != nil {
				return err
			}
			rows = append(rows, planned...)
		}
		return finishReset(ctx, s, broker, group, rows, r.dryRun)
	})
}

// addUnlistedTopics adds the other topics that a group reads to a list, without offsets.
func addUnlistedTopics(ctx context.Context, broker *client.Client, group string, list position.OffsetList) error {
	now, err := readPosition(ctx, broker, group, nil)
	for _, o := range now.Offsets {
		if list.Offsets[o.Topic] == nil {
			list.Offsets[o.Topic] = map[int32]id.Offset{}
		}
	}
	return err
}

// atLogStart stands for a partition's start in the offsets of planTopic.
const atLogStart id.Offset = -2

// offsetsForPresentTopic returns the offsets that a list gives a topic. Those for another topic of its name
// would skip records, so all its partitions start over instead. A missing topic with an ID has no offsets.
func offsetsForPresentTopic(ctx context.Context, s *cli.Session, broker *client.Client, topic string,
	list position.OffsetList) (map[int32]id.Offset, error) {
	listed, listedID := list.Offsets[topic], list.IDs[topic]
	if listedID == 0 && !list.OthersAtStart {
		return listed, nil
	}
	t, err := broker.DescribeTopic(ctx, topic)
	switch {
	case errors.Is(err, protocol.CodeUnknownTopic) && listedID != 0:
		fmt.Fprintf(s.Problems, "topic %s no longer exists; if you undelete it, run this command again\n", view.Printable(topic))
		return nil, nil
	case err != nil:
		return nil, err
	case listedID != 0 && listedID != t.TopicID:
		fmt.Fprintf(s.Problems, "topic %s has the ID %v now, so the offsets of %v do not apply to it; using its start\n",
			topic, t.TopicID, listedID)
		listed = nil
	case !list.OthersAtStart:
		return listed, nil
	}
	offsets := map[int32]id.Offset{}
	for n := range t.Partitions {
		offsets[int32(n)] = atLogStart
	}
	maps.Copy(offsets, listed)
	return offsets, nil
}

// planTopic checks the offsets that --offsets lists for a topic, and returns their rows.
func planTopic(ctx context.Context, s *cli.Session, broker *client.Client, group, topic string,
	wanted map[int32]id.Offset) (rows []view.ResetRow, err error) {
	numbers := slices.Sorted(maps.Keys(wanted))
	found, err := broker.ListOffsets(ctx, topic, client.FromEnd(), numbers...)
	if err != nil {
		return nil, err
	}
	committed, err := broker.GroupOffsets(ctx, group, map[string][]int32{topic: numbers})
	if err != nil {
		return nil, err
	}
	was := map[int32]id.Offset{}
	for _, o := range committed {
		if o.Err != nil {
			return nil, o.Err
		}
		was[o.Partition] = o.Offset
	}
	for _, p := range found {
		to := wanted[p.Partition]
		switch end := max(p.HighWatermark, p.LogEnd); { // Kafka's consumers commit beyond transaction markers
		case to == atLogStart:
			to = p.LogStart
		case to > end:
			return nil, fmt.Errorf("nothing was reset: %s/%d ends at offset %d, before %d; if the topic was created "+
				"again, remove it from --offsets", topic, p.Partition, end, to)
		case to != cli.NoOffset && to < p.LogStart:
			fmt.Fprintf(s.Problems, "%s/%d no longer has offset %d; using its start, %d\n", topic, p.Partition, to, p.LogStart)
			to = p.LogStart
		}
		rows = append(rows, view.ResetRow{Topic: topic, Partition: p.Partition, Was: was[p.Partition], Is: to})
	}
	return rows, nil
}

// applyRows commits the rows' new offsets, and deletes those of the rows that have none.
func applyRows(ctx context.Context, broker *client.Client, group string, rows []view.ResetRow) error {
	set, unset := map[string]map[int32]id.Offset{}, map[string][]int32{}
	for _, r := range rows {
		switch {
		case r.Is != cli.NoOffset:
			if set[r.Topic] == nil {
				set[r.Topic] = map[int32]id.Offset{}
			}
			set[r.Topic][r.Partition] = r.Is
		case r.Was != cli.NoOffset:
			unset[r.Topic] = append(unset[r.Topic], r.Partition)
		}
	}
	if len(set) > 0 {
		if err := setOffsets(ctx, broker, group, set); err != nil {
			return err
		}
	}
	if len(unset) == 0 {
		return nil
	}
	results, err := broker.DeleteGroupOffsets(ctx, group, unset)
	for _, r := range results {
		if err == nil && r.Err != nil {
			err = r.Err
		}
	}
	if err != nil {
		return explainGroupInUse(fmt.Errorf("cannot delete the offsets listed as none (any others were set): %w", err))
	}
	return nil
}

// readPosition returns the offsets that bring back a group's position in some topics, or in all.
func readPosition(ctx context.Context, broker *client.Client, group string, topics []string) (position.Saved, error) {
	offsets, err := broker.GroupPosition(ctx, group, nil)
	if err != nil {
		return position.Saved{}, err
	}
	saved, err := position.Save(slices.DeleteFunc(offsets, func(o protocol.GroupOffset) bool {
		return len(topics) > 0 && (o.Deleted || !slices.Contains(topics, o.Topic))
	}))
	saved.WholeGroup = len(topics) == 0
	return saved, err
}

// readReplaced returns the offsets that undo a reset.
func readReplaced(ctx context.Context, broker *client.Client, group string, rows []view.ResetRow) (position.Saved, error) {
	if len(rows) == 0 {
		return position.Saved{}, nil
	}
	partitions := map[string][]int32{}
	for _, r := range rows {
		partitions[r.Topic] = append(partitions[r.Topic], r.Partition)
	}
	offsets, err := broker.GroupPosition(ctx, group, partitions)
	if err != nil {
		return position.Saved{}, err
	}
	return position.Save(offsets)
}

// printUndo shows how to bring back a group's old offsets. It writes to stderr, because scripts parse
// the results on stdout.
func printUndo(s *cli.Session, group string, old position.Saved) {
	incomplete := old.Hidden || len(old.Deleted) > 0 // "before" in JSON omits those
	if lines := old.Undo(cli.ShellWord(group), s.ConnectionFlags()); len(lines) > 0 && (s.Output != "json" || incomplete) {
		fmt.Fprintf(s.Problems, "\nTo undo this, run:\n  %s\n", strings.Join(lines, "\n  "))
	}
}
