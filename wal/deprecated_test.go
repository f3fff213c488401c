package wal

import (
	"testing"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// TestStartWithin compares with the sizes of the files.
func TestStartWithin(t *testing.T) {
	b, l, s := longLog(t, Options{SegmentBytes: 2000})
	sizes := make([]int64, len(l.segments))
	for i, segment := range l.segments {
		sizes[i] = segment.size
	}
	for _, again := range []func(){func() {}, func() { b.restart(); l = b.open() }} {
		again()
		for first := range l.segments {
			var left int64
			for _, size := range sizes[first:] {
				left += size
			}
			want := id.Offset(0) // after the last batch before the segment
			for _, e := range s.entries {
				if span, ok := format.BatchSpan(&e); ok && e.Index < l.segments[first].first {
					want = span.Next
				}
			}
			at, err := l.StartWithin(left)
			if err != nil || at != want {
				t.Errorf("%d bytes: from offset %d, %v; want %d", left, at, err, want)
			}
			if more, err := l.StartWithin(left - 1); err != nil || first+1 < len(sizes) && more < want {
				t.Errorf("%d bytes: from offset %d, %v; %d bytes begin at %d", left-1, more, err, left, want)
			}
		}
	}
	if at, err := l.StartWithin(1); err != nil || at >= s.offset {
		t.Errorf("one byte: from offset %d of %d, %v; what is written to stays", at, s.offset, err)
	}
}
