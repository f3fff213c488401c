package topic

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
)

// tieredSizeText continues the headline of a tiered topic.
func tieredSizeText(topic *JSONTopic) string {
	if !topic.tiered() {
		return ""
	}
	return ", " + terminal.BytesText(topic.TieredBytes) + " in the object store"
}

// describeTiering prints the state of tiered storage, if the topic has any. If not all partitions are
// shown, those with a problem come first.
func describeTiering(s *cli.Session, topic *JSONTopic) error {
	if !topic.tiered() {
		return nil
	}
	var first, rest [][]string
	for _, p := range topic.Partitions {
		row, t := []string{strconv.Itoa(int(p.Partition)), "-", "-", "-", "-", "-", "offline"}, p.Tier
		if p.CutOff {
			row[6] = "cut off"
		}
		if t != nil {
			row[1], row[2] = strconv.FormatInt(t.End, 10), terminal.BytesText(p.Bytes)
			row[3], row[4] = terminal.BytesText(t.Bytes), humanize.Comma(t.Segments)
		}
		if t != nil && p.Ready { // only a leader knows these
			row[5], row[6] = terminal.BytesText(t.Backlog), view.Printable(cmp.Or(t.Problem, "ok"))
			if t.Orphans > 0 {
				row[6] += fmt.Sprintf(" (%s kept; see `troupe tier verify`)", terminal.Plural(t.Orphans, "orphan"))
			}
		}
		if row[6] != "ok" && len(topic.Partitions) > s.Rows() {
			first = append(first, row)
		} else {
			rest = append(rest, row)
		}
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "TIER END", "LOCAL SIZE", "TIERED SIZE", "SEGMENTS", "BACKLOG", "TIERING"}
	return terminal.WriteList(s.Out, titles, append(first, rest...), s.Rows(), "partition")
}
