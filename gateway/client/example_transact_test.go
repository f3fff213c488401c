package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// This example books transfers in two topics. A transfer appears in both or in neither.
func ExampleClient_Transact() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	b, err := troupetest.Open(troupetest.WithTopic("debits", 1), troupetest.WithTopic("credits", 1))
	if err != nil {
		log.Fatal(err)
	}
	defer b.Close()
	c, err := client.New(client.WithBroker(b.Addr()))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	errClosedAccount := errors.New("the account is closed")
	transfer := func(from, to, amount string) error {
		return c.Transact(ctx, func(tx *client.Tx) error {
			debit := &client.Record{Topic: "debits", Key: []byte(from), Value: []byte(amount)}
			if err := tx.Produce(ctx, debit); err != nil {
				return err
			}
			if to == "cy" {
				return errClosedAccount // the debit is aborted
			}
			return tx.Produce(ctx, &client.Record{Topic: "credits", Key: []byte(to), Value: []byte(amount)})
		})
	}
	fmt.Println(transfer("ann", "cy", "99"))
	fmt.Println(transfer("ann", "ben", "30"))

	for _, topic := range []string{"debits", "credits"} {
		if err := c.Consume(ctx, topic, client.FromStart()); err != nil {
			log.Fatal(err)
		}
		for r := range c.Poll(ctx).Records() {
			fmt.Printf("%s: %s %s\n", r.Topic, r.Key, r.Value)
		}
	}
	// Output:
	// transaction aborted: the account is closed
	// <nil>
	// debits: ann 30
	// credits: ben 30
}

// This example copies a topic exactly once. The first attempt fails after it has produced its
// records, and the group delivers the same records again.
func ExampleGroup_Transact() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	b, err := troupetest.Open(troupetest.WithTopic("words", 1), troupetest.WithTopic("shouts", 1))
	if err != nil {
		log.Fatal(err)
	}
	defer b.Close()
	c, err := client.New(client.WithBroker(b.Addr()))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	err = c.ProduceSync(ctx, &client.Record{Topic: "words", Value: []byte("exactly")},
		&client.Record{Topic: "words", Value: []byte("once")})
	if err != nil {
		log.Fatal(err)
	}

	group, err := c.Group(ctx, "shouter", []string{"words"})
	if err != nil {
		log.Fatal(err)
	}
	defer group.Close()
	errFlaky := errors.New("a service is down")
	for attempt, copied := 1, 0; copied < 2; attempt++ { // a real program loops until ctx is done
		var n int
		err := group.Transact(ctx, func(tx *client.Tx, fetches client.Fetches) error {
			n = fetches.Len()
			for r := range fetches.Records() {
				if err := tx.Produce(ctx, &client.Record{Topic: "shouts", Value: bytes.ToUpper(r.Value)}); err != nil {
					return err
				}
			}
			if attempt == 1 {
				return errors.Join(errFlaky, tx.Flush(ctx))
			}
			return fetches.Err()
		})
		switch {
		case err == nil:
			copied += n
		case errors.Is(err, errFlaky), client.Retriable(err):
			fmt.Println(err)
		default:
			log.Fatal(err)
		}
	}

	if err := c.Consume(ctx, "shouts", client.FromStart()); err != nil {
		log.Fatal(err)
	}
	for r, err := range c.Records(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s\n", r.Value)
		if string(r.Value) == "ONCE" {
			break
		}
	}
	// Output:
	// transaction aborted: a service is down
	// EXACTLY
	// ONCE
}
