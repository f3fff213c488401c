package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"troupe/gateway/client"
)

// This example produces three records and consumes them with the same client. Produce is
// asynchronous and reports each record's result to a callback.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := client.New(client.WithBroker(broker())) // such as "127.0.0.1:9642"
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.CreateTopic(ctx, "orders", 1, nil); err != nil {
		log.Fatal(err)
	}

	for i := range 3 {
		r := &client.Record{Topic: "orders", Key: fmt.Append(nil, "customer ", i%2), Value: fmt.Append(nil, "order ", i)}
		err := c.Produce(ctx, r, func(r *client.Record, err error) {
			switch {
			case errors.Is(err, client.ErrOutcomeUnknown):
				log.Printf("%s may or may not have been written: %v", r.Value, err)
			case err != nil:
				log.Printf("%s was not written: %v", r.Value, err)
			}
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	if err := c.Flush(ctx); err != nil {
		log.Fatal(err)
	}

	if err := c.Consume(ctx, "orders", client.FromStart()); err != nil {
		log.Fatal(err)
	}
	for r, err := range c.Records(ctx) { // runs until break or until ctx is done
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%d/%d %s: %s\n", r.Partition, r.Offset, r.Key, r.Value)
		if r.Offset == 2 {
			break
		}
	}
	// Output:
	// 0/0 customer 0: order 0
	// 0/1 customer 1: order 1
	// 0/2 customer 0: order 2
}
