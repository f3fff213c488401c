package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"troupe/gateway/client"
)

// total holds the consumer's result and its offsets. Storing both atomically, in one file or one
// database transaction, ensures that no record is missed or counted twice after a crash.
type total struct {
	visits int
	next   map[int32]client.Offset // by partition
}

// count consumes the given number of records, starting at the offsets stored in t.
func (t *total) count(ctx context.Context, c *client.Client, topic string, records int) error {
	for partition, next := range t.next {
		if err := c.Consume(ctx, topic, client.FromOffset(next), partition); err != nil {
			return err
		}
	}
	for r, err := range c.Records(ctx) {
		if err != nil {
			return err // OFFSET_OUT_OF_RANGE: the next records have been deleted
		}
		t.visits++
		t.next[r.Partition] = r.Offset + 1
		records--
		if records == 0 {
			break
		}
	}
	return nil
}

// This example resumes consuming without a consumer group, by storing the next offset of each
// partition together with the result.
func Example_resume() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := client.New(client.WithBroker(broker()))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.CreateTopic(ctx, "visits", 2, nil); err != nil {
		log.Fatal(err)
	}
	for i := range 10 {
		r := &client.Record{Topic: "visits", Value: fmt.Append(nil, "visit ", i)}
		if err := c.ProduceSync(ctx, r.ToPartition(int32(i%2))); err != nil {
			log.Fatal(err)
		}
	}

	t := total{next: map[int32]client.Offset{0: 0, 1: 0}}
	for _, records := range []int{3, 7} { // simulate two runs of the program
		if err := t.count(ctx, c, "visits", records); err != nil {
			log.Fatal(err)
		}
		fmt.Println("visits so far:", t.visits)
	}
	fmt.Println("next offsets:", t.next)
	// Output:
	// visits so far: 3
	// visits so far: 10
	// next offsets: map[0:5 1:5]
}
