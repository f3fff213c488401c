package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// topicScan reads a topic once, from a position until a bound.
type topicScan struct {
	each    func(*client.Record)
	selects func(*client.Record) bool // if set, other records are neither delivered nor counted
	onIdle  func() error              // called after each poll's records have been delivered
	onGap   func(cli.Gap) error       // an error stops the scan before the gap
	// awaitTransactions, if set, is called once with the partitions in which an open transaction hides
	// records before the bound. It returns those in which one still does.
	awaitTransactions func(partitions []int32) ([]client.BlockedPartition, error)
	maxRecords        int64               // 0 for no limit
	until             map[int32]id.Offset // by partition, exclusive; finished partitions are removed
	// awaited has the partitions whose bound was above the last stable offset, each with the offset
	// that has been reached. Markers and aborted records can pass the bound without waking Poll.
	awaited map[int32]id.Offset
	topic   string
	// blocked has the partitions in which an open transaction keeps the scan from the log end.
	blocked []client.BlockedPartition
	// endless is set if the scan has no bound.
	endless bool
	records int64 // delivered so far
	damaged error // of abandoned partitions; the records before the damage were read
}

// NewTopicScan returns a scan that passes every record to each, which may keep it.
func NewTopicScan(each func(*client.Record)) *topicScan {
	return &topicScan{
		each: each, onIdle: func() error { return nil }, onGap: cli.Gap.Stop, until: map[int32]id.Offset{},
		awaited: map[int32]id.Offset{},
	}
}

