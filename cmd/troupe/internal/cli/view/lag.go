package view

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
)

// JSONLag is the lag of a group as --output json shows it.
type JSONLag struct {
	TotalLag     *int64 `json:"total_lag"` // null if the group's offsets could not be read
	Uncommitted  int32  `json:"uncommitted_partitions"`
	Unknown      int32  `json:"unknown_partitions"`
	HiddenTopics int32  `json:"hidden_topics"`
	Held         int64  `json:"held_offsets"` // by open transactions
}

// JSONLagOf converts a lag for output.
func JSONLagOf(g *protocol.GroupLag) JSONLag {
	return JSONLag{TotalLag: &g.Lag, Uncommitted: g.Uncommitted, Unknown: g.Unknown, HiddenTopics: g.HiddenTopics, Held: g.Held}
}

// Bound returns the words that precede the total lag if some records are not counted.
func (l JSONLag) Bound() string {
	if l.Unknown > 0 || l.HiddenTopics > 0 || l.Held > 0 {
		return "at least "
	}
	return ""
}

// Cells returns the columns LAG and NO COMMIT.
func (l JSONLag) Cells() []string {
	if l.TotalLag == nil {
		return []string{"-", "-"}
	}
	return []string{l.Bound() + humanize.Comma(*l.TotalLag), humanize.Comma(int64(l.Uncommitted))}
}

// Notes returns a line for each caveat that applies to the total lag.
func (l JSONLag) Notes() string {
	var notes strings.Builder
	if l.Uncommitted > 0 {
		fmt.Fprintf(&notes, "no committed offset for %s; without a committed offset, all records count as lag\n",
			display.Plural(int64(l.Uncommitted), "partition"))
	}
	if l.Unknown > 0 {
		fmt.Fprintf(&notes, "the total excludes %s whose leader did not respond; run `troupe cluster status`\n",
			display.Plural(int64(l.Unknown), "partition"))
	}
	if l.HiddenTopics > 0 {
		fmt.Fprintf(&notes, "the total excludes %s that you have no permission to describe\n",
			display.Plural(int64(l.HiddenTopics), "topic"))
	}
	if l.Held > 0 {
		fmt.Fprintf(&notes, "the total excludes %s that open transactions hold back; run `troupe transaction list --open`\n",
			display.Plural(l.Held, "offset"))
	}
	return notes.String()
}

// GroupLags returns the lag of the requested groups. It is for commands that have other things to
// show, so if groups are missing it only prints a warning, and complete is false.
func GroupLags(ctx context.Context, s *cli.Session, broker *client.Client,
	req protocol.GroupLagRequest) (lags []protocol.GroupLag, complete bool) {
	resp, err := broker.GroupLag(ctx, req)
	switch {
	case err != nil:
		fmt.Fprintf(s.Problems, "warning: %v\n", err)
		return nil, false
	case resp.Err != nil:
		fmt.Fprintf(s.Problems, "warning: %v\n", resp.Err)
	}
	return resp.Groups, resp.Err == nil
}

// PartitionLags returns the lag of a group in each partition.
func PartitionLags(ctx context.Context, broker *client.Client, group string,
	members []protocol.GroupMember) (*protocol.GroupLag, error) {
	resp, err := broker.GroupLag(ctx, protocol.GroupLagRequest{Groups: []string{group}, Partitions: true})
	switch {
	case err == nil && len(resp.Groups) == 1:
		return &resp.Groups[0], nil
	case err != nil && !errors.Is(err, protocol.CodeInvalidRequest):
		return nil, err
	}
	return PartitionLagsByTopic(ctx, broker, group, members)
}

// PartitionLagsByTopic is PartitionLags without GroupLag: for a group that exceeds
// protocol.MaxLagRows, or a coordinator that is changing. It waits for partitions that are offline.
func PartitionLagsByTopic(ctx context.Context, broker *client.Client, group string,
	members []protocol.GroupMember) (*protocol.GroupLag, error) {
	offsets, err := broker.GroupOffsetsNoWait(ctx, group)
	if err != nil {
		return nil, err
	}
	var topics []string
	commits := map[TopicPartition]protocol.GroupOffset{}
	for _, o := range offsets {
		topics = append(topics, o.Topic)
		commits[TopicPartition{o.Topic, o.Partition}] = o
	}
	for _, m := range members {
		topics = append(topics, m.Topics...)
		for _, assigned := range m.Partitions {
			topics = append(topics, assigned.Topic)
		}
	}
	slices.Sort(topics)
	lag := &protocol.GroupLag{Group: group}
	for _, topic := range slices.Compact(topics) {
		ends, err := broker.ListOffsets(ctx, topic, client.FromEnd())
		switch {
		case errors.Is(err, protocol.CodeUnknownTopic):
			continue
		case errors.Is(err, protocol.CodeNotAuthorized):
			lag.HiddenTopics++
			continue
		case err != nil:
			return nil, err
		}
		gaps := map[int32]id.Gaps{}
		if described, err := broker.DescribeTopic(ctx, topic); err == nil { // otherwise the lag is an upper bound
			for _, p := range described.Partitions {
				gaps[p.Partition] = p.Gaps
			}
		}
		t := protocol.TopicLag{Topic: topic}
		for _, end := range ends {
			p := protocol.PartitionLag{
				Partition: end.Partition, Committed: cli.NoOffset, LogStart: end.LogStart, HighWatermark: end.HighWatermark,
				Held: int64(end.LogEnd - end.StableOffset),
			}
			if commit, ok := commits[TopicPartition{topic, end.Partition}]; ok {
				p.Committed = commit.Offset
			}
			p.SetSkipped(gaps[p.Partition])
			t.Add(p.Sum())
			t.Partitions = append(t.Partitions, p)
		}
		lag.Add(t.LagSum)
		lag.Topics = append(lag.Topics, t)
	}
	return lag, nil
}

// TopicPartition identifies a partition by its topic's name.
type TopicPartition struct {
	Topic     string
	Partition int32
}
