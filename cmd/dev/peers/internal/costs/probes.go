package costs

import (
	"cmp"
	"context"
	"path/filepath"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
)

const group = "group"

// probe is one timed operation.
type probe struct {
	name        string
	slow        bool // it is repeated only a few times
	wholeBroker bool // it reports on every partition, so its cost may grow
	run         func(context.Context) error
}

func (b *broker) probes() []probe {
	all := []probe{{name: "Produce", run: func(ctx context.Context) error {
		return b.client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("value")}).FirstErr()
	}}}
	for _, r := range append(b.topicRequests(), b.groupRequests()...) {
		all = append(all, probe{name: kmsg.NameForKey(r.Key()), run: func(ctx context.Context) error {
			_, err := b.request(ctx, r)
			return err
		}})
	}
	return append(all,
		probe{name: "JoinGroup, SyncGroup and Heartbeat", run: b.rejoin},
		probe{name: "`topic describe`", slow: true, run: func(ctx context.Context) error {
			return b.command(ctx, "topic", "describe", topic)
		}},
		probe{name: "`cluster status`", slow: true, wholeBroker: true, run: func(ctx context.Context) error {
			return b.command(ctx, "cluster", "status")
		}},
		probe{name: "`/metrics`", slow: true, wholeBroker: true, run: func(ctx context.Context) error {
			return rig.Download(ctx, "http://"+b.cluster.HTTP[0]+"/metrics", filepath.Join(b.cluster.Directory, "metrics"))
		}})
}

func (b *broker) topicRequests() []kmsg.Request {
	fetch, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.PartitionMaxBytes = 1000
	fetch.Topics = []kmsg.FetchRequestTopic{{TopicID: b.topicID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "peers", "1"
	return []kmsg.Request{
		fetch, versions, kmsg.NewPtrDescribeClusterRequest(), kmsg.NewPtrInitProducerIDRequest(),
		&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(topic)}}},
		&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}},
		}}},
		&kmsg.DescribeTopicPartitionsRequest{
			Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}, ResponsePartitionLimit: 2000,
		},
		&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic},
		}},
		&kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: []int32{0}}}},
		&kmsg.ListPartitionReassignmentsRequest{Topics: []kmsg.ListPartitionReassignmentsRequestTopic{
			{Topic: topic, Partitions: []int32{0}},
		}},
	}
}

func (b *broker) groupRequests() []kmsg.Request {
	return []kmsg.Request{
		&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{group}},
		&kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: topic, TopicID: b.topicID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}},
		}}},
		&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}},
		&kmsg.DescribeGroupsRequest{Groups: []string{group}},
		kmsg.NewPtrListGroupsRequest(),
		&kmsg.ConsumerGroupHeartbeatRequest{
			Group: "consumers", MemberID: "member", RebalanceTimeoutMillis: 30_000, SubscribedTopicNames: []string{topic},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		},
	}
}

// rejoin restarts the only member of a classic group. It is static, so the group waits for no others.
func (b *broker) rejoin(ctx context.Context) error {
	instance := new("instance")
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
	resp, err := b.request(ctx, &kmsg.JoinGroupRequest{
		Group: group, InstanceID: instance, SessionTimeoutMillis: 30_000, RebalanceTimeoutMillis: 30_000,
		ProtocolType: "consumer",
		Protocols:    []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	})
	if err != nil {
		return err
	}
	j := resp.(*kmsg.JoinGroupResponse)
	for _, r := range []kmsg.Request{
		&kmsg.SyncGroupRequest{
			Group: group, InstanceID: instance, MemberID: j.MemberID, Generation: j.Generation,
			ProtocolType: j.ProtocolType, Protocol: j.Protocol,
		},
		&kmsg.HeartbeatRequest{Group: group, InstanceID: instance, MemberID: j.MemberID, Generation: j.Generation},
	} {
		if _, err := b.request(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// request sends a request, past the client's caches. It fails if the response has any error code.
func (b *broker) request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	resp, err := b.client.SeedBrokers()[0].Request(ctx, r)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(firstCode(reflect.ValueOf(resp).Elem()))
}

// firstCode returns the first ErrorCode in v that is not 0.
func firstCode(v reflect.Value) (code int16) {
	switch {
	case v.Kind() == reflect.Struct:
		if field := v.FieldByName("ErrorCode"); field.IsValid() {
			code = int16(field.Int())
		}
		for i := range v.NumField() {
			code = cmp.Or(code, firstCode(v.Field(i)))
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			code = cmp.Or(code, firstCode(v.Index(i)))
		}
	}
	return code
}
