package orders

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Bill charges every order, until ctx is canceled or a commit fails. Charging twice is harmless.
func Bill(ctx context.Context, charge func(*kgo.Record), options ...kgo.Opt) error {
	client, err := kgo.NewClient(append(options, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(10*time.Second))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		orders := client.PollRecords(ctx, 10).Records()
		for _, order := range orders {
			charge(order)
		}
		if err := client.CommitRecords(ctx, orders...); err != nil {
			return err
		}
	}
	return nil
}
