package exchange

import (
	"cmp"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// KafkaJS commits these to continue at a partition's end or start. It then takes either for no offset, and goes to the end.
const (
	commitLatest   id.Offset = -1
	commitEarliest id.Offset = -2
)

// ResumeOvertaken prepares a member's commit. On OFFSET_OUT_OF_RANGE, KafkaJS commits commitLatest by default,
// and so skips the retained records too. If the group is behind the log start, that start is committed instead.
// So it is for commitEarliest.
//
// It completes at once for any other commit. KafkaJS awaits this one, so no later commit can pass it.
func ResumeOvertaken(b Broker, q *groups.CommitOffsets, done func(error)) {
	var resets []*groups.Commit
	for i := range q.Offsets {
		if offset := q.Offsets[i].Offset; q.Epoch >= 0 && offset == commitLatest || offset == commitEarliest {
			resets = append(resets, &q.Offsets[i])
		}
	}
	if len(resets) == 0 {
		done(nil)
		return
	}
	readGroup(b, q.Group, func(old map[id.Partition]id.Offset, subscriptions *groups.Subscriptions, err error) {
		if err != nil {
			done(nothingDone(err))
			return
		}
		errs := make([]error, len(resets))
		each(len(resets), partitionWindow, func(i int, next func()) {
			offset, committed := old[resets[i].Partition]
			if resets[i].Offset == commitEarliest {
				offset, committed = commitEarliest, true
			}
			resume := func(start id.Offset, err error) {
				if errs[i] = err; err == nil && offset < start {
					resets[i].Offset = start
				}
				next()
			}
			if committed {
				findLogStart(b, resets[i].Partition, resume)
			} else {
				findUnreadStart(b, resets[i].Partition, subscriptions, resume)
			}
		}, func() { done(cmp.Or(errs...)) })
	})
}

// readGroup finds a group's valid offsets and its subscriptions, which count even if it has not committed yet.
func readGroup(b Broker, group string, done func(map[id.Partition]id.Offset, *groups.Subscriptions, error)) {
	b.Coordinate(&groups.FetchOffsets{Group: group, All: true, Pending: groups.IgnorePending}, func(a groups.Answer) {
		offsets := map[id.Partition]id.Offset{}
		for _, o := range a.(*groups.Fetched).Offsets {
			if o.Offset >= 0 {
				offsets[o.Partition] = o.Offset
			}
		}
		if a.Refused() != nil || b.Catalog().Level < catalog.SafeDefaults {
			done(offsets, new(groups.Subscriptions), a.Refused())
			return
		}
		b.Coordinate(&groups.FetchSubscriptions{Group: group, Preview: true}, func(a groups.Answer) {
			done(offsets, &groups.Subscriptions{All: a.(*groups.Subscriptions).All}, a.Refused())
		})
	})
}

func findLogStart(b Broker, p id.Partition, done func(id.Offset, error)) {
	b.ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetEarliest}, func(a partitions.OffsetAnswer) {
		if a.Err != nil {
			a.Err = fmt.Errorf("cannot find the log start of partition %d (%v): %w", p.Number, a.Err, partitions.ErrNotReady)
		}
		done(a.Offset, a.Err)
	})
}
