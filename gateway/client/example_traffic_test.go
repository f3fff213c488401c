package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/gateway/client"
)

// minute is the state of one input partition: the count of each status code in the current minute,
// and the next offset to consume. Both are written in one record, so they are always consistent.
type minute struct {
	Minute string         `json:"minute"`
	Counts map[string]int `json:"counts"`
	Next   client.Offset  `json:"next"`
	end    client.Offset  // end offset of the output partition
}

// counter counts the status codes in a web server log per minute. It writes the counts for
// partition n of "requests" to partition n of "traffic". Each write specifies the expected end
// offset, which fences a counter whose partition has been taken over by another. The counts
// therefore stay exact after crashes.
type counter struct {
	client     *client.Client
	mu         sync.Mutex
	partitions map[int32]*minute
}

// resume restores a partition's state from its latest output record and returns the next input
// offset.
func (c *counter) resume(ctx context.Context, _ string, partition int32) (client.Offset, error) {
	listed, err := c.client.ListOffsets(ctx, "traffic", client.FromEnd(), partition)
	if err != nil {
		return 0, err
	}
	m := &minute{Counts: map[string]int{}, end: listed[0].Offset}
	if m.end > 0 {
		if err := c.client.Consume(ctx, "traffic", client.FromOffset(m.end-1), partition); err != nil {
			return 0, err
		}
		defer c.client.Forget("traffic", partition)
		for r, err := range c.client.Records(ctx) {
			if err != nil {
				return 0, err
			}
			if err := json.Unmarshal(r.Value, m); err != nil {
				return 0, err
			}
			break
		}
		m.Minute, m.Counts = "", map[string]int{} // that minute has already been written
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.partitions[partition] = m
	return m.Next, nil
}

// take counts one log line. If the line starts a new minute, take first writes the counts of the
// previous minute.
func (c *counter) take(ctx context.Context, r *client.Record) error {
	c.mu.Lock()
	m := c.partitions[r.Partition]
	c.mu.Unlock()
	at, status := fields(r.Value)
	if at != m.Minute && m.Minute != "" {
		value, err := json.Marshal(m)
		if err != nil {
			return err
		}
		if err := c.client.ProduceExpect(ctx, "traffic", r.Partition, m.end, &client.Record{Value: value}); err != nil {
			return err
		}
		m.end++
		m.Counts = map[string]int{}
	}
	m.Minute = at
	m.Counts[status]++
	m.Next = r.Offset + 1
	return nil
}

// fields extracts the minute and the status code from a line such as
//
//	1.2.3.4 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 203
func fields(line []byte) (minute, status string) {
	_, rest, _ := bytes.Cut(line, []byte("["))
	stamp, rest, _ := bytes.Cut(rest, []byte("] "))
	_, rest, _ = bytes.Cut(rest[1:], []byte(`" `))
	code, _, _ := bytes.Cut(rest, []byte(" "))
	return string(stamp[:min(len(stamp), len("17/May/2015:10:05"))]), string(code)
}

// run joins the group and counts records up to offset last. The group's committed offsets are only
// used for monitoring lag; resume determines where to start.
func (c *counter) run(ctx context.Context, last client.Offset, options ...client.GroupOption) (err error) {
	member, err := c.client.Group(ctx, "traffic", []string{"requests"}, append(options, client.GroupResume(c.resume))...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, member.Close()) }()
	for r, err := range member.Records(ctx) {
		if err != nil {
			return err
		}
		if err := c.take(ctx, r); err != nil {
			return err // CodeOffsetMismatch: another member has taken over the partition
		}
		if r.Offset == last {
			break
		}
	}
	return nil
}

// This example shows exactly-once stream processing: a consumer group counts a web server's
// responses per minute.
func Example_traffic() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := client.New(client.WithBroker(broker()))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	for _, topic := range []string{"requests", "traffic"} {
		if _, err := c.CreateTopic(ctx, topic, 1, nil); err != nil {
			log.Fatal(err)
		}
	}
	for _, line := range []string{
		`1.2.3.4 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 203`,
		`1.2.3.4 - - [17/May/2015:10:05:43 +0000] "GET /cart HTTP/1.1" 404 12`,
		`5.6.7.8 - - [17/May/2015:10:06:10 +0000] "GET / HTTP/1.1" 200 203`,
		`5.6.7.8 - - [17/May/2015:10:07:00 +0000] "GET / HTTP/1.1" 200 203`,
	} {
		if err := c.ProduceSync(ctx, &client.Record{Topic: "requests", Value: []byte(line)}); err != nil {
			log.Fatal(err)
		}
	}
	// The first run stops in the middle of a minute, and the second run recounts that minute.
	for _, last := range []client.Offset{2, 3} {
		count := &counter{client: c, partitions: map[int32]*minute{}}
		if err := count.run(ctx, last); err != nil {
			log.Fatal(err)
		}
	}

	if err := c.Consume(ctx, "traffic", client.FromStart()); err != nil {
		log.Fatal(err)
	}
	for r, err := range c.Records(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		var m minute
		if err := json.Unmarshal(r.Value, &m); err != nil {
			log.Fatal(err)
		}
		for _, status := range slices.Sorted(maps.Keys(m.Counts)) {
			fmt.Println(m.Minute, status, m.Counts[status])
		}
		if m.Minute == "17/May/2015:10:06" {
			break
		}
	}
	// Output:
	// 17/May/2015:10:05 200 1
	// 17/May/2015:10:05 404 1
	// 17/May/2015:10:06 200 1
}
