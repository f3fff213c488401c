package offline

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// CompactedFound describes the compacted segments of a replica that was inspected offline.
type CompactedFound struct {
	// Manifest is nil if the file is missing, corrupt or outdated, or belongs to another partition.
	Manifest *compaction.Manifest
	// RequiredEnd is the compacted end that the log relies on.
	RequiredEnd id.Offset
	// Segments are those of the manifest. Without one, they are all that the directory has.
	Segments []SegmentFound
	// Unlisted names the files that an interrupted pass has left. The next opening removes them.
	Unlisted []string

	manifestLost bool // Manifest is nil because of damage
}

// SegmentFound is one compacted segment.
type SegmentFound struct {
	Name string
	// First and Next bound its offsets. Without manifest and footer, Next follows the last intact batch.
	First, Next id.Offset
	Bytes       int64             // of the file
	Records     int64             // in the intact batches
	Lost        []partitions.Span // the offsets of the rest, ascending
	Err         error             // the first damage, or nil

	segment compaction.Segment // zero if neither manifest nor footer describes it
}

// CompactedBatch is an intact batch of a compacted segment or, with a nil Batch, damaged bytes.
type CompactedBatch struct {
	Position
	partitions.Span
	Batch []byte

	records int32
	newest  id.Timestamp // its part of compaction.Block.Newest
}

// End returns the compacted end, or 0 without a manifest.
func (c *CompactedFound) End() id.Offset {
	if c == nil || c.Manifest == nil {
		return 0
	}
	return c.Manifest.Through
}

// damaged reports whether the manifest or a segment needs a repair.
func (c *CompactedFound) damaged() bool {
	return c != nil && (c.manifestLost || slices.ContainsFunc(c.Segments, func(s SegmentFound) bool { return s.Err != nil }))
}

// inspectCompacted checks the manifest against the base checkpoint, and reads all compacted segments.
func (i *Inspection) inspectCompacted(names []string) error {
	required, err := i.requiredEnd(names)
	if err != nil {
		return err
	}
	files := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !strings.HasPrefix(name, compaction.SegmentPrefix)
	})
	if required == 0 && len(files) == 0 && !slices.Contains(names, format.ManifestName) {
		return nil
	}
	c := &CompactedFound{RequiredEnd: required}
	i.Compacted = c
	if err := i.inspectManifest(); err != nil {
		return err
	}
	var segments []SegmentFound
	if c.Manifest != nil {
		for _, s := range c.Manifest.Segments {
			segments = append(segments, SegmentFound{Name: s.Name(), First: s.First, Next: s.Next, segment: s})
		}
	}
	for _, name := range files {
		first, ok := firstOffsetOf(name)
		if ok && c.manifestLost {
			segments = append(segments, SegmentFound{Name: name, First: first, Next: first})
		} else if _, listed := slices.BinarySearchFunc(segments, name, compareName); !listed {
			c.Unlisted = append(c.Unlisted, name)
		}
	}
	for _, s := range segments {
		if err := i.inspectCompactedSegment(&s); err != nil {
			return err
		}
		c.Segments = append(c.Segments, s)
	}
	return nil
}

func compareName(s SegmentFound, name string) int { return strings.Compare(s.Name, name) }

// firstOffsetOf parses the file name of a compacted segment.
func firstOffsetOf(name string) (first id.Offset, ok bool) {
	digits, hash, _ := strings.Cut(strings.TrimPrefix(name, compaction.SegmentPrefix), "-")
	n, err := strconv.ParseUint(digits, 10, 63)
	return id.Offset(n), err == nil && len(hash) == 2*len(compaction.Segment{}.ID)
}

// requiredEnd is opening.findRequiredEnd for an inspection.
func (i *Inspection) requiredEnd(names []string) (id.Offset, error) {
	if i.newest == nil {
		return 0, nil
	}
	if i.slot.Phase == format.PhaseInstalling {
		return i.newest.RequiredEnd, nil
	}
	for _, c := range i.Checkpoints {
		if c.Name == format.BaseName(i.dropped()) && c.Checkpoint != nil {
			return c.Checkpoint.RequiredEnd, nil
		}
	}
	end, err := i.logs.InferRequiredEnd(i.Stored.Path, i.Stored.Replica, names, i.newest)
	if errors.Is(err, partitions.ErrNewer) {
		return 0, nil // inspectSegments reports it
	}
	return end, err
}

