package tier

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions/compaction"
)

// ErrIncomplete means that the segments in the bucket do not add up to the committed manifest.
var ErrIncomplete = errors.New("some of its segments are missing or corrupt too")

// ParseFooter describes a segment from its last bytes. Errors unwrap to ErrCorrupt, also if tail is
// shorter than the footer.
func (l Location) ParseFooter(o Listed, tail []byte) (Segment, error) {
	x, err := compaction.ReadFooter(objectTail{o.Size - int64(len(tail)), tail}, o.Size)
	if err == nil && x.Partition != l.Partition {
		err = errors.New("it belongs to another partition")
	}
	if err != nil {
		return Segment{}, fmt.Errorf("cannot read the footer of %s (%v): %w", l.URL(l.SegmentKey(o.Name)), err, ErrCorrupt)
	}
	return Segment{Upload: o.Name, Segment: x.Segment}, nil
}

// Rebuild returns the manifest of a committed state from the footers of the bucket's segments, which
// must be in the order of a Listing. The state's checksum proves that the result is the lost manifest.
//
// Otherwise the error is ErrIncomplete, and the manifest has gaps where no segment was found. If
// segments overlap as well, nothing says which of them was committed, and there is no manifest.
func (l Location) Rebuild(s State, footers []Segment) (*Manifest, error) {
	m := &Manifest{Partition: l.Partition, Name: s.Name, Start: s.Start, End: s.End}
	var disagreement error
	// An abandoned upload is older than the one that replaced it.
	for _, segment := range slices.Backward(footers) {
		switch n := len(m.Segments); {
		case segment.Upload.After(s.Name) || segment.Next <= s.Start || segment.Next > s.End:
		case n > 0 && segment.Next > m.Segments[n-1].First:
			other := m.Segments[n-1]
			disagreement = fmt.Errorf("the segments %s (offsets %d to %d) and %s (%d to %d) disagree",
				l.SegmentKey(segment.Upload), segment.First, segment.Next-1,
				l.SegmentKey(other.Upload), other.First, other.Next-1)
		default:
			m.Segments = append(m.Segments, segment)
		}
	}
	slices.Reverse(m.Segments)
	switch _, rebuilt := m.Encode(); {
	case rebuilt == s:
		return m, nil
	case disagreement != nil:
		return nil, disagreement
	case rebuilt.Segments >= s.Segments:
		return nil, errors.New("the segments in the bucket are not the committed ones")
	}
	return m, ErrIncomplete
}
