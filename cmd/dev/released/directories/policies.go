package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/released/kafkaview"
)

// The administrator of the clusters with policies.
const adminUser, adminPassword = "ann", "correct horse"

// sentinelBytes is the retention.bytes by which the release marked compacted topics.
const sentinelBytes = "retention.bytes=9223372036854775807"

// policyTopic is a topic that is created through the Kafka port.
type policyTopic struct {
	name     string
	settings string // name=value, separated by spaces
	altered  string // set afterwards
	// expires is set if the release deletes records by age. They are then dated in the future, so
	// that the archive stays valid for many years. All others are old, so that any retention would
	// show.
	expires bool
}

var policyTopics = []policyTopic{
	{name: "default", expires: true},
	{name: "delete-forever", settings: "cleanup.policy=delete retention.ms=-1"},
	{name: "delete-month", settings: "cleanup.policy=delete retention.ms=2592000000", expires: true},
	{name: "delete-size", settings: "retention.ms=-1 retention.bytes=1048576"},
	{name: "compact", settings: "cleanup.policy=compact"},
	{name: "compact-minute", settings: "cleanup.policy=compact retention.ms=60000"},
	{name: "both-month", settings: "cleanup.policy=compact,delete retention.ms=2592000000", expires: true},
	// The release stores the next five differently from how they were requested.
	{name: "sentinel-forever", settings: "cleanup.policy=delete retention.ms=-1 " + sentinelBytes},
	{name: "sentinel-alone", settings: sentinelBytes, expires: true},
	{name: "both-size", settings: "cleanup.policy=compact,delete retention.bytes=1073741824", expires: true},
	{name: "both-forever", settings: "cleanup.policy=compact,delete retention.ms=-1", expires: true},
	{name: "compact-then-delete", settings: "cleanup.policy=compact retention.ms=-1", altered: "cleanup.policy=delete", expires: true},
}

// fillWithPolicies creates users, consumer groups, and topics with every kind of retention.
func fillWithPolicies(c *cluster) error {
	file := filepath.Join(c.directory, adminUser)
	if err := os.WriteFile(file, []byte(adminPassword+"\n"), 0o600); err != nil {
		return err
	}
	if _, err := c.runRecorded("", "user", "create", adminUser, "--admin", "--new-password-file", file); err != nil {
		return err
	}
	c.login = []string{"--user", adminUser, "--password-file", file}
	err := c.each(
		line{"", "user create ben"},
		line{"", "acl allow ben read topic:compact* group:classic"},
		line{"", "topic create native --partitions 2"},
		line{"", "topic create native-size --partitions 2 --set retention.bytes=1KiB"},
		line{"", "topic create native-sentinel --partitions 2 --set " + sentinelBytes},
	)
	if err != nil {
		return err
	}
	client, err := kafkaview.Connect(address(0, kafkaPort), adminUser, adminPassword, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	for _, t := range policyTopics {
		if err := errors.Join(c.createOverKafka(client, t), c.fill(client, t.name, t.expires)); err != nil {
			return fmt.Errorf("topic %s: %w", t.name, err)
		}
	}
	for _, name := range []string{"native", "native-size", "native-sentinel"} {
		if err := c.fill(client, name, false); err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
	}
	return errors.Join(c.joinClassic(client), c.joinConsumer(client))
}

func (c *cluster) createOverKafka(client *kgo.Client, t policyTopic) error {
	settings := t.settings
	if t.expires {
		settings += " message.timestamp.after.max.ms=9223372036854775807"
	}
	fmt.Fprintf(c.transcript, "# Kafka port: create topic %s with %s\n", t.name, strings.TrimSpace(settings))
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: 2, ReplicationFactor: -1}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, topic)
	created, err := create.RequestWith(c.ctx, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(created.Topics[0].ErrorCode); err != nil || t.altered == "" {
		return err
	}
	fmt.Fprintf(c.transcript, "# Kafka port: set %s on topic %s\n", t.altered, t.name)
	name, value, _ := strings.Cut(t.altered, "=")
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}
	altered, err := alter.RequestWith(c.ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(altered.Resources[0].ErrorCode)
}

// fill writes three records of one key to partition 0: compaction would leave one of them.
func (c *cluster) fill(client *kgo.Client, topic string, future bool) error {
	at := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	if future {
		at = at.AddDate(200, 0, 0)
	}
	fmt.Fprintf(c.transcript, "# Kafka port: write three records of one key to %s, dated %d\n", topic, at.Year())
	for _, value := range []string{"first", "second", "third"} {
		record := &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte(value), Timestamp: at}
		if err := client.ProduceSync(c.ctx, record).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// joinClassic leaves a group of the classic protocol with a member and a committed offset. The
// member never leaves: a group that was empty would expire seven days after the archive was made.
func (c *cluster) joinClassic(client *kgo.Client) error {
	const group = "classic"
	fmt.Fprintln(c.transcript, "# Kafka port: a static member joins group classic, commits, and stays")
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"compact"}}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.InstanceID, join.ProtocolType, join.SessionTimeoutMillis = group, new("static"), "consumer", 600_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	joined, err := join.RequestWith(c.ctx, client)
	if err != nil || joined.ErrorCode != 0 {
		return fmt.Errorf("join group %s: %+v: %w", group, joined, err)
	}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "compact", Partitions: []int32{0, 1}}}}
	sync := &kmsg.SyncGroupRequest{
		Group: group, Generation: joined.Generation, MemberID: joined.MemberID, InstanceID: join.InstanceID,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}},
	}
	if synced, err := sync.RequestWith(c.ctx, client); err != nil || synced.ErrorCode != 0 {
		return fmt.Errorf("sync group %s: %+v: %w", group, synced, err)
	}
	return c.commit(client, group, joined.MemberID, joined.Generation, "compact", 2)
}

// joinConsumer is joinClassic for group.protocol=consumer.
func (c *cluster) joinConsumer(client *kgo.Client) error {
	const group, member = "incremental", "AAAAAAAAAAAAAAAAAAAAAQ"
	fmt.Fprintln(c.transcript, "# Kafka port: a member joins group incremental with group.protocol=consumer, commits, and stays")
	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.RebalanceTimeoutMillis = group, member, 600_000
	heartbeat.SubscribedTopicNames, heartbeat.Topics = []string{"default"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	joined, err := heartbeat.RequestWith(c.ctx, client)
	if err != nil || joined.ErrorCode != 0 {
		return fmt.Errorf("join group %s: %+v: %w", group, joined, err)
	}
	return c.commit(client, group, member, joined.MemberEpoch, "default", 1)
}

func (c *cluster) commit(client *kgo.Client, group, member string, generation int32, topic string, offset int64) error {
	metadata := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	described, err := metadata.RequestWith(c.ctx, client)
	if err != nil {
		return err
	}
	req := &kmsg.OffsetCommitRequest{Group: group, MemberID: member, Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic:      topic,
		TopicID:    described.Topics[0].TopicID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1, Metadata: new("by " + group)}},
	}}}
	resp, err := req.RequestWith(c.ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
