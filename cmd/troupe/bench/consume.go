package bench

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/client"
)

// Consume reads a topic from its start to its current end several times, and reports the throughput
// of each pass. The clock starts once the partitions are known, so connecting is not measured.
//
// A missing or empty topic is first filled with the load's records, which may then still be in the
// broker's memory. After a broker restart, the first pass reads from the files. They may be in the
// page cache, which only an administrator can drop.
func Consume(ctx context.Context, l Load, onResult func(*Result)) error {
	if err := l.Check(); err != nil {
		return err
	}
	s, err := setUp(ctx, &l)
	if err != nil {
		return err
	}
	note := "first pass, existing topic"
	if s.records == 0 {
		note = "first pass, newly written records"
		err = s.fill(ctx)
	}
	for pass := 1; pass <= l.Passes && err == nil; pass++ {
		var r *Result
		if r, err = s.consume(ctx); err == nil {
			r.Note = note
			onResult(r)
			note = fmt.Sprintf("pass %d", pass+1)
		}
	}
	if tearDownErr := s.tearDown(ctx); err == nil {
		err = tearDownErr
	}
	return err
}

// fill produces the records to be read, as fast as possible.
func (s *fixture) fill(ctx context.Context) error {
	generators := s.generators(time.Time{})
	o, err := runAll(ctx, generators, func(i int) Schedule {
		part := s.load.share(i)
		part.Rate = 0
		return part.measured()
	})
	if err == nil && o.failed > 0 {
		err = fmt.Errorf("%d of %d records could not be produced: %w", o.failed, o.sent, o.first)
	}
	s.records = o.latency.TotalCount()
	return err
}

// reading is what one client has consumed.
type reading struct {
	records, bytes int64
	last           time.Time
}

// consume reads the topic once. The partitions are divided among the clients.
func (s *fixture) consume(ctx context.Context) (*Result, error) {
	readers := min(len(s.clients), int(s.load.Partitions))
	counts, failed := make([]reading, readers), make([]error, readers)
	bounds, err := s.clients[0].ListOffsets(ctx, s.topic, client.FromEnd())
	if err != nil {
		return nil, err
	}
	began := time.Now()
	done := make(chan struct{})
	for i := range readers {
		go func() {
			defer func() { done <- struct{}{} }()
			ends := map[int32]client.Offset{}
			var numbers []int32
			for p := int32(i); p < s.load.Partitions; p += int32(readers) {
				if bounds[p].HighWatermark > bounds[p].LogStart {
					ends[p], numbers = bounds[p].HighWatermark, append(numbers, p)
				}
			}
			counts[i], failed[i] = s.read(ctx, s.clients[i], numbers, ends)
		}()
	}
	for range readers {
		<-done
	}
	r := &Result{Kind: consume, Topic: s.topic, Partitions: s.load.Partitions}
	var all reading
	for i, c := range counts {
		if failed[i] != nil {
			return nil, failed[i]
		}
		all.records, all.bytes = all.records+c.records, all.bytes+c.bytes
		if c.last.After(all.last) {
			all.last = c.last
		}
	}
	r.measure(all.records, all.bytes, all.last.Sub(began).Seconds())
	return r, nil
}

// read polls until each partition has reached its end offset. A compacted partition has fewer
// records than offsets.
func (s *fixture) read(ctx context.Context, c *client.Client, numbers []int32,
	ends map[int32]client.Offset) (reading, error) {
	got := reading{last: time.Now()}
	if len(numbers) == 0 {
		return got, nil
	}
	defer c.Forget(s.topic)
	if err := c.Consume(ctx, s.topic, client.FromStart(), numbers...); err != nil {
		return got, err
	}
	for len(ends) > 0 {
		fetches := c.Poll(ctx)
		if err := fetches.Err(); err != nil {
			return got, fmt.Errorf("cannot consume %s: %w", s.topic, err)
		}
		for i := range fetches.Partitions {
			p := &fetches.Partitions[i]
			for k := range p.Records {
				got.bytes += int64(len(p.Records[k].Key) + len(p.Records[k].Value))
			}
			got.records += int64(len(p.Records))
			if n := len(p.Records); n > 0 && p.Records[n-1].Offset+1 >= ends[p.Partition] {
				delete(ends, p.Partition)
			}
		}
	}
	got.last = time.Now()
	return got, nil
}
