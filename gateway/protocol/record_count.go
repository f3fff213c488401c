package protocol

import "troupe/partitions/id"

// Records returns the number of records in the partition, or 0 if no replica responded. Gaps do not
// count, nor do offsets whose records compaction has removed. The result is an upper bound if the
// log start is inside a compacted segment.
func (p *DescribedPartition) Records() int64 {
	if p.Compaction == nil || p.Compaction.End <= p.LogStart {
		return p.Gaps.Count(p.LogStart, p.HighWatermark)
	}
	end := min(p.Compaction.End, p.HighWatermark)
	return min(p.Compaction.Records, p.Gaps.Count(p.LogStart, end)) + p.Gaps.Count(end, p.HighWatermark)
}

// gapBody is the encoding of an id.Gap.
type gapBody id.Gap

func (g *gapBody) layout() []field {
	return []field{intField("first", &g.First, 0), intField("next", &g.Next, 0)}
}

// gapsField is a list of gaps. Its key is left out if the list is empty.
func gapsField(key string, v *id.Gaps) field {
	write := func(w *writer, g id.Gap) { w.put((*gapBody)(&g).layout()) }
	read := func(r *reader) (g id.Gap) {
		readStruct(r, (*gapBody)(&g))
		return g
	}
	f := sliceField(key, (*[]id.Gap)(v), maxResponseItems, write, read)
	f.omit = func() bool { return len(*v) == 0 }
	return f
}
