package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"strconv"
	"sync"
	"time"

	"troupe/gateway/client"
)

// account is an event-sourced bank account. Its transactions are the records of one partition, and
// its snapshots are stored in a separate topic.
type account struct {
	client *client.Client
	topic  string
	state
}

// state is the balance after all transactions before offset End. It never becomes invalid, so any
// client can save it as a snapshot at any time.
type state struct {
	Balance int           `json:"balance"`
	End     client.Offset `json:"end"`
}

func (a *account) snapshots() string { return a.topic + ".snapshots" }

// save writes a snapshot.
func (a *account) save(ctx context.Context) error {
	value, err := json.Marshal(a.state)
	if err != nil {
		return err
	}
	return a.client.ProduceSync(ctx, &client.Record{Topic: a.snapshots(), Value: value})
}

// restore loads the latest snapshot, if there is one.
func (a *account) restore(ctx context.Context) error {
	return a.read(ctx, a.snapshots(), -1, func(r *client.Record) error { return json.Unmarshal(r.Value, &a.state) })
}

// update applies the transactions that the balance does not include yet.
func (a *account) update(ctx context.Context) error {
	return a.read(ctx, a.topic, a.End, func(r *client.Record) error {
		amount, err := strconv.Atoi(string(r.Value))
		a.Balance += amount
		a.End = r.Offset + 1
		return err
	})
}

// read calls each for every record from offset next to the current end of the topic. If next is -1,
// it reads only the last record.
func (a *account) read(ctx context.Context, topic string, next client.Offset, each func(*client.Record) error) error {
	listed, err := a.client.ListOffsets(ctx, topic, client.FromEnd(), 0)
	if err != nil {
		return err
	}
	end := listed[0].Offset
	if next < 0 {
		next = max(0, end-1)
	}
	if next >= end {
		return nil
	}
	if err := a.client.Consume(ctx, topic, client.FromOffset(next), 0); err != nil {
		return err
	}
	defer a.client.Forget(topic, 0)
	for r, err := range a.client.Records(ctx) {
		if err != nil {
			return err
		}
		if err := each(r); err != nil || r.Offset >= end-1 {
			return err
		}
	}
	return nil
}

var errOverdrawn = errors.New("insufficient funds")

// withdraw withdraws amount if the balance covers it. The write succeeds only if no other client
// has written since the balance was read. On a conflict, withdraw updates the balance and retries.
func (a *account) withdraw(ctx context.Context, amount int) error {
	for {
		if err := a.update(ctx); err != nil {
			return err
		}
		if a.Balance < amount {
			return errOverdrawn
		}
		err := a.client.ProduceExpect(ctx, a.topic, 0, a.End, &client.Record{Value: strconv.AppendInt(nil, int64(-amount), 10)})
		if !errors.Is(err, client.CodeOffsetMismatch) {
			return err
		}
	}
}

// This example uses ProduceExpect for optimistic concurrency control. Each write specifies the
// expected end offset, so concurrent withdrawals cannot overdraw the account.
func Example_accounts() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	open := func() *account {
		c, err := client.New(client.WithBroker(broker()))
		if err != nil {
			log.Fatal(err)
		}
		return &account{client: c, topic: "account-7"}
	}
	bank := open()
	defer bank.client.Close()
	for _, topic := range []string{bank.topic, bank.snapshots()} {
		if _, err := bank.client.CreateTopic(ctx, topic, 1, nil); err != nil {
			log.Fatal(err)
		}
	}
	if err := bank.client.ProduceExpect(ctx, bank.topic, 0, 0, &client.Record{Value: []byte("100")}); err != nil {
		log.Fatal(err)
	}

	var all sync.WaitGroup
	for range 5 { // five concurrent withdrawals of 30
		all.Go(func() {
			card := open()
			defer card.client.Close()
			if err := card.withdraw(ctx, 30); err != nil && !errors.Is(err, errOverdrawn) {
				log.Fatal(err)
			}
		})
	}
	all.Wait()
	if err := errors.Join(bank.update(ctx), bank.save(ctx)); err != nil {
		log.Fatal(err)
	}
	fmt.Println(bank.End-1, "withdrawals, balance", bank.Balance)

	late := open() // starts from the snapshot instead of replaying all transactions
	defer late.client.Close()
	if err := late.restore(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println("snapshot of", late.End, "transactions, balance", late.Balance)
	if err := late.withdraw(ctx, 10); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 3 withdrawals, balance 10
	// snapshot of 4 transactions, balance 10
}
