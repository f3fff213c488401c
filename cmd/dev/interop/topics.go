package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// administer applies an admin request to each topic, with retries. It accepts the error done, which
// means that an earlier attempt took effect.
func (c *cluster) administer(ctx context.Context, topics []string, done error,
	request func(ctx context.Context, admin *kadm.Client, topic string) error) error {
	for _, topic := range topics {
		err := retry(ctx, clusterTimeout, func(ctx context.Context) error {
			if err := request(ctx, kadm.NewClient(c.admin), topic); !errors.Is(err, done) {
				return err
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	return nil
}

func (c *cluster) createTopics(ctx context.Context, topics []string, partitions int, configs map[string]string) error {
	values := map[string]*string{}
	for name, value := range configs {
		values[name] = &value
	}
	err := c.administer(ctx, topics, kerr.TopicAlreadyExists, func(ctx context.Context, a *kadm.Client, t string) error {
		_, err := a.CreateTopic(ctx, int32(partitions), int16(len(c.brokers)), values, t)
		return err
	})
	if err != nil {
		return err
	}
	return c.awaitPartitions(ctx, topics, partitions)
}

func (c *cluster) deleteTopics(ctx context.Context, topics []string) error {
	err := c.administer(ctx, topics, kerr.UnknownTopicOrPartition, func(ctx context.Context, a *kadm.Client, t string) error {
		_, err := a.DeleteTopic(ctx, t)
		return err
	})
	if err != nil {
		return err
	}
	return c.awaitPartitions(ctx, topics, 0)
}

func (c *cluster) growTopics(ctx context.Context, topics []string, partitions int) error {
	err := c.administer(ctx, topics, kerr.InvalidPartitions, func(ctx context.Context, a *kadm.Client, t string) error {
		resp, err := a.UpdatePartitions(ctx, partitions, t)
		return errors.Join(err, resp.Error())
	})
	if err != nil {
		return err
	}
	return c.awaitPartitions(ctx, topics, partitions)
}

// setRetention sets retention.ms and, since only closed segments are deleted, segment.ms.
func (c *cluster) setRetention(ctx context.Context, topics []string, ms int64) error {
	value := strconv.FormatInt(ms, 10)
	return c.setConfigs(ctx, topics, map[string]string{"retention.ms": value, "segment.ms": value})
}

func (c *cluster) setConfigs(ctx context.Context, topics []string, values map[string]string) error {
	var configs []kadm.AlterConfig
	for name, value := range values {
		configs = append(configs, kadm.AlterConfig{Name: name, Value: &value})
	}
	return c.administer(ctx, topics, nil, func(ctx context.Context, a *kadm.Client, t string) error {
		resp, err := a.AlterTopicConfigs(ctx, configs, t)
		for _, r := range resp {
			err = errors.Join(err, r.Err)
		}
		return err
	})
}

// awaitPartitions waits until all brokers list each topic with n healthy partitions, or do not list
// it if n is 0.
func (c *cluster) awaitPartitions(ctx context.Context, topics []string, n int) error {
	return c.awaitMetadata(ctx, func(resp *kmsg.MetadataResponse) error {
		partitions := map[string]int{}
		for _, t := range resp.Topics {
			partitions[*t.Topic] = len(t.Partitions)
		}
		for _, topic := range topics {
			if partitions[topic] != n {
				return fmt.Errorf("topic %s has %d partitions, want %d", topic, partitions[topic], n)
			}
		}
		return c.checkInSync(resp)
	})
}

// committedOffsets returns, by partition, a group's offsets for a topic.
func (c *cluster) committedOffsets(ctx context.Context, group, topic string) (map[int]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	// A long-lived client would keep sending OffsetFetch to a coordinator that is down.
	admin, err := c.newClient(kgo.RequestRetries(1))
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	resp, err := kadm.NewClient(admin).FetchOffsets(ctx, group)
	offsets := map[int]int64{}
	for partition, o := range resp[topic] {
		offsets[int(partition)] = o.At
	}
	return offsets, errors.Join(err, resp.Error())
}

// awaitOvertaken waits until every partition's log starts beyond the group's committed offset.
func (c *cluster) awaitOvertaken(ctx context.Context, topics []string, partitions int) error {
	return c.administer(ctx, topics, nil, func(ctx context.Context, a *kadm.Client, topic string) error {
		committed, err := c.committedOffsets(ctx, topic, topic)
		if err != nil {
			return err
		}
		starts, err := a.ListStartOffsets(ctx, topic)
		if err != nil {
			return err
		}
		for p := range partitions {
			if start := starts[topic][int32(p)].Offset; start <= committed[p] {
				return fmt.Errorf("partition %d starts at %d, not beyond committed offset %d", p, start, committed[p])
			}
		}
		return nil
	})
}

// appendRecords writes n records with a key to each partition. It uses acks=all, so all earlier
// records are readable when it returns, including those that Kafka acknowledged with acks=1.
func (c *cluster) appendRecords(ctx context.Context, topic string, partitions, key, n int) error {
	records := make([]*kgo.Record, partitions*n)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: []byte(strconv.Itoa(key))}
	}
	// The default compression is Snappy, which kafkajs cannot read.
	return c.produce(ctx, records, manualPartitions, kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// readLog reads each partition from its start to its end marker, outside any group.
func (c *cluster) readLog(ctx context.Context, topic string, partitions int) (topicLog, error) {
	consumer, err := c.newClient(kgo.ConsumeTopics(topic))
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	log := make(topicLog, partitions)
	for ended := 0; ended < partitions; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for r := range fetches.RecordsAll() {
			key, err := strconv.Atoi(string(r.Key))
			if err != nil {
				return nil, fmt.Errorf("offset %d of partition %d: %w", r.Offset, r.Partition, err)
			}
			if key == endKey {
				ended++
			}
			log[r.Partition] = append(log[r.Partition], stored{r.Offset, key})
		}
	}
	return log, nil
}
