package group

import (
	"context"
	"errors"
	"slices"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// checkUnused returns an error if members would make the broker reject a change of the group's offsets.
// With topics, only members that read one of them count.
func checkUnused(ctx context.Context, broker *client.Client, group string, topics []string) error {
	g, err := broker.DescribeGroup(ctx, group)
	if errors.Is(err, protocol.CodeUnknownGroup) { // a reset creates it
		return nil
	} else if err != nil {
		return err
	}
	return checkMembers(group, g, topics)
}

func checkMembers(group string, g *protocol.DescribeGroupResponse, topics []string) error {
	members := g.Members
	if len(topics) == 0 && len(members) > 0 {
		return explainGroupInUse(protocol.NewError(protocol.CodeGroupInUse, "group %q has %s; stop its consumers first",
			group, display.Plural(int64(len(members)), "member")))
	}
	for _, topic := range topics {
		assigned := func(p protocol.GroupPartitions) bool { return p.Topic == topic }
		input := g.Streams != nil && slices.Contains(g.Streams.Inputs, topic)
		for _, m := range members {
			if input || slices.Contains(m.Topics, topic) || slices.ContainsFunc(m.Partitions, assigned) {
				return explainGroupInUse(protocol.NewError(protocol.CodeTopicSubscribed,
					"a member of group %q subscribes to topic %q", group, topic))
			}
		}
	}
	return nil
}

// checkRows is the dry run of applyRows.
func checkRows(ctx context.Context, broker *client.Client, group string, rows []view.ResetRow) error {
	var topics []string
	for _, r := range rows {
		if r.Is != cli.NoOffset {
			return checkUnused(ctx, broker, group, nil)
		}
		topics = append(topics, r.Topic)
	}
	return checkUnused(ctx, broker, group, slices.Compact(topics))
}

// previewDeletion is the dry run of group delete.
func previewDeletion(ctx context.Context, s *cli.Session, broker *client.Client, group string, topics []string) error {
	g, err := broker.DescribeGroup(ctx, group)
	if err != nil {
		return err
	}
	if err := checkMembers(group, g, topics); err != nil {
		return err
	}
	what := "group " + view.Printable(group)
	if len(topics) > 0 {
		committed, err := broker.GroupOffsetsNoWait(ctx, group)
		if err == nil {
			_, err = committedIn(group, committed, topics)
		}
		if err != nil {
			return err
		}
		what = "the offsets of " + what + " in " + view.TopicsText(topics)
	}
	old, err := readPosition(ctx, broker, group, topics)
	if err != nil {
		return err
	}
	before := old.List()
	return s.Resultf(map[string]any{"group": group, "deleted": false, "before": before},
		"would delete %s\noffsets: %s\n", what, view.Printable(before))
}
