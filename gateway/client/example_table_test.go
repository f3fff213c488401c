package client_test

import (
	"context"
	"fmt"
	"log"
	"maps"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// This example is an event-sourced ledger. The topic "payments" is the complete history. A
// projection folds it into balances and stores them in the compacted topic "balances", whose size
// follows the number of accounts. Any service can load the balances without replaying the history.
//
// Each balance records the offset of the last payment that it includes. The projection can
// therefore read a payment twice, as it may after a crash, without counting it twice.
func ExampleTable() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	b, err := troupetest.Open(troupetest.WithTopic("payments", 1), troupetest.WithCompactedTopic("balances", 2))
	if err != nil {
		log.Fatal(err)
	}
	defer b.Close()
	c, err := client.New(client.WithBroker(b.Addr()))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	payments := [][2]string{{"ann", "100"}, {"ben", "50"}, {"ann", "-30"}, {"cy", "20"}, {"ben", "5"}, {"cy", "-20"}}
	for _, p := range payments {
		if err := c.ProduceSync(ctx, &client.Record{Topic: "payments", Key: []byte(p[0]), Value: []byte(p[1])}); err != nil {
			log.Fatal(err)
		}
	}
	// The first run stops after four payments. The second starts over, and skips those four.
	for _, end := range []client.Offset{4, 6} {
		if err := project(ctx, c, end); err != nil {
			log.Fatal(err)
		}
	}
	// Account cy is closed: a nil value deletes a key.
	if err := c.ProduceSync(ctx, &client.Record{Topic: "balances", Key: []byte("cy")}); err != nil {
		log.Fatal(err)
	}
	if err := b.Compact(ctx, "balances"); err != nil { // a real broker compacts by itself
		log.Fatal(err)
	}

	balances, err := c.Table(ctx, "balances")
	if err != nil {
		log.Fatal(err)
	}
	defer balances.Close()
	all := maps.Collect(balances.All())
	for _, account := range slices.Sorted(maps.Keys(all)) {
		fmt.Printf("%s: %s\n", account, all[account])
	}
	// Output:
	// ann: 70 after payment 2
	// ben: 55 after payment 4
}

// project applies the payments below offset end to the balances.
func project(ctx context.Context, c *client.Client, end client.Offset) error {
	const format = "%d after payment %d"
	balances, err := c.Table(ctx, "balances")
	if err != nil {
		return err
	}
	defer balances.Close()
	if err := balances.Sync(ctx); err != nil { // an open transaction may hide the last run's writes
		return err
	}
	if err := c.Consume(ctx, "payments", client.FromStart()); err != nil {
		return err
	}
	defer c.Forget("payments")
	for payment, err := range c.Records(ctx) {
		if err != nil {
			return err
		}
		amount, err := strconv.Atoi(string(payment.Value))
		if err != nil {
			return err
		}
		balance, last := 0, client.NoOffset
		if value, ok := balances.Get(string(payment.Key)); ok {
			if _, err := fmt.Sscanf(string(value), format, &balance, &last); err != nil {
				return err
			}
		}
		if payment.Offset > last {
			value := fmt.Appendf(nil, format, balance+amount, payment.Offset)
			if err := c.ProduceSync(ctx, &client.Record{Topic: "balances", Key: payment.Key, Value: value}); err != nil {
				return err
			}
			if err := balances.Sync(ctx); err != nil { // the next Get must see this write
				return err
			}
		}
		if payment.Offset+1 == end {
			break
		}
	}
	return nil
}
