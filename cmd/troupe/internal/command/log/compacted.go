package log

import (
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// compactedSummary summarizes the compacted segments of one log.
type compactedSummary struct {
	Manifest    bool      `json:"manifest_valid"`
	End         id.Offset `json:"compacted_end"`
	RequiredEnd id.Offset `json:"required_end"`
	Records     int64     `json:"records"`
	Segments    int       `json:"segments"`
	Bytes       int64     `json:"bytes"`
}

func compactedSummaryOf(c *directory.CompactedFound) *compactedSummary {
	if c == nil {
		return nil
	}
	v := &compactedSummary{Manifest: c.Manifest != nil, End: c.End(), RequiredEnd: c.RequiredEnd, Segments: len(c.Segments)}
	for _, s := range c.Segments {
		v.Records, v.Bytes = v.Records+s.Records, v.Bytes+s.Bytes
	}
	return v
}

// printCompactedSummaries prints a table of the logs that have compacted segments, if there are any.
func printCompactedSummaries(s *cli.Session, all []verifiedLog) error {
	var rows [][]string
	for _, v := range all {
		c := v.Compacted
		if c == nil || !c.Manifest && c.Segments == 0 {
			continue
		}
		end := "unknown"
		if c.Manifest {
			end = fmt.Sprint(c.End)
		}
		rows = append(rows, []string{
			v.Partition, fmt.Sprint(uint64(v.Replica)), end, humanize.Comma(c.Records), strconv.Itoa(c.Segments), display.BytesText(c.Bytes),
		})
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprint(s.Out, "\nCompacted segments:\n")
	return s.Table([]string{"PARTITION", "REPLICA", "COMPACTED END", "RECORDS", "SEGMENTS", "SIZE"}, rows)
}

// repairedCompacted is what a repair did with the compacted segments of one log, or would do.
type repairedCompacted struct {
	// End is the compacted end afterwards. Lost entries cost no records below it.
	End       id.Offset     `json:"compacted_end"`
	Lost      []lostOffsets `json:"lost"`
	Rewritten int           `json:"rewritten_segments"`
	Rebuilt   bool          `json:"manifest_rebuilt"`
	Dropped   bool          `json:"segments_dropped"`
}

type lostOffsets struct {
	From id.Offset `json:"first_offset"`
	Next id.Offset `json:"next_offset"`
}

func repairedCompactedOf(l *directory.CompactedLoss) *repairedCompacted {
	if l == nil {
		return nil
	}
	r := &repairedCompacted{End: l.End, Lost: []lostOffsets{}, Rewritten: l.Rewritten, Rebuilt: l.Rebuilt, Dropped: l.Dropped}
	for _, s := range l.Lost {
		r.Lost = append(r.Lost, lostOffsets{s.First, s.Next})
	}
	return r
}

// discarded lists what the repair discards.
func (r *repairedCompacted) discarded() (parts []string) {
	switch {
	case r == nil:
		return nil
	case r.Dropped:
		return []string{"the compacted segments (the log still has all their records)"}
	case r.Rebuilt:
		parts = append(parts, "the manifest (replaced by one that is rebuilt from the compacted segments)")
	}
	for _, s := range r.Lost {
		parts = append(parts, fmt.Sprintf("the compacted records at offsets %s", view.Offsets(s.From, s.Next)))
	}
	if len(r.Lost) == 0 && r.Rewritten > 0 {
		parts = append(parts, fmt.Sprintf("the damaged bytes of %s (no records are lost)",
			display.Plural(int64(r.Rewritten), "compacted segment")))
	}
	return parts
}

// compactedLossWarning is shown when a repair discards records of a compacted topic.
const compactedLossWarning = "the topic is compacted, so keys may be missing or show older values after this loss, " +
	"and deleted keys may reappear; write the current values again from their source"

// compacts reports whether the local catalog has compaction turned on for a replica's topic.
func (l *logs) compacts(s directory.Stored) bool {
	if l.catalog == nil {
		return false
	}
	t := l.catalog.StoredTopic(s.Partition.Topic)
	return t != nil && t.Compacted()
}
