package log

import (
	"errors"
	"fmt"
	"strconv"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// dumpedPoint is a compaction point, in an entry or a checkpoint.
type dumpedPoint struct {
	Through id.Offset `json:"through"`
	Purged  id.Offset `json:"purged"`
	Settled id.Offset `json:"settled"`
}

// dumpedPointOf returns nil for the zero point.
func dumpedPointOf(p partitions.CompactionPoint) *dumpedPoint {
	if p == (partitions.CompactionPoint{}) {
		return nil
	}
	return new(dumpedPoint(p))
}

func (p *dumpedPoint) String() string {
	return fmt.Sprintf("through %d, purged %d, settled %d", p.Through, p.Purged, p.Settled)
}

// DumpedManifest describes the compacted segments of a log.
type DumpedManifest struct {
	Verifies bool            `json:"verifies"`
	Start    id.Offset       `json:"log_start"`
	End      id.Offset       `json:"compacted_end"`
	Purged   id.Offset       `json:"purged"`
	Segments []dumpedSegment `json:"segments"`
	Unlisted []string        `json:"unlisted,omitempty"`
}

type dumpedSegment struct {
	Name    string    `json:"name"`
	First   id.Offset `json:"first_offset"`
	Next    id.Offset `json:"next_offset"`
	Records int64     `json:"records"`
	Bytes   int64     `json:"bytes"`
	Problem string    `json:"problem,omitempty"`
}

func dumpedManifestOf(c *directory.CompactedFound) *DumpedManifest {
	if c == nil {
		return nil
	}
	d := &DumpedManifest{Segments: []dumpedSegment{}, Unlisted: c.Unlisted}
	if m := c.Manifest; m != nil {
		d.Verifies, d.Start, d.End, d.Purged = true, m.Start, m.Through, m.Purged
	}
	for _, s := range c.Segments {
		segment := dumpedSegment{Name: s.Name, First: s.First, Next: s.Next, Records: s.Records, Bytes: s.Bytes}
		if s.Err != nil {
			segment.Problem = cli.OneLine(s.Err)
		}
		d.Segments = append(d.Segments, segment)
	}
	return d
}

// DumpedCompacted is a batch of a compacted segment, one of its records, or damaged bytes.
type DumpedCompacted struct {
	Type    string    `json:"type"`
	First   id.Offset `json:"first_offset"`
	Next    id.Offset `json:"next_offset"`
	Records int32     `json:"records"`
	// Time is a record's timestamp, or the largest in a batch.
	Time id.Timestamp `json:"timestamp_ms"`
	// Bytes is the size of a batch, or of a record's key, value and headers.
	Bytes     int64   `json:"bytes"`
	Segment   string  `json:"segment"`
	At        int64   `json:"at"`
	Key       *string `json:"key,omitempty"`
	KeyBase64 string  `json:"key_base64,omitempty"` // set if the key is not valid UTF-8

	key     []byte
	segment int // its number in the table of segments
}

var errEnoughRows = errors.New("enough rows")

// eachCompacted visits the batches of a log's compacted segments, or their records with --records.
// They precede all entries, so --from skips them.
func eachCompacted(i *directory.Inspection, d dumpFlags, visit func(DumpedCompacted) error) error {
	if d.from > 0 {
		return nil
	}
	var scanner batch.Scanner
	rows, segment := 0, 0
	emit := func(row DumpedCompacted) error {
		rows++
		if d.limit > 0 && rows > d.limit {
			return errEnoughRows
		}
		return visit(row)
	}
	err := i.CompactedBatches(func(b directory.CompactedBatch) (err error) {
		for i.Compacted.Segments[segment].Name != b.Segment {
			segment++
		}
		row := DumpedCompacted{
			Type: typeBad, First: b.First, Next: b.Next, Bytes: b.End - b.At, Segment: b.Segment, At: b.At, segment: segment + 1,
		}
		if b.Batch == nil {
			return emit(row)
		}
		if !d.records {
			h, _ := batch.ParseHeader(b.Batch) // it was verified
			row.Type, row.Records, row.Time = "batch", h.Records, h.MaxTimestamp
			return emit(row)
		}
		scanErr := scanner.Scan(b.Batch, func(r batch.RawRecord) bool {
			row.Type, row.First, row.Next, row.Records = "record", r.Offset, r.Offset+1, 1
			row.Time, row.Bytes, row.key = r.Timestamp, int64(len(r.Fields)), r.Key
			row.Key, row.KeyBase64 = display.JSONText(r.Key)
			if r.Tombstone && r.Key != nil {
				row.Type = "tombstone"
			}
			err = emit(row)
			return err == nil
		})
		return errors.Join(scanErr, err)
	})
	if errors.Is(err, errEnoughRows) {
		return nil
	}
	return err
}

// dumpCompacted prints what the checkpoints say about compaction, the manifest, and the content of
// the compacted segments.
func dumpCompacted(s *cli.Session, i *directory.Inspection, d dumpFlags) error {
	separator := "\n"
	for _, c := range i.Checkpoints {
		if p := c.Checkpoint; p != nil && (p.Compaction.Through > 0 || p.RequiredEnd > 0) {
			fmt.Fprintf(s.Out, "%s%s: compaction point %v", separator, c.Name, new(dumpedPoint(p.Compaction.CompactionPoint)))
			separator = ""
			if p.RequiredEnd > 0 {
				fmt.Fprintf(s.Out, "; requires compacted end %d", p.RequiredEnd)
			}
			fmt.Fprintln(s.Out)
		}
	}
	m := dumpedManifestOf(i.Compacted)
	switch {
	case m == nil:
		return nil
	case m.Verifies:
		fmt.Fprintf(s.Out, "\nmanifest: log start %d, compacted end %d, tombstones purged below %d\n", m.Start, m.End, m.Purged)
	default:
		fmt.Fprint(s.Out, "\nmanifest: missing or invalid\n")
	}
	for _, name := range m.Unlisted {
		fmt.Fprintf(s.Out, "%s is not in the manifest; the broker removes it at startup\n", name)
	}
	segments := chunkedTable{session: s, titles: []string{"SEGMENT", "FILE", "OFFSETS", "RECORDS", "BYTES", ""}}
	for n, c := range m.Segments {
		row := []string{strconv.Itoa(n + 1), c.Name, view.Offsets(c.First, c.Next), fmt.Sprint(c.Records), fmt.Sprint(c.Bytes), c.Problem}
		if err := segments.add(row); err != nil {
			return err
		}
	}
	if err := segments.flush(); err != nil {
		return err
	}
	content := chunkedTable{session: s, titles: []string{"COMPACTED", "OFFSETS", "RECORDS", "TIMESTAMP", "BYTES", "SEGMENT:BYTE"}}
	if d.records {
		content.titles = append(content.titles, "KEY")
	}
	if err := eachCompacted(i, d, func(c DumpedCompacted) error { return content.add(c.row(d.records)) }); err != nil {
		return err
	}
	return content.flush()
}

func (c DumpedCompacted) row(withKey bool) []string {
	row := []string{c.Type, view.Offsets(c.First, c.Next), "", "", fmt.Sprint(c.Bytes), fmt.Sprintf("%d:%d", c.segment, c.At)}
	if c.Type != typeBad {
		row[2] = fmt.Sprint(c.Records)
	}
	if c.Time > 0 {
		row[3] = dumpedTime(c.Time)
	}
	switch {
	case !withKey:
		return row
	case c.key == nil:
		return append(row, "-")
	}
	return append(row, strconv.Quote(string(c.key)))
}

// chunkedTable prints a table after a blank line, tableChunkRows rows at a time.
type chunkedTable struct {
	session *cli.Session
	titles  []string
	rows    [][]string
	started bool
}

func (t *chunkedTable) add(row []string) error {
	t.rows = append(t.rows, row)
	if len(t.rows) == tableChunkRows {
		return t.flush()
	}
	return nil
}

func (t *chunkedTable) flush() error {
	if len(t.rows) == 0 {
		return nil
	}
	if !t.started {
		fmt.Fprintln(t.session.Out)
	}
	rows := t.rows
	t.rows, t.started = t.rows[:0], true
	return t.session.Table(t.titles, rows)
}
