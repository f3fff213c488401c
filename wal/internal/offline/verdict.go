package offline

import (
	"fmt"

	"troupe/partitions"
	"troupe/wal/internal/format"
)

// decide classifies torn writes and damage in the whole log, by the rules that Open applies to its
// end.
func (i *Inspection) decide(w *format.Surveyor) {
	for len(i.contents) < len(w.Runs) {
		i.contents = append(i.contents, runSummary{})
	}
	known := format.Known{
		Durable: max(i.slot.Durable, i.newest.Index), Commit: max(i.slot.HardState.Commit, i.newest.Index),
	}
	if i.slot.Replica == 0 || i.JournalLost {
		// There is no record of what was durable. Keep every entry that verifies, and treat those
		// missing before one as damage.
		for _, r := range w.Runs {
			known.Durable = max(known.Durable, r.Last)
		}
	}
	i.verdict, i.accepted = w.Decide(known)
	v := i.verdict
	i.First, i.Last, i.Durable = w.Firsts[0], v.Last, v.Durable
	i.decideFront()
	for n, r := range i.accepted {
		c := &i.contents[n]
		i.Frames, i.Batches, i.Records = i.Frames+c.frames, i.Batches+c.batches, i.Records+c.records
		if n > 0 {
			before := i.accepted[n-1]
			i.addFinding(Finding{Health: HealthHole, File: format.SegmentName(w.Firsts[before.Segment]), At: int64(before.End), Index: before.Last + 1,
				Text: format.MissingEntries(before.Last+1, r.First-1)})
		}
		if c.hasOffsets {
			i.Next = max(i.Next, c.next)
		}
	}
	switch d := v.Damage; {
	case d != nil && d.Kind == partitions.DamageAmnesia:
		i.addFinding(Finding{Health: HealthAmnesia, File: d.File, At: d.At, Index: d.Index, Text: d.Reason})
	case d == nil:
		i.Torn = w.BytesAfter(v)
		if i.Torn > 0 {
			i.addFinding(Finding{Health: HealthTorn, File: format.SegmentName(w.Firsts[v.Segment]), At: int64(v.At), Index: v.Last + 1,
				Text: fmt.Sprintf("the last %d bytes were never acknowledged and will be truncated when the log is "+
					"next opened", i.Torn)})
		}
	}
	for n, t := range v.Terms {
		if n > 0 && t.Term < v.Terms[n-1].Term {
			i.addFinding(Finding{Health: HealthWrong, Index: t.Index,
				Text: fmt.Sprintf("entry %d has term %d, but the entries before it have the higher term %d",
					t.Index, t.Term, v.Terms[n-1].Term)})
		}
	}
	for _, c := range i.Checkpoints {
		if c.Checkpoint == nil {
			continue
		}
		if next, known := i.next[c.Checkpoint.Index]; known && next != c.Checkpoint.NextOffset {
			i.addFinding(Finding{Health: HealthWrong, File: c.Name, Index: c.Checkpoint.Index,
				Text: fmt.Sprintf("the checkpoint has next offset %d after entry %d, but in the log the next "+
					"offset is %d",
					c.Checkpoint.NextOffset, c.Checkpoint.Index, next)})
		}
	}
}

// decideFront checks for entries that are missing before the first segment.
func (i *Inspection) decideFront() {
	first := i.First
	if first > i.newest.Index+1 {
		i.addFinding(Finding{Health: HealthAmnesia, File: format.SegmentName(first), Index: i.newest.Index + 1,
			Text: fmt.Sprintf("entries are missing: the log starts at entry %d, but the newest valid checkpoint is "+
				"at entry %d",
				first, i.newest.Index)})
		return
	}
	for _, c := range i.Checkpoints {
		if c.Name == format.BaseName(first-1) || c.Name == format.CheckpointName(first-1) {
			return
		}
	}
	end := max(i.Compacted.End(), i.savedTier().End)
	present := end > 0 && i.newest.NextOffset <= end
	for n := range i.accepted {
		c := &i.contents[n]
		present = present || c.hasOffsets && c.base <= max(i.newest.LogStart, end)
	}
	if present {
		i.addFinding(Finding{Health: HealthSpare, Index: first - 1, Text: fmt.Sprintf(
			"the log starts at entry %d without a base checkpoint, but no records within retention are missing",
			first)})
		return
	}
	i.headless = true
	i.addFinding(Finding{Health: HealthHole, File: format.SegmentName(first), Index: first - 1,
		Text: fmt.Sprintf("the log starts at entry %d without a base checkpoint, and earlier records are missing",
			first)})
}
