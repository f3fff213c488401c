package workload

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/task"
)

// adminTime limits each administrative operation, including the wait for leaders.
const adminTime = 90 * time.Second

// A Topic describes a topic to create.
type Topic struct {
	Name                 string
	Partitions, Replicas int
	Configs              map[string]string
	// Broker, unless empty, is the address of the broker that gets the only replica of each partition.
	Broker string
	TLS    *tls.Config // for Create and Delete; nil for plaintext
}

// newAdmin returns a client that retries quickly.
func newAdmin(seeds []string, secure *tls.Config) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DialTLSConfig(secure), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.DisableClientMetrics())
}

// withAdmin calls do with a new client.
func withAdmin(ctx context.Context, seeds []string, secure *tls.Config,
	do func(context.Context, *kgo.Client) error) error {
	c, err := newAdmin(seeds, secure)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, adminTime)
	defer cancel()
	return do(ctx, c)
}

// retry calls try until it succeeds, and returns its last error if ctx ends first.
func retry(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		if task.Sleep(ctx, 100*time.Millisecond) != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

// Create creates the topic, and waits until every partition has a leader and all replicas in sync.
// It retries while the cluster is starting.
func (t Topic) Create(ctx context.Context, seeds []string) error {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = t.Name, int32(t.Partitions), int16(t.Replicas)
	for name, value := range t.Configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	return withAdmin(ctx, seeds, t.TLS, func(ctx context.Context, c *kgo.Client) error {
		if err := retry(ctx, func() error {
			if err := t.place(ctx, c, &request.Topics[0]); err != nil {
				return err
			}
			response, err := request.RequestWith(ctx, c)
			if err != nil || len(response.Topics) != 1 {
				return errors.Join(errors.New("no response for the topic"), err)
			}
			if code := response.Topics[0].ErrorCode; code != kerr.TopicAlreadyExists.Code {
				return kerr.ErrorForCode(code)
			}
			return nil // an earlier attempt succeeded
		}); err != nil {
			return fmt.Errorf("create topic %s: %w", t.Name, err)
		}
		return retry(ctx, func() error { return t.checkReady(ctx, c) })
	})
}

func (t Topic) checkReady(ctx context.Context, c *kgo.Client) error {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.Name}}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != t.Partitions {
		return fmt.Errorf("topic %s does not have %d partitions", t.Name, t.Partitions)
	}
	for _, p := range response.Topics[0].Partitions {
		if p.Leader < 0 || len(p.ISR) != t.Replicas {
			return fmt.Errorf("partition %d of %s has leader %d and in-sync replicas %v", p.Partition, t.Name, p.Leader, p.ISR)
		}
	}
	_, err = endOffsets(ctx, c, t.Name, t.Partitions) // the leaders have opened their logs
	return err
}

// Delete deletes the topic. The brokers remove its files later.
func (t Topic) Delete(ctx context.Context, seeds []string) error {
	return withAdmin(ctx, seeds, t.TLS, func(ctx context.Context, c *kgo.Client) error {
		_, err := kadm.NewClient(c).DeleteTopic(ctx, t.Name)
		return err
	})
}

// Purge is Delete for a cluster that the caller has started. If that keeps deleted topics, Purge turns
// that off first.
func (t Topic) Purge(ctx context.Context, seeds []string) error {
	const period = "deleted.topic.retention.ms"
	err := withAdmin(ctx, seeds, t.TLS, func(ctx context.Context, c *kgo.Client) error {
		admin := kadm.NewClient(c)
		cluster, err := admin.BrokerMetadata(ctx)
		if err != nil {
			return err
		}
		brokers, err := admin.DescribeBrokerConfigs(ctx, cluster.Controller)
		keeps := func(c kadm.Config) bool { return c.Key == period && c.MaybeValue() != "0" }
		if err != nil || len(brokers) == 0 || !slices.ContainsFunc(brokers[0].Configs, keeps) {
			return err
		}
		altered, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: period, Value: new("0")}})
		for _, a := range altered {
			err = errors.Join(err, a.Err)
		}
		return err
	})
	if err != nil {
		return err
	}
	return t.Delete(ctx, seeds)
}

// endOffsets returns the high watermark of each partition.
func endOffsets(ctx context.Context, c *kgo.Client, topic string, partitions int) ([]int64, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic}}
	for i := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = int32(i), -1
		request.Topics[0].Partitions = append(request.Topics[0].Partitions, p)
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	offsets := make([]int64, partitions)
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("end offset of partition %d of %s: %w", p.Partition, topic, err)
			}
			offsets[p.Partition] = p.Offset
		}
	}
	return offsets, nil
}

// ends returns the topic's end offsets and their sum.
func (t *target) ends(ctx context.Context) (offsets []int64, total int64, err error) {
	err = withAdmin(ctx, t.seeds, t.TLS, func(ctx context.Context, c *kgo.Client) error {
		return retry(ctx, func() (err error) {
			offsets, err = endOffsets(ctx, c, t.topic, t.Partitions)
			return err
		})
	})
	for _, offset := range offsets {
		total += offset
	}
	return offsets, total, err
}
