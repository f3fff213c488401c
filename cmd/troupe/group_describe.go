package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func groupDescribeCommand(s *session) *cobra.Command {
	return &cobra.Command{
		Use:   "describe GROUP",
		Short: "Show a consumer group's committed offsets and lag",
		Long: `Show a consumer group's committed offsets and lag for each partition.

  COMMITTED  next offset that the group will consume
  END        end offset (high watermark) reported by the partition leader
  LAG        number of records that the group has not consumed yet
  TIME LAG   age of the oldest record that the group has not consumed yet
  MEMBER     group member that the partition is assigned to`,
		Args:              oneGroup,
		ValidArgsFunction: s.groupNames,
		RunE: func(c *cobra.Command, arguments []string) error {
			// One batch tells how old a record is.
			return s.with(c.Context(), func(broker *client.Client) error {
				return s.describeGroup(c.Context(), broker, arguments[0])
			}, client.WithFetchBytes(1))
		},
	}
}

// lagRow is a partition that a group reads.
type lagRow struct {
	Topic     string        `json:"topic"`
	Partition int32         `json:"partition"`
	Committed id.Offset     `json:"committed"` // -1: nothing
	Start     id.Offset     `json:"log_start"`
	End       id.Offset     `json:"high_watermark"`
	Lag       int64         `json:"lag"`       // -1: nothing is committed, or the topic is no more
	Behind    int64         `json:"behind_ms"` // -1: there is nothing to read
	Member    string        `json:"member,omitempty"`
	age       time.Duration // as Behind
}

func (s *session) describeGroup(ctx context.Context, broker *client.Client, group string) error {
	described, err := broker.DescribeGroup(ctx, group)
	if err != nil {
		return err
	}
	offsets, err := broker.GroupOffsets(ctx, group, nil)
	if err != nil {
		return err
	}
	rows := lagRows(described, offsets)
	if err := measureLag(ctx, broker, rows); err != nil {
		return err
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{
			"group": group, "kind": described.Kind, "state": described.State, "members": len(described.Members), "partitions": rows,
		})
	}
	total, unknown, table := int64(0), 0, [][]string{}
	for _, r := range rows {
		total += max(r.Lag, 0)
		committed, behind := "-", "-"
		if r.Committed != noOffset {
			committed = strconv.FormatInt(int64(r.Committed), 10)
		} else {
			unknown++
		}
		if r.Behind >= 0 {
			behind = shortDuration(r.age)
		}
		table = append(table, []string{r.Topic, strconv.Itoa(int(r.Partition)), committed, strconv.FormatInt(int64(r.End), 10), lagText(r.Lag), behind, printable(r.Member)})
	}
	besides := ""
	if unknown > 0 { // where it begins there is up to its members
		besides = fmt.Sprintf(", excluding %s with no committed offset", terminal.Plural(int64(unknown), "partition"))
	}
	fmt.Fprintf(s.Out, "group %s is %s, with %s; total lag is %s%s\n", printable(group), described.State,
		terminal.Plural(int64(len(described.Members)), "member"), terminal.Plural(total, "record"), besides)
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return s.Table([]string{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "TIME LAG", "MEMBER"}, table)
}

// lagRows lists every partition that the group has committed in, or that a member reads.
func lagRows(d *protocol.DescribeGroupResponse, offsets []protocol.GroupOffset) []*lagRow {
	type place struct {
		topic     string
		partition int32
	}
	known := map[place]*lagRow{}
	rows := []*lagRow{}
	at := func(topic string, partition int32) *lagRow {
		p := place{topic, partition}
		if known[p] == nil {
			known[p] = &lagRow{Topic: topic, Partition: partition, Committed: noOffset, Start: noOffset, End: noOffset, Lag: -1, Behind: -1}
			rows = append(rows, known[p])
		}
		return known[p]
	}
	for _, o := range offsets {
		at(o.Topic, o.Partition).Committed = o.Offset
	}
	for _, m := range d.Members {
		for _, p := range m.Partitions {
			for _, number := range p.Partitions {
				if r := at(p.Topic, number); m.Instance != "" {
					r.Member = m.Instance
				} else {
					r.Member = m.Member
				}
			}
		}
	}
	slices.SortFunc(rows, func(a, b *lagRow) int {
		if a.Topic != b.Topic {
			return strings.Compare(a.Topic, b.Topic)
		}
		return int(a.Partition - b.Partition)
	})
	return rows
}

// measureLag asks the leaders where the partitions end, and looks at the first record that each has for the group.
func measureLag(ctx context.Context, broker *client.Client, rows []*lagRow) error {
	waiting := map[string]map[int32]*lagRow{}
	for len(rows) > 0 {
		topic := rows[0].Topic
		n := slices.IndexFunc(rows, func(r *lagRow) bool { return r.Topic != topic })
		if n < 0 {
			n = len(rows)
		}
		numbers, byNumber := []int32{}, map[int32]*lagRow{}
		for _, r := range rows[:n] {
			numbers = append(numbers, r.Partition)
			byNumber[r.Partition] = r
		}
		rows = rows[n:]
		ends, err := broker.ListOffsets(ctx, topic, client.FromEnd(), numbers...)
		if err != nil {
			return err
		}
		waiting[topic] = map[int32]*lagRow{}
		for _, e := range ends {
			r := byNumber[e.Partition]
			if r.Start, r.End = e.LogStart, e.HighWatermark; r.Committed == noOffset {
				continue
			}
			next := max(r.Committed, r.Start)
			if r.Lag = max(int64(r.End-next), 0); r.Lag == 0 {
				continue
			}
			waiting[topic][r.Partition] = r
			if err := broker.Consume(ctx, topic, client.FromOffset(next), r.Partition); err != nil {
				return err
			}
		}
	}
	return lookBehind(ctx, broker, waiting)
}

// lookTime bounds the wait for records whose age is to be told: it is shown without where a leader does not answer.
const lookTime = 3 * time.Second

func lookBehind(ctx context.Context, broker *client.Client, waiting map[string]map[int32]*lagRow) error {
	left := 0
	for _, rows := range waiting {
		left += len(rows)
	}
	ctx, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	for left > 0 && ctx.Err() == nil {
		for _, f := range broker.Poll(ctx).Partitions {
			r := waiting[f.Topic][f.Partition]
			if r == nil || len(f.Records) == 0 && f.Err == nil {
				continue
			}
			if len(f.Records) > 0 {
				r.age = max(time.Since(f.Records[0].Timestamp), 0)
				r.Behind = r.age.Milliseconds()
			}
			delete(waiting[f.Topic], f.Partition)
			left--
		}
	}
	return nil
}

// shortDuration writes a duration by its two largest units at most.
func shortDuration(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d/time.Hour%24)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d/time.Minute%60)
	case d >= time.Minute:
		return fmt.Sprintf("%dm%ds", d/time.Minute, d/time.Second%60)
	}
	return d.Round(100 * time.Millisecond).String()
}
