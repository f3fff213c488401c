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

func (w *writer) putGaps(gaps id.Gaps) {
	w.putList("gaps", len(gaps))
	for i := range gaps {
		w.put((*gapBody)(&gaps[i]).layout())
	}
}

func (r *reader) gaps() (gaps id.Gaps) {
	r.list(maxAnswers, func(int) {
		var g gapBody
		r.get(g.layout())
		gaps = append(gaps, id.Gap(g))
	})
	return gaps
}
