package experiment

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
)

// createTopic creates the measured topic. It may return before the partitions accept writes.
func (b *Broker) createTopic(ctx context.Context) error {
	broker, err := client.New(client.WithBroker(b.Gateway))
	if err != nil {
		return err
	}
	defer broker.Close()
	_, err = broker.CreateTopic(ctx, Topic, b.Partitions, nil)
	if errors.Is(err, client.ErrOutcomeUnknown) {
		return nil // the caller's wait for the partitions shows the outcome
	}
	return err
}

// awaitLeaders waits until the broker has the given total of partitions, each with a leader. It
// uses the broker's counts, because describing every partition would distort the measurement.
func (b *Broker) awaitLeaders(ctx context.Context, partitions int64) error {
	var has, leaderless int64
	var polls countdown
	err := b.cluster.Await(ctx, func(broker *client.Client) (bool, error) {
		c, err := broker.DescribeCluster(ctx)
		if err != nil {
			return false, err
		}
		has, leaderless = c.Partitions, c.Leaderless
		if has == partitions && leaderless == 0 {
			return true, nil
		}
		return false, task.Sleep(ctx, polls.next(time.Now(), partitions-has+leaderless))
	})
	if errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
		return fmt.Errorf("only %s of %s had a leader before the timeout (--patience)",
			humanize.Comma(max(has-leaderless, 0)), display.Plural(partitions, "partition"))
	}
	return err
}

// writeEach writes a record to every partition of the measured topic.
func (b *Broker) writeEach(ctx context.Context) error {
	broker, err := client.New(client.WithBroker(b.Gateway), client.WithLinger(0))
	if err != nil {
		return err
	}
	defer broker.Close()
	var mu sync.Mutex
	var failed error
	written := func(_ *client.Record, err error) {
		mu.Lock()
		defer mu.Unlock()
		if failed == nil {
			failed = err
		}
	}
	for number := range b.Partitions {
		if err := broker.Produce(ctx, (&client.Record{Topic: Topic, Value: []byte("many")}).ToPartition(number), written); err != nil {
			return err
		}
	}
	return errors.Join(broker.Flush(ctx), failed)
}
