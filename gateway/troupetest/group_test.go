package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// tally counts the deliveries of each record, over all members.
type tally struct {
	mu   sync.Mutex
	seen map[string]int
	done chan struct{} // closed when the expected number of distinct records has arrived
	want int
}

func newTally(want int) *tally {
	return &tally{seen: map[string]int{}, done: make(chan struct{}), want: want}
}

func (c *tally) count(r *client.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[string(r.Value)]++
	if c.seen[string(r.Value)] == 1 && len(c.seen) == c.want {
		close(c.done)
	}
}

// runMember consumes as a member of a group until ctx is done, and then leaves.
func runMember(t *testing.T, ctx context.Context, c *client.Client, count *tally, options ...client.GroupOption) {
	member, err := c.Group(t.Context(), "shop", []string{"orders"}, options...)
	if err != nil {
		t.Error(err)
		return
	}
	for r, err := range member.Records(ctx) {
		if err != nil {
			if !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
			break
		}
		count.count(r)
	}
	if err := member.Close(); err != nil {
		t.Error(err)
	}
}

// Members join and leave gracefully while records are produced. Each record is delivered once.
func TestGroupMembersTakeOver(t *testing.T) {
	t.Parallel()
	const partitions, records = 6, 600
	broker := troupetest.Start(t, troupetest.WithTopic("orders", partitions))
	c := broker.Client(t)
	count := newTally(records)
	var members sync.WaitGroup
	var leave []context.CancelFunc
	join := func(options ...client.GroupOption) {
		ctx, cancel := context.WithCancel(t.Context())
		leave = append(leave, cancel)
		member := broker.Client(t)
		members.Go(func() { runMember(t, ctx, member, count, options...) })
	}
	assigned := make(chan map[string][]int32, 64)
	onAssigned := client.GroupAssigned(func(p map[string][]int32) { assigned <- p })
	for i := range records {
		switch i {
		case 0:
			join(onAssigned)
		case records / 4, records / 2:
			join(onAssigned)
			<-assigned // a member has got new partitions
		case 3 * records / 4:
			leave[0]()
		}
		r := &client.Record{Topic: "orders", Value: fmt.Append(nil, i)}
		if err := c.ProduceSync(t.Context(), r.ToPartition(int32(i%partitions))); err != nil {
			t.Fatal(err)
		}
	}
	<-count.done
	for _, cancel := range leave {
		cancel()
	}
	members.Wait()
	for value, times := range count.seen {
		if times != 1 {
			t.Errorf("record %s came %d times", value, times)
		}
	}
	offsets, err := c.GroupOffsets(t.Context(), "shop", nil)
	if err != nil || len(offsets) != partitions {
		t.Fatalf("%+v, %v", offsets, err)
	}
	for _, o := range offsets {
		if o.Offset != records/partitions {
			t.Errorf("partition %d is committed up to %d", o.Partition, o.Offset)
		}
	}
}
