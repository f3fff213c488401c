package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
)

func groupDescribeCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "describe GROUP",
		Short: "Show a consumer group's committed offsets and lag",
		Long: `Show a consumer group's committed offsets and lag for each partition.

  COMMITTED  next offset that the group will consume
  END        end offset (high watermark) reported by the partition leader
  LAG        number of records that the group has not consumed yet
  TIME LAG   age of the oldest record that the group has not consumed yet
  MEMBER     group member that the partition is assigned to

The output lists every partition of the group's topics. In a partition without a committed
offset, all records count as lag. Records that retention has deleted do not count. END and LAG are
"-" if the partition's leader does not respond.

As in Kafka, LAG counts offsets. In a compacted topic, it includes the offsets of records that
compaction has removed, so the group may have fewer records left to read than LAG shows.

For a streams group, the output also says why it does not run, and lists the tasks of each process:
"1:[0-2]" stands for the tasks 1_0, 1_1 and 1_2.`,
		Args:              oneGroup,
		ValidArgsFunction: groupNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			// One batch is enough to get a record's age.
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return describeGroup(c.Context(), s, broker, arguments[0])
			}, client.WithFetchBytes(1))
		},
	}
}

// lagRow is a partition that a group reads.
type lagRow struct {
	Topic     string        `json:"topic"`
	Partition int32         `json:"partition"`
	Committed id.Offset     `json:"committed"` // -1 if there is no commit
	Start     id.Offset     `json:"log_start"`
	End       id.Offset     `json:"high_watermark"`
	Lag       int64         `json:"lag"`       // like Unread, but -1 without a commit, for compatibility
	Unread    int64         `json:"unread"`    // the column LAG; -1 if the end is unknown
	Behind    int64         `json:"behind_ms"` // -1 if there is nothing to read
	Member    string        `json:"member,omitempty"`
	age       time.Duration // as Behind
}

func describeGroup(ctx context.Context, s *cli.Session, broker *client.Client, group string) error {
	described, err := broker.DescribeGroup(ctx, group)
	if errors.Is(err, client.CodeUnknownGroup) || err == nil && described.Kind == "share" {
		err = cmp.Or(view.RejectQueue(ctx, broker, group, "describe"), err)
	}
	if err != nil {
		return err
	}
	lag, err := view.PartitionLags(ctx, broker, group, described.Members)
	if err != nil {
		return err
	}
	rows, total := lagRows(lag, described.Members), view.JSONLagOf(lag)
	if err := measureTimeLag(ctx, broker, rows); err != nil {
		return err
	}
	app := applicationOf(described)
	if s.Output == "json" {
		return s.JSON(struct {
			Group      string    `json:"group"`
			Kind       string    `json:"kind"`
			Members    int       `json:"members"`
			Partitions []*lagRow `json:"partitions"`
			State      string    `json:"state"`
			view.JSONLag
			Streams *application `json:"streams,omitempty"`
		}{group, described.Kind, len(described.Members), rows, described.State, total, app})
	}
	offset := func(o id.Offset) string {
		if o == cli.NoOffset {
			return "-"
		}
		return strconv.FormatInt(int64(o), 10)
	}
	var table [][]string
	for _, r := range rows {
		behind := "-"
		if r.Behind >= 0 {
			behind = view.ShortDuration(r.age)
		}
		table = append(table, []string{r.Topic, strconv.Itoa(int(r.Partition)), offset(r.Committed), offset(r.End),
			view.LagText(r.Unread), behind, view.Printable(r.Member)})
	}
	fmt.Fprintf(s.Hints(s.Out), "group %s is %s, with %s; total lag is %s%s\n%s", view.Printable(group), described.State,
		display.Plural(int64(len(described.Members)), "member"), total.Bound(), display.Plural(lag.Lag, "record"),
		total.Notes())
	if app != nil {
		if err := app.print(s); err != nil {
			return err
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return s.Table([]string{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "TIME LAG", "MEMBER"}, table)
}

// lagRows returns a row for each partition, with the member that it is assigned to.
func lagRows(lag *protocol.GroupLag, members []protocol.GroupMember) []*lagRow {
	owners := map[view.TopicPartition]string{}
	for _, m := range members {
		for _, assigned := range m.Partitions {
			for _, number := range assigned.Partitions {
				owners[view.TopicPartition{Topic: assigned.Topic, Partition: number}] = view.MemberName(&m)
			}
		}
	}
	rows := []*lagRow{}
	for _, t := range lag.Topics {
		for _, p := range t.Partitions {
			r := &lagRow{
				Topic: t.Topic, Partition: p.Partition, Committed: p.Committed, Start: p.LogStart, End: p.HighWatermark,
				Lag: -1, Unread: p.Lag(), Behind: -1, Member: owners[view.TopicPartition{Topic: t.Topic, Partition: p.Partition}],
			}
			if p.Committed != cli.NoOffset {
				r.Lag = r.Unread
			}
			rows = append(rows, r)
		}
	}
	return rows
}

// measureTimeLag fetches the oldest unread record of each partition and sets its age in the row.
func measureTimeLag(ctx context.Context, broker *client.Client, rows []*lagRow) error {
	waiting := map[string]map[int32]*lagRow{}
	for _, r := range rows {
		if r.Unread <= 0 {
			continue
		}
		if waiting[r.Topic] == nil {
			waiting[r.Topic] = map[int32]*lagRow{}
		}
		waiting[r.Topic][r.Partition] = r
		if err := broker.Consume(ctx, r.Topic, client.FromOffset(max(r.Committed, r.Start)), r.Partition); err != nil {
			return err
		}
	}
	return pollRecordAges(ctx, broker, waiting)
}

// timeLagTimeout limits the wait for the oldest unread records. The time lag is omitted if a leader
// does not respond.
const timeLagTimeout = 3 * time.Second

func pollRecordAges(ctx context.Context, broker *client.Client, waiting map[string]map[int32]*lagRow) error {
	left := 0
	for _, rows := range waiting {
		left += len(rows)
	}
	ctx, cancel := context.WithTimeout(ctx, timeLagTimeout)
	defer cancel()
	for left > 0 && ctx.Err() == nil {
		for _, f := range broker.Poll(ctx).Partitions {
			r := waiting[f.Topic][f.Partition]
			if r == nil || len(f.Records) == 0 && (f.Err == nil || len(f.Gaps) > 0) {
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

func groupMembersCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "members GROUP",
		Short:             "List a consumer group's members and their assigned partitions",
		Args:              oneGroup,
		ValidArgsFunction: groupNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			described, err := broker.DescribeGroup(c.Context(), arguments[0])
			if errors.Is(err, client.CodeUnknownGroup) {
				err = cmp.Or(view.RejectQueue(c.Context(), broker, arguments[0], "describe"), err)
			}
			if err != nil {
				return err
			}
			return view.GroupMembers(s, arguments[0], described)
		}),
	}
}