func (i *Inspection) inspectManifest() error {
	c := i.Compacted
	b, err := os.ReadFile(filepath.Join(i.Stored.Path, format.ManifestName))
	missing := errors.Is(err, os.ErrNotExist)
	if err != nil && !missing {
		return err
	}
	m, err := compaction.ParseManifest(b)
	var problem string
	switch {
	case missing && c.RequiredEnd == 0:
		return nil // the first pass was interrupted
	case missing:
		problem = "is missing"
	case errors.Is(err, compaction.ErrVersion):
		i.addFinding(Finding{Health: HealthNewer, File: format.ManifestName, Text: err.Error()})
		return nil
	case err != nil:
		problem = "is corrupt"
	case i.Stored.Partition.Topic != 0 && m.Partition != i.Stored.Partition:
		problem = fmt.Sprintf("belongs to partition %v", m.Partition)
	case m.Through < c.RequiredEnd:
		problem = fmt.Sprintf("is outdated: it ends at offset %d, but must reach offset %d", m.Through, c.RequiredEnd)
	default:
		c.Manifest = m
		return nil
	}
	c.manifestLost = true
	i.addFinding(Finding{Health: HealthHole, File: format.ManifestName, Text: "the manifest of the compacted segments " + problem})
	return nil
}

// inspectCompactedSegment reads a segment, and fills in what it finds.
func (i *Inspection) inspectCompactedSegment(s *SegmentFound) error {
	var at int64
	scanned, err := i.scanCompacted(*s, func(b CompactedBatch) error {
		last := len(s.Lost) - 1
		switch {
		case b.Batch != nil:
			s.Records += int64(b.records)
		case b.First == b.Next:
		case last >= 0 && s.Lost[last].Next == b.First:
			s.Lost[last].Next = b.Next
		case last < 0:
			at = b.At
			fallthrough
		default:
			s.Lost = append(s.Lost, b.Span)
		}
		return nil
	})
	if errors.Is(err, compaction.ErrVersion) {
		i.addFinding(Finding{Health: HealthNewer, File: s.Name, Text: err.Error()})
		return nil
	}
	if err != nil {
		return err
	}
	scanned.Records, scanned.Lost = s.Records, s.Lost
	*s = scanned
	if s.Err == nil {
		return nil
	}
	text := s.Err.Error()
	if n := len(s.Lost); n > 0 {
		text += fmt.Sprintf("; records are lost between offsets %d and %d", s.Lost[0].First, s.Lost[n-1].Next-1)
	}
	i.addFinding(Finding{Health: HealthHole, File: s.Name, At: at, Text: text})
	return nil
}

// CompactedBatches calls visit for each intact batch and each damaged range of the compacted
// segments, in order, until it returns an error. One segment is in memory at a time.
func (i *Inspection) CompactedBatches(visit func(CompactedBatch) error) error {
	if i.Compacted == nil {
		return nil
	}
	for _, s := range i.Compacted.Segments {
		if _, err := i.scanCompacted(s, visit); err != nil {
			return err
		}
	}
	return nil
}

