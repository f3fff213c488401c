package queue

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

func queueDescribeCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "describe QUEUE",
		Short: "Show a queue's record counts, settings and members",
		Long: "Show a queue's settings, its record counts for each partition, and any problems or limits reached.\n\n" +
			view.QueueCountsHelp + `
  START      offset of the first unfinished record
  END        end offset (high watermark) of the partition

Only Kafka share consumers are listed as members. Workers that use "troupe queue work" or the Go client
are not listed.`,
		Example:           "  troupe queue describe mail",
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			return describeQueue(c.Context(), s, broker, arguments[0])
		}),
	}
	s.AllFlag(command)
	return command
}

func describeQueue(ctx context.Context, s *cli.Session, broker *client.Client, name string) error {
	q, err := broker.DescribeQueue(ctx, name)
	if err != nil {
		return err
	}
	group := new(protocol.DescribeGroupResponse)
	if q.Members > 0 {
		if described, err := broker.DescribeGroup(ctx, name); err == nil {
			group = described
		} else {
			fmt.Fprintf(s.Problems, "warning: cannot list the members: %v\n", err)
		}
	}
	if s.Output == "json" {
		return s.JSON(jsonQueueOf(q, group.Members))
	}
	c := view.CountQueue(q.Partitions, "")
	n := humanize.Comma
	fmt.Fprintf(s.Out, "queue %s reads %s: %s waiting, %s in flight, %s delayed, %s dead\n", view.Printable(name),
		view.TopicsText(q.Topics), c.Cells()[0], n(c.InFlight), n(c.Delayed), n(c.Dead))
	fmt.Fprintf(s.Out, "totals: %s accepted, %s released, %s expired, %s rejected, %s exhausted, %s redriven\n",
		n(c.Accepted), n(c.Released), n(c.Expired), n(c.Rejected), n(c.Exhausted), n(c.Redriven))
	if c.Schedules {
		fmt.Fprintln(s.Out, scheduleLine(c))
	}
	for _, note := range queueNotes(q, c) {
		fmt.Fprintln(s.Hints(s.Out), note)
	}
	fmt.Fprintln(s.Out)
	if err := queuePartitionTable(s, q.Partitions, c.Schedules); err != nil {
		return err
	}
	fmt.Fprintln(s.Out)
	if err := queueSettingsTable(s, q); err != nil || len(group.Members) == 0 {
		return err
	}
	fmt.Fprintln(s.Out)
	return view.GroupMembers(s, name, group)
}

// queueNotes returns a line for each thing about a queue that needs attention.
func queueNotes(q *client.DescribeQueueResponse, c view.QueueCounts) []string {
	affected := map[string][]string{}
	for _, p := range q.Partitions {
		add := func(what, why string) {
			if why != "" {
				key := what + " in %s: " + controlsEscaped(why)
				affected[key] = append(affected[key], p.Topic+"/"+view.Decimal(p.Partition))
			}
		}
		if p.Err != nil {
			add("no response", p.Err.Error()+"; run `troupe cluster status`")
		}
		if p.Blocked {
			add("workers wait", "an open transaction hides the next records; see `troupe transaction list`")
		}
		add("limit reached", p.Limit)
		add("problem", p.Problem)
		if p.Schedule != nil {
			add("scheduled records are blocked", p.Schedule.Blocked)
		}
	}
	var notes []string
	for _, key := range slices.Sorted(maps.Keys(affected)) {
		where := affected[key][0]
		if others := len(affected[key]) - 1; others > 0 {
			where += " and " + display.Plural(int64(others), "other partition")
		}
		notes = append(notes, strings.Replace(key, "%s", where, 1))
	}
	if q.Incomplete {
		notes = append(notes, "also reads topics that you may not describe; their records are not counted, and your workers do not get them")
	}
	if len(q.Unread) > 0 {
		notes = append(notes, "holds but does not read "+view.TopicsText(q.Unread)+", which came back after a deletion; run "+
			"`troupe queue alter` with --add-topic, or `troupe queue delete` with --topic")
	}
	if len(q.Awaited) > 0 {
		notes = append(notes, "will read the deleted "+view.TopicsText(q.Awaited)+" again if that name is created")
	}
	if c.Unstarted > 0 {
		notes = append(notes, "up to "+display.Plural(c.Unstarted, "record")+
			" not counted, in partitions where no worker has asked for records yet")
	}
	if c.DeadPending > 0 {
		notes = append(notes, display.Plural(c.DeadPending, "dead letter")+" not written yet")
	}
	if c.Kept > 0 {
		notes = append(notes, display.Plural(c.Kept, "dead record")+" kept for `troupe queue redrive` or `troupe queue "+
			"discard`; list them with `troupe queue dead`")
	}
	if skipped := c.Rejected - c.DeadPending - c.DeadLettered; skipped > 0 && !queueSettingsHidden(q) &&
		q.Settings[catalog.QueueDeadLetterTopic] == "" {
		notes = append(notes, fmt.Sprintf("%s skipped without a dead letter; to keep such records in future, run "+
			"`troupe queue alter` with --dead-letters", display.Plural(skipped, "rejected record")))
	}
	if c.Trimmed > 0 {
		notes = append(notes, display.Plural(c.Trimmed, "unfinished record")+
			" deleted from the log; check the topic's retention")
	}
	if q.Members > 0 {
		notes = append(notes, "consumed by "+display.Plural(int64(q.Members), "Kafka member"))
	}
	if q.Members < 0 {
		notes = append(notes, "cannot list the Kafka members, because the group coordinator did not respond")
	}
	return notes
}

