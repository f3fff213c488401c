package log

import (
	"fmt"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// tierSummary is what a log, a checkpoint or an entry says about the records in the bucket.
type tierSummary struct {
	Start    id.Offset `json:"tier_start"`
	End      id.Offset `json:"tier_end"`
	Segments int64     `json:"segments"`
	Bytes    int64     `json:"bytes"`
	Manifest string    `json:"manifest"` // the last part of its key
}

// tierSummaryOf returns nil if nothing was ever uploaded.
func tierSummaryOf(s tier.State) *tierSummary {
	if s.IsZero() {
		return nil
	}
	var at tier.Location
	return &tierSummary{s.Start, s.End, s.Segments, s.Bytes, at.ManifestKey(s.Name)[len(at.Prefix()):]}
}

// String describes the state in one line.
func (t *tierSummary) String() string {
	return fmt.Sprintf("tier end %d, %s, %s", t.End, display.Plural(t.Segments, "segment"), t.Manifest)
}

// printTierSummaries prints a table of the logs that have used tiered storage, if there are any.
func printTierSummaries(s *cli.Session, all []verifiedLog) error {
	var rows [][]string
	for _, v := range all {
		if t := v.Tier; t != nil {
			rows = append(rows, []string{
				v.Partition, fmt.Sprint(uint64(v.Replica)), view.Offsets(max(t.Start, v.LogStart), t.End),
				humanize.Comma(t.Segments), display.BytesText(t.Bytes), t.Manifest,
			})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprint(s.Out, "\nTiered segments (in the bucket; `troupe tier verify` checks them):\n")
	return s.Table([]string{"PARTITION", "REPLICA", "OFFSETS", "SEGMENTS", "SIZE", "MANIFEST"}, rows)
}
