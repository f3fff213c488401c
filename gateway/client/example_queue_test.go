package client_test

import (
	"context"
	"fmt"
	"log"
	"strings"
	"time"

	"troupe/gateway/client"
)

// This example sends mail from a work queue. One address is busy at first and is retried, and an
// invalid one ends in the dead-letter topic.
func ExampleQueue_Work() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := client.New(client.WithBroker(broker()))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.CreateTopic(ctx, "outbox", 1, nil); err != nil {
		log.Fatal(err)
	}
	settings := map[string]string{"errors.deadletterqueue.topic.name": "outbox.dead"}
	if _, err := c.CreateQueue(ctx, "mail", []string{"outbox"}, settings); err != nil {
		log.Fatal(err)
	}
	for _, address := range []string{"ann@example.org", "busy@example.org", "invalid"} {
		if err := c.ProduceSync(ctx, &client.Record{Topic: "outbox", Value: []byte(address)}); err != nil {
			log.Fatal(err)
		}
	}

	q, err := c.Queue(ctx, "mail", []string{"outbox"})
	if err != nil {
		log.Fatal(err)
	}
	send := func(_ context.Context, d *client.Delivery) error {
		switch address := string(d.Value); {
		case !strings.Contains(address, "@"):
			return client.Reject("not a mail address")
		case strings.HasPrefix(address, "busy") && d.Count == 1:
			return client.RetryAfter(10 * time.Millisecond)
		default:
			fmt.Println("sent to", address, "on delivery", d.Count)
			return nil
		}
	}
	// A service leaves out WorkUntilDrained, and works until its context is canceled.
	if err := q.Work(ctx, 8, send, client.WorkUntilDrained()); err != nil {
		log.Fatal(err)
	}

	if err := c.Consume(ctx, "outbox.dead", client.FromStart()); err != nil {
		log.Fatal(err)
	}
	for r := range c.Poll(ctx).Records() {
		fmt.Println("dead letter:", string(r.Value))
	}
	// Unordered output:
	// sent to ann@example.org on delivery 1
	// sent to busy@example.org on delivery 2
	// dead letter: invalid
}