// Begin resolves each partition's start and stop offsets, and starts consuming those with records
// in between. If chosen is nil, it reads all partitions.
func (scan *topicScan) Begin(ctx context.Context, broker *client.Client, topic string, from position.Position, until Bound, chosen []int32) error {
	scan.endless = until.never
	if scan.endless && chosen == nil && from.Kind != position.Offset {
		return broker.Consume(ctx, topic, from.Client()) // includes partitions that are added later
	}
	partitions, stops, err := scan.resolve(ctx, broker, topic, from, until, chosen)
	if err != nil {
		return err
	}
	if chosen == nil && from.Kind == position.Offset {
		if err := checkOffsetReached(topic, from.Offset, partitions); err != nil {
			return err
		}
	}
	scan.topic = topic
	if scan.endless && chosen == nil { // for the partitions that are added later; the others move below
		if err := broker.Consume(ctx, topic, client.FromStart()); err != nil {
			return err
		}
	}
	// Partitions that start at the same offset are consumed together, so that they share fetches.
	together := map[id.Offset][]int32{}
	for _, l := range partitions {
		first, last := l.Offset, max(until.Offset, stops[l.Partition])
		if until.stopsAtEnd(l, stops[l.Partition]) {
			last = l.HighWatermark
		}
		if from.Kind == position.Offset {
			first = from.Offset
		}
		switch {
		case from.Kind != position.Offset:
		case first > l.LogEnd && chosen == nil: // partitions differ in length
			first = l.HighWatermark
		case first > l.LogEnd:
			return fmt.Errorf("--from %d is out of range: partition %d of topic %s has start offset %d and end "+
				"offset %d; use --from start to read from the first record",
				first, l.Partition, topic, l.LogStart, l.LogEnd)
		case first < l.LogStart && (scan.endless || first < last):
			deleted := client.Gap{First: first, Next: l.LogStart}
			if err := scan.onGap(cli.Gap{Topic: topic, Partition: l.Partition, Gap: deleted, Deleted: true}); err != nil {
				return err
			}
			first = l.LogStart
		}
		if !scan.endless && !scan.bound(l, first, last) {
			continue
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

// resolve returns each partition's offset for from, and for until if that is a time. It looks them up
// again after a wait for open transactions.
func (scan *topicScan) resolve(ctx context.Context, broker *client.Client, topic string, from position.Position, until Bound,
	chosen []int32) (partitions []protocol.ListedOffset, stops map[int32]id.Offset, err error) {
	for waited := scan.awaitTransactions == nil; ; waited = true {
		if partitions, err = broker.StartOffsets(ctx, topic, from.Client(), chosen...); err != nil {
			return nil, nil, err
		}
		if stops, err = until.resolveTime(ctx, broker, topic, chosen); err != nil {
			return nil, nil, err
		}
		var hidden []int32
		for _, l := range partitions {
			if until.hides(l, stops[l.Partition]) {
				hidden = append(hidden, l.Partition)
			}
		}
		if waited || len(hidden) == 0 {
			return partitions, stops, nil
		}
		if scan.blocked, err = scan.awaitTransactions(hidden); err != nil {
			return nil, nil, err
		}
	}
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
	scan.until[l.Partition] = until
	if !decided {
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

// checkOffsetReached returns an error unless at least one partition has reached an offset.
// Otherwise the offset is probably a mistake.
func checkOffsetReached(topic string, offset id.Offset, partitions []protocol.ListedOffset) error {
	var maxEnd id.Offset
	for _, l := range partitions {
		maxEnd = max(maxEnd, l.LogEnd)
	}
	if offset > maxEnd {
		return fmt.Errorf("--from %d is out of range: the highest end offset in topic %s is %d; "+
			"use --from end to wait for new records, or give a time such as 2015-05-17T10:05:03Z",
			offset, topic, maxEnd)
	}
	return nil
}

// Run reads until the bound is reached. An interrupt is the normal end of an endless scan, and not
// an error. A quarantined partition is read as far as it is intact; the others continue, and its
// error is returned at the end.
func (scan *topicScan) Run(ctx context.Context, broker *client.Client) error {
	for scan.endless || len(scan.until) > 0 {
		fetches := scan.poll(ctx, broker)
		for i := range fetches.Partitions {
			f := &fetches.Partitions[i]
			if done := scan.deliver(f); done {
				return nil
			}
			if gap, ok := cli.GapIn(f); ok {
				f.Err = scan.pass(ctx, broker, gap)
			}
			if scan.endless || !errors.Is(f.Err, protocol.CodeDamaged) {
				continue
			}
			if _, wanted := scan.until[f.Partition]; wanted && len(f.Records) == 0 {
				scan.damaged = errors.Join(scan.damaged, f.Err)
				delete(scan.until, f.Partition)
			}
			f.Err = nil // more of it may be intact
		}
		if err := scan.onIdle(); err != nil {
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

// pass continues after a gap, unless the gap lies before the bound and onGap objects.
func (scan *topicScan) pass(ctx context.Context, broker *client.Client, gap cli.Gap) error {
	if _, wanted := scan.until[gap.Partition]; !wanted && !scan.endless {
		return nil
	}
	if err := scan.onGap(gap); err != nil {
		return err
	}
	scan.reach(gap.Partition, gap.Next)
	if !gap.Deleted {
		return nil
	}
	return broker.Consume(ctx, gap.Topic, client.FromOffset(gap.Next), gap.Partition)
}

// deliver passes on the records of one partition, and reports whether the record limit was reached.
func (scan *topicScan) deliver(f *client.Fetched) (done bool) {
	until, bounded := scan.until[f.Partition]
	for i := range f.Records {
		r := &f.Records[i]
		if !scan.endless && (!bounded || r.Offset >= until) {
			break
		}
		if scan.selects != nil && !scan.selects(r) {
			continue
		}
		scan.each(r)
		scan.records++
		if scan.records == scan.maxRecords {
			return true
		}
	}
	scan.reach(f.Partition, f.Next)
	return false
}

// reach records that a partition has been read up to an offset, including markers and aborted records.
func (scan *topicScan) reach(partition int32, next id.Offset) {
	if _, awaited := scan.awaited[partition]; awaited {
		scan.awaited[partition] = next
	}
	if until, bounded := scan.until[partition]; bounded && next >= until {
		delete(scan.until, partition)
		delete(scan.awaited, partition)
	}
}
