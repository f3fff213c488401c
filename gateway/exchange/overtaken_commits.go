package exchange

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// commitLatest is what a KafkaJS consumer commits to continue at a partition's end.
const commitLatest id.Offset = -1

// ResumeOvertaken prepares a member's commit. On OFFSET_OUT_OF_RANGE, KafkaJS commits commitLatest by default,
// and so skips the retained records too. If the old offset is below the log start, that start is committed instead.
//
// It completes at once for any other commit. KafkaJS awaits this one, so no later commit can pass it.
func ResumeOvertaken(b Broker, q *groups.CommitOffsets, done func(error)) {
	read := groups.FetchOffsets{Group: q.Group, Pending: groups.IgnorePending}
	for i := range q.Offsets {
		if q.Epoch >= 0 && q.Offsets[i].Offset == commitLatest {
			read.Partitions = append(read.Partitions, q.Offsets[i].Partition)
		}
	}
	if len(read.Partitions) == 0 {
		done(nil)
		return
	}
	b.Coordinate(new(read), func(answer groups.Answer) {
		if err := answer.Refused(); err != nil {
			done(nothingDone(err))
			return
		}
		old := slices.DeleteFunc(slices.Clone(answer.(*groups.Fetched).Offsets), func(o groups.Commit) bool { return o.Offset < 0 })
		starts, errs := make([]id.Offset, len(old)), make([]error, len(old))
		each(len(old), partitionWindow, func(i int, next func()) {
			b.ListOffsets(old[i].Partition, partitions.ListOffsets{At: partitions.OffsetEarliest}, func(a partitions.OffsetAnswer) {
				if starts[i] = a.Offset; a.Err != nil {
					errs[i] = fmt.Errorf("cannot find the log start of partition %d (%v): %w", old[i].Partition.Number, a.Err,
						partitions.ErrNotReady)
				}
				next()
			})
		}, func() {
			resumeAt(q.Offsets, old, starts)
			done(cmp.Or(errs...))
		})
	})
}

// resumeAt replaces commitLatest with the log start in the partitions whose old offset is below it.
func resumeAt(commits, old []groups.Commit, starts []id.Offset) {
	overtaken := map[id.Partition]id.Offset{}
	for i, o := range old {
		if o.Offset < starts[i] {
			overtaken[o.Partition] = starts[i]
		}
	}
	for i := range commits {
		if start, found := overtaken[commits[i].Partition]; found && commits[i].Offset == commitLatest {
			commits[i].Offset = start
		}
	}
}
