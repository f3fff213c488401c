package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/position"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// topicScan reads a topic once, from a position until a bound.
type topicScan struct {
	each  func(*client.Record)
	rest  func() error // called when nothing more is there to read at once
	tell  func(f *client.Fetched, lost client.Gap)
	most  int64               // records; 0: no bound
	until map[int32]id.Offset // by partition, exclusive; those that are through are taken out
	// awaited has the partitions whose bound was above the last stable offset, each with the offset
	// that has been reached. Markers and aborted records can pass the bound without waking Poll.
	awaited map[int32]id.Offset
	topic   string
	// blocked has the partitions in which an open transaction keeps the scan from the log end.
	blocked []client.BlockedPartition
	// endless passes have no partition that stops of itself.
	endless bool
	records int64 // read so far
	damaged error // of partitions that were given up: what came before the damage was read
}

// newTopicScan returns a scan that hands every record to each, which may keep it.
func newTopicScan(each func(*client.Record)) *topicScan {
	return &topicScan{
		each: each, rest: func() error { return nil }, tell: func(*client.Fetched, client.Gap) {}, until: map[int32]id.Offset{},
		awaited: map[int32]id.Offset{},
	}
}

// begin finds out where each partition begins and stops, and starts to read those that have something in between. No
// partitions chosen: all of them.
func (scan *topicScan) begin(ctx context.Context, broker *client.Client, topic string, from position.Position, until bound, chosen []int32) error {
	if scan.endless = until.never; scan.endless && chosen == nil && from.Kind != position.Offset {
		return broker.Consume(ctx, topic, from.Client()) // and whatever partitions the topic gets meanwhile
	}
	partitions, err := broker.ListOffsets(ctx, topic, from.Client(), chosen...)
	if err != nil {
		return err
	}
	if chosen == nil && from.Kind == position.Offset {
		if err := reached(topic, from.Offset, partitions); err != nil {
			return err
		}
	}
	scan.topic = topic
	// Partitions that begin at one offset are read together: they share their fetches.
	together := map[id.Offset][]int32{}
	for _, l := range partitions {
		first := l.Offset
		if from.Kind == position.Offset {
			// Partitions have different lengths: read together, each gives what it has of the range.
			first = from.Offset
			if chosen == nil {
				if first = max(first, l.LogStart); first > l.LogEnd {
					first = l.HighWatermark
				}
			} else if first < l.LogStart || first > l.LogEnd {
				return fmt.Errorf("--from %d is out of range: partition %d of topic %s has start offset %d and end "+
					"offset %d; use --from start to read from the first record",
					first, l.Partition, topic, l.LogStart, l.LogEnd)
			}
		}
		if !scan.endless {
			last := until.offset
			if until.end {
				last = l.HighWatermark
				if max(l.StableOffset, last) < l.LogEnd {
					scan.blocked = append(scan.blocked,
						client.BlockedPartition{Partition: l.Partition, StableOffset: l.StableOffset})
				}
			}
			if !scan.bound(l, first, last) {
				continue
			}
		}
		together[first] = append(together[first], l.Partition)
	}
	for first, numbers := range together {
		if err := broker.Consume(ctx, topic, client.FromOffset(first), numbers...); err != nil {
			return err
		}
	}
	return nil
}

// bound sets where a partition stops, and reports whether there is anything to read from next on.
func (scan *topicScan) bound(l protocol.ListedOffset, next, until id.Offset) bool {
	delete(scan.until, l.Partition)
	delete(scan.awaited, l.Partition)
	decided := until <= max(l.StableOffset, l.HighWatermark)
	if decided {
		until = min(until, l.HighWatermark) // no readable record lies between the two
	}
	if next >= until {
		return false
	}
	if scan.until[l.Partition] = until; !decided {
		scan.awaited[l.Partition] = next
	}
	return true
}

// boundRecheck is how long a scan waits for records before it checks its awaited bounds again.
const boundRecheck = time.Second

// poll is Poll, except that it returns nothing after it has checked the awaited bounds.
func (scan *topicScan) poll(ctx context.Context, broker *client.Client) client.Fetches {
	if len(scan.awaited) == 0 {
		return broker.Poll(ctx)
	}
	wait, cancel := context.WithTimeout(ctx, boundRecheck)
	defer cancel()
	if fetches := broker.Poll(wait); len(fetches.Partitions) > 0 || wait.Err() == nil || ctx.Err() != nil {
		return fetches
	}
	// After an error, the next check or a record ends the wait.
	ends, _ := broker.ListOffsets(ctx, scan.topic, client.FromEnd(), slices.Sorted(maps.Keys(scan.awaited))...)
	for _, l := range ends {
		if until, reading := scan.until[l.Partition]; reading && l.Err == nil {
			scan.bound(l, scan.awaited[l.Partition], until)
		}
	}
	return client.Fetches{}
}

// reached demands that one partition at least has come to an offset: else nothing there is what was meant.
func reached(topic string, offset id.Offset, partitions []protocol.ListedOffset) error {
	var longest id.Offset
	for _, l := range partitions {
		longest = max(longest, l.LogEnd)
	}
	if offset > longest {
		return fmt.Errorf("--from %d is out of range: the highest end offset in topic %s is %d; "+
			"use --from end to wait for new records, or give a time such as 2015-05-17T10:05:03Z",
			offset, topic, longest)
	}
	return nil
}

// run reads until the bound is reached. An interrupt is how endless reading usually ends, and no error. A quarantined
// partition is read as far as it verifies; the others go on, and the error comes at the end.
func (scan *topicScan) run(ctx context.Context, broker *client.Client) error {
	for scan.endless || len(scan.until) > 0 {
		fetches := scan.poll(ctx, broker)
		for i := range fetches.Partitions {
			f := &fetches.Partitions[i]
			if done := scan.take(f); done {
				return nil
			}
			if scan.endless || !errors.Is(f.Err, protocol.CodeDamaged) {
				continue
			}
			if _, wanted := scan.until[f.Partition]; wanted && len(f.Records) == 0 {
				scan.damaged = errors.Join(scan.damaged, f.Err)
				delete(scan.until, f.Partition)
			}
			f.Err = nil // more of it may verify
		}
		if err := scan.rest(); err != nil {
			return err
		}
		if ctx.Err() != nil && scan.endless {
			return nil
		}
		if err := fetches.Err(); err != nil {
			return err
		}
	}
	return scan.damaged
}

// take hands out the records of one partition and tells whether these were enough.
func (scan *topicScan) take(f *client.Fetched) (done bool) {
	until, bounded := scan.until[f.Partition]
	end := f.Next // of what was read, including markers and aborted records
	for _, lost := range f.Gaps {
		scan.tell(f, lost)
		end = max(end, lost.Next)
	}
	for i := range f.Records {
		r := &f.Records[i]
		if !scan.endless && (!bounded || r.Offset >= until) {
			break
		}
		scan.each(r)
		scan.records++
		if scan.records == scan.most {
			return true
		}
	}
	if n := len(f.Records); n > 0 {
		end = max(end, f.Records[n-1].Offset+1)
	}
	if _, awaited := scan.awaited[f.Partition]; awaited {
		scan.awaited[f.Partition] = end
	}
	if bounded && end >= until {
		delete(scan.until, f.Partition)
		delete(scan.awaited, f.Partition)
	}
	return false
}
