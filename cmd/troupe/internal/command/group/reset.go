package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// groupResetFlags holds the flags of group reset.
type groupResetFlags struct {
	to        string
	shift     int64
	offsets   string
	topic     string
	partition int32 // -1: all
	dryRun    bool
}

func groupResetCommand(s *cli.Session) *cobra.Command {
	var r groupResetFlags
	command := &cobra.Command{
		Use:   "reset GROUP",
		Short: "Reset a consumer group's offsets",
		Long: `Reset a consumer group's committed offsets. The group must have no members.

By default, --to resets all partitions of the topics in which the group has offsets, and --shift those with an offset.
Use --topic and --partition to select partitions.

If the new offset is outside a partition's range, the partition's start or end offset is used instead. An offset beyond
the end that looks like a Unix time is refused.

To undo a reset or a deletion, pass the old offsets to --offsets. Both commands print them, and the broker's audit log
has them as "before". An offset of "none" is deleted, and one beyond the partition's end is an error. A topic
with an ID, such as orders@t16, is reset to its start if it was created again. The list of a deleted group begins with
others=start, which resets the group's unlisted partitions to their start.`,
		Example: `  troupe group reset billing --to -1h --dry-run      # preview rewinding by one hour
  troupe group reset billing --to 2015-05-18 --topic orders
  troupe group reset billing --shift -100            # rewind each partition by 100 offsets
  troupe group reset billing --offsets orders:0=40,1=none,refunds:0=7`,
		Args:              oneGroup,
		ValidArgsFunction: groupNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			shifts := c.Flags().Changed("shift")
			if c.Flags().Changed("offsets") {
				if slices.ContainsFunc([]string{"to", "shift", "topic", "partition"}, c.Flags().Changed) {
					return terminal.Usagef("--offsets cannot be combined with --to, --shift, --topic or --partition")
				}
				return resetToList(c.Context(), s, arguments[0], r)
			}
			if shifts == (r.to != "") {
				return terminal.Usagef("specify either --to (start, end, an offset, a time such as 2015-05-17, " +
					"or a relative time such as -1h), --shift (a number of offsets) or --offsets (a list)")
			}
			if r.partition >= 0 && r.topic == "" {
				return terminal.Usagef("--partition %d requires --topic", r.partition)
			}
			var at position.Position
			if !shifts {
				var err error
				if at, err = cli.ParsePastPosition("--to", r.to, time.Now()); err != nil {
					return err
				}
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return resetGroup(c.Context(), s, broker, arguments[0], at, r)
			})
		},
	}
	f := command.Flags()
	f.StringVar(&r.to, "to", "", "new position: start, end, an offset, a time, or a relative time such as -1h or -7d")
	f.Int64Var(&r.shift, "shift", 0, "number to add to each committed offset (negative to rewind)")
	f.StringVar(&r.offsets, "offsets", "", "`LIST` of new offsets, as TOPIC:PARTITION=OFFSET,PARTITION=OFFSET,...")
	f.StringVar(&r.topic, "topic", "",
		"topic to reset; the group does not need to have consumed it (default: all topics with committed offsets)")
	f.Int32VarP(&r.partition, "partition", "p", -1, "partition to reset (requires --topic); -1 resets all partitions")
	f.BoolVar(&r.dryRun, "dry-run", false, "show the new offsets without committing them")
	return command
}

func resetGroup(ctx context.Context, s *cli.Session, broker *client.Client, group string, at position.Position, r groupResetFlags) error {
	if err := view.RejectQueue(ctx, broker, group, "reset"); err != nil {
		return err
	}
	known, err := broker.GroupOffsets(ctx, group, nil)
	if err != nil {
		return err
	}
	was, topics := map[string]map[int32]id.Offset{}, map[string][]int32{}
	for _, o := range known {
		if was[o.Topic] == nil {
			was[o.Topic] = map[int32]id.Offset{}
		}
		was[o.Topic][o.Partition] = o.Offset
		if r.to == "" {
			topics[o.Topic] = append(topics[o.Topic], o.Partition)
		} else {
			topics[o.Topic] = nil // also its partitions without a commit
		}
	}
	switch {
	case r.topic != "" && r.partition >= 0:
		topics = map[string][]int32{r.topic: {r.partition}}
	case r.topic != "":
		topics = map[string][]int32{r.topic: nil} // all its partitions
	case len(known) == 0:
		return fmt.Errorf("group %s has no committed offsets; specify a topic with --topic", view.Printable(group))
	}
	rows := []view.ResetRow{}
	var resolved []id.Offset
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		found, err := broker.ListOffsets(ctx, topic, at.Client(), topics[topic]...)
		if err != nil {
			return err
		}
		for _, p := range found {
			before, committed := was[topic][p.Partition]
			if !committed {
				before = cli.NoOffset
			}
			valid := position.Range{LogStart: p.LogStart, HighWatermark: p.HighWatermark}
			var to id.Offset
			switch {
			case r.to != "":
				to = valid.Resolve(at, p.Offset)
				resolved = append(resolved, to)
			case committed:
				to = valid.Shift(before, r.shift)
			default:
				continue // there is nothing to shift
			}
			rows = append(rows, view.ResetRow{Topic: topic, Partition: p.Partition, Was: before, Is: to})
		}
	}
	if err := at.CheckClamped(resolved, time.Now()); err != nil {
		return err
	}
	return finishReset(ctx, s, broker, group, rows, r.dryRun)
}

// finishReset applies the rows, or only checks them, and prints them with their undo.
func finishReset(ctx context.Context, s *cli.Session, broker *client.Client, group string, rows []view.ResetRow, dryRun bool) error {
	old, err := readReplaced(ctx, broker, group, rows)
	if err != nil {
		return err
	}
	apply := applyRows
	if dryRun {
		apply = checkRows
	}
	if err := apply(ctx, broker, group, rows); err != nil {
		return err
	}
	return printReset(s, group, rows, old, dryRun)
}

// setOffsets commits the offsets, and returns the errors of all partitions.
func setOffsets(ctx context.Context, broker *client.Client, group string, offsets map[string]map[int32]id.Offset) error {
	results, err := broker.SetGroupOffsets(ctx, group, offsets)
	if errors.Is(err, protocol.CodeUnknownMember) { // the broker took this for a member's commit
		return cmp.Or(checkUnused(ctx, broker, group, nil), err)
	} else if err != nil {
		return explainGroupInUse(err)
	}
	var errs []error
	for _, a := range results {
		if a.Err != nil {
			errs = append(errs, a.Err)
		}
	}
	return errors.Join(errs...)
}

func printReset(s *cli.Session, group string, rows []view.ResetRow, old position.Saved, dryRun bool) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{
			"group": group, "reset": !dryRun, "partitions": rows, "before": old.List(),
		})
	}
	done := "reset"
	if dryRun {
		done = "would reset"
	}
	fmt.Fprintf(s.Out, "%s group %s in %s\n\n", done, view.Printable(group), display.Plural(int64(len(rows)), "partition"))
	table := [][]string{}
	for _, r := range rows {
		table = append(table, []string{r.Topic, strconv.Itoa(int(r.Partition)), offsetOrDash(r.Was), offsetOrDash(r.Is)})
	}
	err := s.Table([]string{"TOPIC", "PARTITION", "OLD OFFSET", "NEW OFFSET"}, table)
	if !dryRun {
		printUndo(s, group, old)
	}
	return err
}

func offsetOrDash(o id.Offset) string {
	if o == cli.NoOffset {
		return "-"
	}
	return strconv.FormatInt(int64(o), 10)
}