// controlsEscaped escapes the characters of a sentence that could control a terminal.
func controlsEscaped(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) || r == utf8.RuneError }) {
		return strconv.Quote(text)
	}
	return text
}

func queuePartitionTable(s *cli.Session, partitions []client.QueuePartition, schedules bool) error {
	var rows [][]string
	var scheduleTitles []string
	if schedules {
		scheduleTitles = view.ScheduleTitles
	}
	for i, p := range partitions {
		c := view.CountQueue(partitions[i:i+1], "")
		cells := slices.Concat(c.Cells(), c.ScheduleCells()[:len(scheduleTitles)],
			[]string{view.Decimal(p.Start), view.Decimal(p.HighWatermark)})
		switch {
		case p.Err != nil:
			cells = slices.Repeat([]string{"-"}, len(cells))
		case !p.Started:
			cells = append(slices.Repeat([]string{"-"}, len(cells)-2), "not started", view.Decimal(p.HighWatermark))
		}
		rows = append(rows, append([]string{p.Topic, view.Decimal(p.Partition)}, cells...))
	}
	titles := slices.Concat([]string{"TOPIC", "PARTITION"}, view.QueueCountTitles, scheduleTitles, []string{"START", "END"})
	return display.WriteList(s.Out, titles, rows, s.Rows(), "partition")
}

// queueSettingsHidden reports whether the user lacks the permission to read the queue's settings.
func queueSettingsHidden(q *client.DescribeQueueResponse) bool {
	return len(q.Settings)+len(q.Defaults) == 0
}

func queueSettingsTable(s *cli.Session, q *client.DescribeQueueResponse) error {
	if queueSettingsHidden(q) {
		return s.Printf("%s\n", "settings hidden: requires the describe-configs permission on group:"+view.Printable(q.Queue))
	}
	var rows [][]string
	for _, setting := range queueSettingRows(q) {
		source := "default"
		if setting.Set {
			source = "set for this queue"
		}
		rows = append(rows, []string{setting.Name, view.Printable(setting.Value), source})
	}
	return s.Table([]string{"SETTING", "VALUE", "SOURCE"}, rows)
}

type queueSettingRow struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	Set   bool   `json:"set"` // false for a default
}

// queueSettingRows returns the settings of a queue, ordered by name.
func queueSettingRows(q *client.DescribeQueueResponse) []queueSettingRow {
	all := map[string]string{}
	maps.Copy(all, q.Defaults)
	maps.Copy(all, q.Settings)
	rows := []queueSettingRow{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		_, set := q.Settings[name]
		rows = append(rows, queueSettingRow{name, all[name], set})
	}
	return rows
}

// jsonQueue is a queue as describe prints it with --output json.
type jsonQueue struct {
	view.QueueRow
	Settings   []queueSettingRow    `json:"settings"`
	Partitions []jsonQueuePartition `json:"partitions"`
	Members    []view.MemberRow     `json:"members"`
}

type jsonQueuePartition struct {
	Topic     string        `json:"topic"`
	Partition int32         `json:"partition"`
	Started   bool          `json:"started"`
	Start     client.Offset `json:"start"`
	LogStart  client.Offset `json:"log_start"`
	End       client.Offset `json:"high_watermark"`
	view.QueueCounts
	Limit   string `json:"limit,omitempty"`
	Problem string `json:"dead_letter_problem,omitempty"`
	Blocked string `json:"schedule_problem,omitempty"`
	Error   string `json:"error,omitempty"`
}

func jsonQueueOf(q *client.DescribeQueueResponse, members []protocol.GroupMember) jsonQueue {
	j := jsonQueue{view.SummarizeQueue(q, ""), queueSettingRows(q), []jsonQueuePartition{}, []view.MemberRow{}}
	for i, p := range q.Partitions {
		row := jsonQueuePartition{
			Topic: p.Topic, Partition: p.Partition, Started: p.Started, Start: p.Start, LogStart: p.LogStart,
			End: p.HighWatermark, QueueCounts: view.CountQueue(q.Partitions[i:i+1], ""), Limit: p.Limit, Problem: p.Problem,
		}
		if p.Err != nil {
			row.Error = p.Err.Error()
		}
		if p.Schedule != nil {
			row.Blocked = p.Schedule.Blocked
		}
		j.Partitions = append(j.Partitions, row)
	}
	for _, m := range members {
		assigned := map[string][]int32{}
		for _, p := range m.Partitions {
			assigned[p.Topic] = append(assigned[p.Topic], p.Partitions...)
		}
		j.Members = append(j.Members, view.MemberRow{Member: m.Member, Client: m.Client, Host: m.Host, Partitions: assigned})
	}
	return j
}

func queueListCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List queues and their backlogs",
		Long: "List all queues, including the share groups of Kafka clients.\n\n" + view.QueueCountsHelp + `

STATE is "ok" or the problem that needs attention. Run "troupe queue describe" for details.`,
		Example: "  troupe queue list --output json",
		Args:    cli.OnlySubcommands,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			rows, err := view.ListQueues(c.Context(), broker, "")
			switch {
			case err != nil:
				return err
			case s.Output == "json":
				return s.JSON(map[string]any{"queues": rows})
			case len(rows) == 0:
				return s.Printf("no queues found; create one with `troupe queue create NAME --topic TOPIC`\n")
			}
			return view.QueueTable(s, rows)
		}),
	}
	s.AllFlag(command)
	return command
}
