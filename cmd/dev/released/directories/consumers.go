package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/released/kafkaview"
)

// fillWithConsumers is fillWithPlatform with queues and groups of every kind, which have the defaults of
// feature level 30, and with a topic that a Kafka client created with one replica.
func fillWithConsumers(c *cluster) error {
	return c.fillPlatform(func() error {
		client, err := kafkaview.Connect(address(0, kafkaPort), adminUser, adminPassword)
		if err != nil {
			return err
		}
		defer client.Close()
		return errors.Join(c.createWithOneReplica(client), c.failJobs(), c.scheduleJobs(), c.joinShareGroup(),
			c.commitOnePartition(), c.joinStreams(client))
	})
}

func (c *cluster) createWithOneReplica(client *kgo.Client) error {
	fmt.Fprintln(c.transcript, "# Kafka port: create topic single with 3 partitions, replication factor 1 and retention.ms=-1")
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "single", NumPartitions: 3, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("-1")}},
	}}
	created, err := create.RequestWith(c.ctx, client)
	if err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(created.Topics[0].ErrorCode), c.fillPartitions("single", 3))
}

// fillPartitions writes two records to each of a topic's partitions.
func (c *cluster) fillPartitions(topic string, count int) (err error) {
	for p := range count {
		err = errors.Join(err, c.each(line{"first\nsecond\n", fmt.Sprintf("produce %s --partition %d", topic, p)}))
	}
	return err
}

// failJobs leaves two queues with an accepted, a rejected, an exhausted and a waiting job. Only one has
// a dead-letter topic.
func (c *cluster) failJobs() error {
	err := c.each(
		line{"", "topic create tasks"},
		line{"0\n65\n1\n", "produce tasks"}, // the exit codes of the worker
		line{"", "queue create dropping --topic tasks"},
		line{"", "queue create keeping --topic tasks --dead-letters tasks.dead"},
		line{"", "topic alter tasks.dead --set retention.ms=-1"},
	)
	for _, queue := range []string{"dropping", "keeping"} {
		err = errors.Join(err, c.work(queue, "sh", "-c", "exit $(cat)"))
	}
	return errors.Join(err, c.each(line{"waiting\n", "produce tasks"}))
}

// scheduleJobs leaves a scheduled queue in which a finished job follows one that is due in 2200.
func (c *cluster) scheduleJobs() error {
	return errors.Join(
		c.each(
			line{"", "topic create later --set message.timestamp.after.max.ms=-1"},
			line{"", "queue create reminders --topic later --scheduled"},
			line{`{"value":"distant","time":"2200-01-01T00:00:00Z"}`, "produce later --format json"},
			line{"finished\n", "produce later"},
		),
		c.work("reminders", "cat"),
		c.each(line{"waiting\n", "produce later"}),
	)
}

// work runs a command for each job of a queue.
func (c *cluster) work(queue string, command ...string) error {
	arguments := slices.Concat([]string{"queue", "work", queue, "--until", "drained"}, c.login, []string{"--"}, command)
	c.record("", arguments)
	_, err := c.run("", arguments...)
	return err
}

// joinShareGroup lets a Kafka client create a queue, which starts behind the first record.
func (c *cluster) joinShareGroup() error {
	if err := c.each(line{"", "topic create shared"}, line{"skipped\n", "produce shared"}); err != nil {
		return err
	}
	fmt.Fprintln(c.transcript, "# Kafka port: a consumer creates share group workers, accepts the next record of shared, and leaves")
	client, err := kafkaview.Connect(address(0, kafkaPort), adminUser, adminPassword, kgo.ShareGroup("workers"), kgo.ConsumeTopics("shared"))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.ctx, commandTimeout)
	defer cancel()
	polled := make(chan kgo.Fetches, 1)
	go func() { polled <- client.PollRecords(ctx, 1) }()
	err = c.await("the share group has started", func() error {
		out, err := c.run("", append(strings.Fields("queue describe workers --output json"), c.login...)...)
		if err == nil && !strings.Contains(out, `"started": true`) {
			err = errors.New(out)
		}
		return err
	})
	if err := errors.Join(err, c.each(line{"finished\n", "produce shared"})); err != nil {
		return err
	}
	fetches := <-polled
	fetches.EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckAccept) })
	err = errors.Join(fetches.Err(), client.FlushAcks(ctx))
	client.Close()
	return errors.Join(err, c.each(line{"waiting\n", "produce shared"}))
}

// commitOnePartition leaves a group that has read three partitions, and committed in the first.
func (c *cluster) commitOnePartition() error {
	if err := errors.Join(c.each(line{"", "topic create events --partitions 3"}), c.fillPartitions("events", 3)); err != nil {
		return err
	}
	fmt.Fprintln(c.transcript, "# Kafka port: a member of group billing reads events, commits offset 1 of partition 0, and leaves")
	client, err := kafkaview.Connect(address(0, kafkaPort), adminUser, adminPassword,
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("events"), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.ctx, commandTimeout)
	defer cancel()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if r.Partition == 0 {
				return client.CommitRecords(ctx, r)
			}
		}
	}
}

// joinStreams leaves a streams group with a member, a topology and a committed offset.
func (c *cluster) joinStreams(client *kgo.Client) error {
	const group, member = "counter", "thread"
	err := c.each(
		line{"", "cluster settings --set group.streams.initial.rebalance.delay.ms=0 --set group.streams.session.timeout.ms=1800000"},
		line{"", "topic create counts --partitions 3 --set cleanup.policy=compact"},
	)
	if err != nil {
		return err
	}
	fmt.Fprintln(c.transcript, "# Kafka port: a member joins group counter with group.protocol=streams, commits, and stays")
	join, none := kmsg.NewPtrStreamsGroupHeartbeatRequest(), []kmsg.TaskIDs{}
	join.Group, join.MemberID, join.ProcessID, join.RebalanceTimeoutMillis = group, member, new("process"), 600_000
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = none, none, none
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID: "0", SourceTopics: []string{"events"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "counts"}},
	}}}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey = group
	found, err := find.RequestWith(c.ctx, client)
	if err != nil {
		return err
	}
	joined, err := join.RequestWith(c.ctx, client.Broker(int(found.NodeID)))
	if err != nil || joined.ErrorCode != 0 {
		return fmt.Errorf("join group %s: %+v: %w", group, joined, err)
	}
	return c.commit(client, group, member, joined.MemberEpoch, "events", 2)
}
