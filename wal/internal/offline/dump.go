package offline

import (
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// Position is a byte range in a segment.
type Position struct {
	Segment string
	At, End int64
}

// Stretch is one item of a dump: a frame that verifies or, if Bad is set, corrupt bytes in place of
// the entries from Index on.
type Stretch struct {
	Position
	Index id.Index
	Bad   bool
	Frame format.Frame // unless Bad
}

// Frames calls visit for each frame from an entry on, and for the corrupt bytes between frames,
// until visit returns false or an error. Its errors are visit's, partitions.ErrNewer and the
// operating system's. It keeps one segment in memory at a time.
func (o *Offline) Frames(s Stored, from id.Index, visit func(Stretch) (more bool, err error)) error {
	v, err := o.overlay(s)
	if err != nil {
		return err
	}
	return v.frames(s, from, visit)
}

func (v journalOverlay) frames(s Stored, from id.Index, visit func(Stretch) (more bool, err error)) error {
	firsts := fsys.SegmentsIn(s.Path)
	for n, first := range firsts {
		if n+1 < len(firsts) && firsts[n+1] <= from {
			continue
		}
		segment, err := v.readSegment(s.Path, first)
		if err != nil {
			return err
		}
		w := format.NewWalker(s.Replica, segment.Bytes, first)
		for {
			st, ok, err := w.Next()
			if err != nil {
				return err
			}
			if !ok {
				break
			}
			if !st.Bad && st.Index < from || st.Bad && w.Expect <= from {
				continue
			}
			more, err := visit(Stretch{
				Position: Position{Segment: format.SegmentName(first), At: int64(st.At), End: int64(st.End)},
				Index:    st.Index, Bad: st.Bad, Frame: st.Frame,
			})
			if err != nil || !more {
				return err
			}
		}
	}
	return nil
}
