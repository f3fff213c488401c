package exchange

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// StartUncommitted completes the response to a consumer's FetchOffsets. A partition without a commit gets
// its log start as the offset, if all its records were appended since the group subscribed to the topic.
// That is the right start whether the consumer would fall back to the earliest or to the latest offset.
// Such an offset has no time. Tools that are no members get no such offsets: see groups.FetchSubscriptions.
//
// If a partition cannot be asked, the response becomes a retriable error, because the consumer would
// otherwise skip its records.
func StartUncommitted(b Broker, q *groups.FetchOffsets, client string, a *groups.Fetched, done func(*groups.Fetched)) {
	addStarts(b, q, &groups.FetchSubscriptions{Group: q.Group, Client: client}, a, done)
}

// PreviewUncommitted is StartUncommitted for a tool that saves a group's position: it adds the offsets that the
// next member would get. A request for all offsets covers every partition of the topics to which the
// group subscribes, with -1 where the consumer decides.
// Partitions that cannot be asked are listed as Unstable.
func PreviewUncommitted(b Broker, q *groups.FetchOffsets, a *groups.Fetched, done func(*groups.Fetched)) {
	addStarts(b, q, &groups.FetchSubscriptions{Group: q.Group, Preview: true}, a, done)
}

func addStarts(b Broker, q *groups.FetchOffsets, ask *groups.FetchSubscriptions, a *groups.Fetched, done func(*groups.Fetched)) {
	missing, all := uncommitted(q.Partitions, a), q.All && ask.Preview
	if a.Err != nil || len(missing) == 0 && !all || b.Catalog().Level < catalog.SafeDefaults {
		done(a)
		return
	}
	for _, p := range missing {
		ask.Topics = append(ask.Topics, p.Topic)
	}
	ask.Topics = slices.Compact(ask.Topics)
	b.Coordinate(ask, func(answer groups.Answer) {
		if err := answer.Refused(); err != nil {
			done(q.Refuse(nothingDone(err)).(*groups.Fetched))
			return
		}
		subscriptions := answer.(*groups.Subscriptions)
		if all {
			missing = uncommitted(subscribedPartitions(b.Catalog(), subscriptions), a)
		}
		starts, errs := make([]id.Offset, len(missing)), make([]error, len(missing))
		each(len(missing), partitionWindow, func(i int, next func()) {
			findUnreadStart(b, missing[i], subscriptions, func(start id.Offset, err error) {
				starts[i], errs[i] = start, err
				next()
			})
		}, func() {
			if !ask.Preview {
				markUnread(b, ask, missing, starts, subscriptions)
			}
			resp := &groups.Fetched{Offsets: slices.Clip(a.Offsets), Unstable: slices.Clip(a.Unstable)}
			for i, start := range starts {
				if start >= 0 || all && errs[i] == nil {
					resp.Offsets = append(resp.Offsets, groups.Commit{Partition: missing[i], Offset: start, LeaderEpoch: -1, At: noTimestamp})
				} else if errs[i] != nil && ask.Preview {
					resp.Unstable = append(resp.Unstable, missing[i])
				}
			}
			if err := cmp.Or(errs...); err != nil && !ask.Preview {
				resp = q.Refuse(err).(*groups.Fetched)
			}
			done(resp)
		})
	})
}

func subscribedPartitions(state *catalog.State, s *groups.Subscriptions) (all []id.Partition) {
	for _, subscription := range s.All {
		if t := state.StoredTopic(subscription.Topic); t != nil {
			for number := range int32(len(t.Partitions)) {
				all = append(all, id.Partition{Topic: t.ID, Number: number})
			}
		}
	}
	return all
}

// uncommitted returns those of some partitions that have neither a committed nor a pending offset, in order.
func uncommitted(some []id.Partition, a *groups.Fetched) []id.Partition {
	if len(some) == 0 {
		return nil
	}
	known := make(map[id.Partition]bool, len(a.Offsets)+len(a.Unstable))
	for i := range a.Offsets {
		known[a.Offsets[i].Partition] = true
	}
	for _, p := range a.Unstable {
		known[p] = true
	}
	missing := slices.DeleteFunc(slices.Clone(some), func(p id.Partition) bool { return known[p] })
	slices.SortFunc(missing, id.Partition.Compare)
	return slices.Compact(missing)
}

// findUnreadStart finds a partition's log start. It completes with -1 if there is no subscription to the
// topic, or if the partition has older records.
func findUnreadStart(b Broker, p id.Partition, s *groups.Subscriptions, done func(id.Offset, error)) {
	i, found := groups.FindSubscription(s.All, p.Topic)
	if !found {
		done(-1, nil)
		return
	}
	subscription := &s.All[i]
	find := partitions.ListOffsets{At: partitions.OffsetAppended, Time: max(subscription.Since, s.Joined)}
	switch i, deleted := subscription.FindDeletion(p.Number); {
	case isUnread(subscription, p) && s.Joined <= subscription.Since:
		find.At = partitions.OffsetEarliest
	case deleted:
		find.Time = max(subscription.Deletions[i].At, s.Joined)
	}
	if b.Catalog().Deleted.At(p.Topic) != nil { // it cannot be asked, and this offset skips nothing
		done(0, nil)
		return
	}
	conclude := func(a partitions.OffsetAnswer, first id.Offset) {
		switch {
		case a.Err != nil:
			done(-1, fmt.Errorf("cannot find where to start in partition %d, which has no committed offset (%v): %w",
				p.Number, a.Err, partitions.ErrNotReady))
		case a.Offset > first:
			done(-1, nil)
		default:
			done(a.LogStart, nil)
		}
	}
	b.ListOffsets(p, find, func(a partitions.OffsetAnswer) {
		if t := b.Catalog().Topics.At(p.Topic); a.Err != nil || a.Offset <= a.LogStart || t == nil || !t.Compacted() {
			conclude(a, a.LogStart)
			return
		}
		// The oldest record that compaction has left can lie above the log start.
		b.ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetAppended}, func(oldest partitions.OffsetAnswer) {
			a.Err = oldest.Err
			conclude(a, oldest.Offset)
		})
	})
}
