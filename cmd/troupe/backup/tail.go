package backup

import (
	"math"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A partition's tail is the range from End to LogEnd. The backup has no records for it, but clients
// have seen its offsets. If a restore gave them to new records, a consumer that stores its position
// outside the cluster would skip those records.
//
//	Start         End                      emptyEnd                   LogEnd
//	  | segments   | markers and records    | omitted records,          |
//	  |            | that are not committed | if there are any          |
//
// A restore covers the first part with empty batches, which consumers and later backups pass
// silently. It leaves the second part as a gap, which is how a log shows lost records.

// logEnd returns the offset after the tail.
func (p *Partition) logEnd() id.Offset {
	if p.LogEnd == nil {
		return p.End
	}
	return *p.LogEnd
}

// emptyEnd returns the offset up to which the tail had no committed records.
func (p *Partition) emptyEnd() id.Offset {
	for _, o := range p.Omitted {
		if o.First >= p.End {
			return o.First
		}
	}
	return p.logEnd()
}

// position converts the offset of a group or queue to one in the restored partition. A reader that has
// read all records moves past the empty batches, so that it has no lag.
func (p *Partition) position(offset id.Offset) id.Offset {
	offset = max(offset, p.Start)
	if offset < p.End {
		return offset
	}
	return min(max(offset, p.emptyEnd()), p.logEnd())
}

// maxEstimatedTail limits an estimated tail. A group can commit any offset, even one far beyond the log.
const maxEstimatedTail = math.MaxInt32

// tailEstimator sets the LogEnd of partitions whose manifest lacks it, to the highest offset that
// the backup shows the log to have reached. It holds those partitions.
type tailEstimator map[*Partition]bool

// newTailEstimator makes the estimates that need only the manifest. It replaces the topics' Partitions
// with copies, so m does not change.
func newTailEstimator(m *Manifest, topics []Topic) tailEstimator {
	e, byName := tailEstimator{}, map[string][]Partition{}
	for _, t := range pointers(topics) {
		t.Partitions = slices.Clone(t.Partitions)
		byName[t.Name] = t.Partitions
		for _, p := range pointers(t.Partitions) {
			if p.LogEnd == nil {
				e[p] = true
				e.raise(p, p.Generation) // an offset that compaction had reached
			}
		}
	}
	for _, g := range m.Groups {
		for _, o := range g.Offsets {
			if partitions := byName[o.Topic]; partitions != nil {
				e.raise(&partitions[o.Partition], o.Offset)
			}
		}
	}
	for _, q := range m.Queues {
		for _, t := range q.Topics {
			for i, p := range pointers(byName[t.Topic]) {
				e.raise(p, t.Partitions[i].Next)
			}
		}
	}
	return e
}

// observe accounts for the commit marker that follows a transactional batch. It may be called
// concurrently for different partitions.
func (e tailEstimator) observe(ref partitionRef, h batch.Header) {
	if h.Transactional() {
		e.raise(ref.partition(), h.NextOffset()+1)
	}
}

func (e tailEstimator) raise(p *Partition, offset id.Offset) {
	if offset > p.logEnd() && offset-p.End <= maxEstimatedTail && e[p] {
		logEnd := offset
		p.LogEnd = &logEnd
	}
}
