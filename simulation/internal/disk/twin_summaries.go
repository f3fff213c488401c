package disk

import (
	"maps"
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
)

// SummariesOf is Log.Summaries, but also gives a Twin a store.
func SummariesOf(l partitions.Log) partitions.SummaryStore {
	if t, ok := l.(*Twin); ok {
		return twinSummaries{t}
	}
	return l.Summaries()
}

// twinSummaries implements partitions.SummaryStore in memory, so a Twin loses its summaries when it closes.
type twinSummaries struct{ *Twin }

// SegmentAt implements partitions.SummaryStore.
func (t twinSummaries) SegmentAt(index id.Index) (first, last id.Index) {
	next := max(1, sort.Search(len(t.segments), func(i int) bool { return t.segments[i].first > index }))
	if next < len(t.segments) {
		last = t.segments[next].first - 1
	}
	return t.segments[next-1].first, last
}

// MayDropFirst implements partitions.SummaryStore.
func (t twinSummaries) MayDropFirst(start id.Offset, below id.Index) bool {
	end, _ := t.FrontEnd(start, below) // 0 after an error
	return end != 0
}

// Save implements partitions.SummaryStore.
func (t twinSummaries) Save(s partitions.Summary) {
	if t.summaries == nil {
		t.summaries = map[id.Index]partitions.Summary{}
	}
	t.summaries[s.Last] = s
}

// Load implements partitions.SummaryStore.
func (t twinSummaries) Load(last id.Index) (partitions.Summary, bool) {
	maps.DeleteFunc(t.summaries, func(i id.Index, _ partitions.Summary) bool { return i < t.first })
	s, ok := t.summaries[last]
	return s, ok
}

// FindExpiry implements partitions.SummaryStore.
func (t twinSummaries) FindExpiry(at id.Timestamp, from, until id.Offset, _ int64) (id.Offset, id.Timestamp, bool, error) {
	return t.FindTime(at, from, until)
}