// scanCompacted is CompactedBatches for one segment. It returns s with its size, its damage and
// whatever the file adds to its description.
func (i *Inspection) scanCompacted(s SegmentFound, visit func(CompactedBatch) error) (SegmentFound, error) {
	content, err := os.ReadFile(filepath.Join(i.Stored.Path, s.Name))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return s, err
	}
	s.Bytes, s.Err = int64(len(content)), nil
	x, footerErr := compaction.ReadFooter(bytes.NewReader(content), s.Bytes)
	switch {
	case err != nil:
		s.Err = errors.New("the compacted segment is missing")
	case errors.Is(footerErr, compaction.ErrVersion):
		return s, footerErr
	case footerErr != nil:
		s.Err = errors.New("the compacted segment is truncated, or its footer is corrupt")
		return s, i.scanWithoutFooter(&s, content, visit)
	case x.Segment.Name() != s.Name || i.Stored.Partition.Topic != 0 && x.Partition != i.Stored.Partition:
		s.Err = fmt.Errorf("the file holds segment %s of partition %v", x.Segment.Name(), x.Partition)
	default:
		s.segment, s.Next = x.Segment, x.Segment.Next
		return s, scanBlocks(&s, x, content, visit)
	}
	return s, visit(CompactedBatch{
		Position: Position{Segment: s.Name, End: s.Bytes}, Span: partitions.Span{First: s.First, Next: s.Next},
	})
}

// scanBlocks reads a segment by its index.
func scanBlocks(s *SegmentFound, x *compaction.Index, content []byte, visit func(CompactedBatch) error) error {
	var at int64
	file, buf := bytes.NewReader(content), []byte(nil)
	for n, block := range x.Blocks {
		buf = slices.Grow(buf[:0], int(block.Size))
		batches, err := x.Read(file, n, n+1, buf)
		if err != nil {
			s.Err = errors.New("the compacted segment has corrupt blocks")
			bad := Position{Segment: s.Name, At: at, End: at + int64(block.Size)}
			if err := visit(CompactedBatch{Position: bad, Span: partitions.Span{First: block.First, Next: block.Next}}); err != nil {
				return err
			}
			at = bad.End
		}
		for _, b := range batches {
			h, _ := batch.ParseHeader(b) // Read has parsed it
			if err := visit(intactBatch(s.Name, at, b, &h, block.Newest)); err != nil {
				return err
			}
			at += int64(len(b))
		}
	}
	return nil
}

// scanWithoutFooter follows the lengths of the batches. A batch's own CRC omits its base offset, so
// it counts as intact only if a neighbour, or a bound of the segment, confirms that offset.
func (i *Inspection) scanWithoutFooter(s *SegmentFound, content []byte, visit func(CompactedBatch) error) error {
	var appended id.Timestamp // for records without a timestamp; too late a time only delays retention
	if i.newest != nil {
		appended = i.newest.Clock
	}
	listed := s.segment.Size > 0
	next, end := s.First, int64(0) // of the last intact batch
	skipTo := func(offset id.Offset, at int64) error {
		if offset == next && at == end {
			return nil
		}
		return visit(CompactedBatch{
			Position: Position{Segment: s.Name, At: end, End: at}, Span: partitions.Span{First: next, Next: offset},
		})
	}
	for at := int64(0); ; {
		h, err := batch.ParseHeader(content[at:])
		if err != nil {
			break
		}
		b, rest := content[at:at+int64(h.Size())], content[at+int64(h.Size()):]
		following, err := batch.ParseHeader(rest)
		confirmed := h.BaseOffset == next && at == end || err == nil && following.BaseOffset == h.NextOffset() ||
			listed && h.NextOffset() == s.Next
		if _, err := batch.Verify(b); err == nil && confirmed && h.BaseOffset >= next && (!listed || h.NextOffset() <= s.Next) {
			if at > end { // otherwise a jump is a recorded gap
				if err := skipTo(h.BaseOffset, at); err != nil {
					return err
				}
			}
			if err := visit(intactBatch(s.Name, at, b, &h, partitions.RetentionTime(&h, appended))); err != nil {
				return err
			}
			next, end = h.NextOffset(), at+int64(len(b))
		}
		at += int64(len(b))
	}
	s.Next = max(s.Next, next)
	return skipTo(s.Next, s.Bytes)
}

func intactBatch(name string, at int64, b []byte, h *batch.Header, newest id.Timestamp) CompactedBatch {
	return CompactedBatch{
		Position: Position{Segment: name, At: at, End: at + int64(len(b))},
		Span:     partitions.Span{First: h.BaseOffset, Next: h.NextOffset()},
		Batch:    b, records: h.Records, newest: newest,
	}
}
