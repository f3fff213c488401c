package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
)

// jsonTier describes a partition's records in the object store.
type jsonTier struct {
	End      int64  `json:"end"`
	Bytes    int64  `json:"bytes"`
	Segments int64  `json:"segments"`
	Backlog  int64  `json:"backlog_bytes"`
	Orphans  int64  `json:"orphans,omitempty"`
	Problem  string `json:"problem,omitempty"`
}

func jsonTierOf(t *protocol.TierState) *jsonTier {
	if t == nil {
		return nil
	}
	return &jsonTier{
		End: int64(t.End), Bytes: t.Bytes, Segments: t.Segments, Backlog: t.Backlog, Orphans: t.Orphans,
		Problem: t.Problem,
	}
}

// tiered reports whether the topic uses or has used tiered storage.
func (t *jsonTopic) tiered() bool {
	return slices.ContainsFunc(t.Partitions, func(p jsonPartition) bool { return p.Tier != nil })
}

// tieredSizeText continues the headline of a tiered topic.
func tieredSizeText(topic *jsonTopic) string {
	if !topic.tiered() {
		return ""
	}
	return ", " + terminal.BytesText(topic.TieredBytes) + " in the object store"
}

// describeTiering prints the state of tiered storage, if the topic has any. If not all partitions are
// shown, those with a problem come first.
func (s *session) describeTiering(topic *jsonTopic) error {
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
			row[5], row[6] = terminal.BytesText(t.Backlog), printable(cmp.Or(t.Problem, "ok"))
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
