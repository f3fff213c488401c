package scheduled

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
	"troupe/gateway/client"
)

// troupe is the system Troupe. A queue has the name of its topic.
type troupe struct {
	clients
	plan     *plan
	cluster  *rig.Cluster
	producer *kgo.Client
}

func (t *troupe) start(ctx context.Context) (err error) {
	if err := t.cluster.StartTroupe(ctx, t.plan.troupe, 3, false); err != nil {
		return err
	}
	t.producer, err = kgo.NewClient(kgo.SeedBrokers(t.cluster.Seeds...), kgo.ProducerLinger(0),
		kgo.ProducerBatchMaxBytes(workload.BacklogBatchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()))
	return err
}

func (t *troupe) disconnect() {
	if t.producer != nil {
		t.producer.Close()
		t.producer = nil
	}
}

func (t *troupe) create(ctx context.Context, queue string, scheduled bool) error {
	if err := (workload.Topic{Name: queue, Partitions: 1, Replicas: 3}).Create(ctx, t.cluster.Seeds); err != nil {
		return err
	}
	line := []string{"queue", "create", queue, "--topic", queue, "--if-not-exists",
		"--broker", t.cluster.Layout[0].Native}
	if scheduled {
		line = append(line, "--scheduled", "--max-delay", "30d")
	}
	// A new cluster may not have reached its feature level yet.
	return rig.AwaitFor(ctx, stallTimeout, "create the queue", func() error {
		return launch.Run(exec.CommandContext(ctx, t.plan.troupe, line...))
	})
}

func (t *troupe) send(ctx context.Context, queue string, all jobs) error {
	// The client's own timeout counts from a record's timestamp, which may be tomorrow.
	ctx, cancel := context.WithTimeout(ctx, 2*rig.SettleTimeout+t.plan.probe)
	defer cancel()
	first := kgo.AbortingFirstErrPromise(t.producer)
	for number, due := range all {
		if ctx.Err() != nil {
			break
		}
		t.producer.Produce(ctx, &kgo.Record{Topic: queue, Value: value(number), Timestamp: due}, first.Promise())
	}
	if err := errors.Join(t.producer.Flush(ctx), ctx.Err()); err != nil {
		return err
	}
	return first.Err()
}

func (t *troupe) inspect(ctx context.Context, queue string) (leader int, waiting int64, err error) {
	admin, err := client.New(client.WithBroker(t.cluster.Layout[0].Native), client.WithRequestTimeout(5*time.Second))
	if err != nil {
		return 0, 0, err
	}
	defer admin.Close()
	q, err := admin.DescribeQueue(ctx, queue)
	if err != nil {
		return 0, 0, err
	}
	if len(q.Partitions) != 1 || q.Partitions[0].Schedule == nil {
		return 0, 0, fmt.Errorf("queue %s reports no schedule", queue)
	}
	metadata, err := kadm.NewClient(t.producer).Metadata(ctx, queue)
	if err != nil {
		return 0, 0, err
	}
	for _, b := range metadata.Brokers {
		i := slices.Index(t.cluster.Seeds, fmt.Sprintf("%s:%d", b.Host, b.Port))
		if i >= 0 && b.NodeID == metadata.Topics[queue].Partitions[0].Leader {
			return i, q.Partitions[0].Schedule.Scheduled, nil
		}
	}
	return 0, 0, fmt.Errorf("topic %s has no leader", queue)
}
