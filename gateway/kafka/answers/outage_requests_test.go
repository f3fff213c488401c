package answers

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

// outageRequest is a request that is sent, in the highest version, while broker 2 of three is down.
type outageRequest struct {
	what    string
	request kmsg.Request
}

// outageTopics are created while all brokers are up.
func outageTopics() *kmsg.CreateTopicsRequest {
	return createTopics(false, topicOn("orders", 0, 1, 2), topicOn("failed-over", 2, 0, 1), topicOn("single", 0),
		topicOn("offline", 2), newTopic("old", 1, -1))
}

func topicOn(name string, brokers ...int32) kmsg.CreateTopicsRequestTopic {
	t := newTopic(name, -1, -1, kept...)
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: brokers}}
	return t
}

func outageRequests() []outageRequest {
	create := func(validate bool) kmsg.Request {
		return createTopics(validate, newTopic("default", 2, -1, "min.insync.replicas", "2"), newTopic("one", 3, 1),
			newTopic("two", 1, 2), newTopic("three", 1, 3), newTopic("four", 1, 4), newTopic("five", 1, 5),
			topicOn("assigned", 2, 1, 0), topicOn("all-down", 2))
	}
	existing := func(validate bool) kmsg.Request {
		return createTopics(validate, newTopic("orders", 1, 3), newTopic("old", 1, 5), newTopic("single", 1, 9),
			topicOn("offline", 2), newTopic("failed-over", 0, 3, "colour", "red"))
	}
	grow := func(validate bool) kmsg.Request {
		return createPartitions(validate, more("old", 2), more("three", 2), more("offline", 2), more("one", 4, 2))
	}
	fenced := describeCluster(false, 1)
	fenced.IncludeFencedBrokers = true
	ann := quotaEntity{{Type: "user", Name: new("ann")}}
	const anyPattern, setTo = kmsg.ACLResourcePatternTypeAny, kmsg.IncrementalAlterConfigOpSet
	return []outageRequest{
		{"the brokers", describeCluster(false, 1)},
		{"with fenced brokers", fenced},
		{"the metadata log", describeQuorum("__cluster_metadata", 0)},
		{"a feature at its level", updateFeature("group.version", 1)},
		{"older topics", metadata("orders", "failed-over", "offline")},
		{"older topics", describePartitions(2000, "", 0, "orders", "failed-over", "offline")},

		{"new topics, validated", create(true)},
		{"new topics", create(false)},
		{"existing topics, validated", existing(true)},
		{"existing topics", existing(false)},
		{"validated", grow(true)},
		{"added", grow(false)},
		{"a topic that is auto-created", creating(metadata("auto"))},
		{"new partitions", metadata("auto", "default", "one", "three", "assigned", "old")},
		{"to a new topic", produce(-1, "three", to(0, records("a")))},

		{"to an older topic", produce(-1, "orders", to(0, numbered(7000, 0, 0, "a", "b", "c")))},
		{"of a partition", describeProducers("orders", 0)},
		{"the first record", deleteRecords("orders", before(0, 1))},
		{"the start", listOffsets("orders", at(0, -2))},
		{"of a partition", logDirs("orders", 0)},
		{"an unknown directory", alterLogDirs("/nowhere", "orders", 0)},

		{"of a topic", alterConfigs(false, newConfigs(ofTopic, "old", "retention.ms", "3600000"))},
		{"of a topic", changeConfigs(false, ofTopic, "old", change(setTo, "min.insync.replicas", "2"))},
		{"of an offline topic", changeConfigs(false, ofTopic, "offline", change(setTo, "retention.ms", "3600000"))},
		{"of the cluster", changeConfigs(false, ofBroker, "", change(setTo, "message.max.bytes", "2000000"))},
		{"of a topic", describeConfigs(configsOf(ofTopic, "old", "retention.ms", "min.insync.replicas"))},
		{"of a broker", describeConfigs(configsOf(ofBroker, "0", "default.replication.factor"))},
		{"brokers", listConfigResources(int8(ofBroker))},

		{"a preferred leader that is down", electLeaders(0, "failed-over", 0)},
		{"an unclean election with a leader", electLeaders(1, "failed-over", 0)},
		{"the preferred leader of an offline partition", electLeaders(0, "offline", 0)},
		{"an unclean election of an offline partition", electLeaders(1, "offline", 0)},
		{"to all brokers", reassign("single", 0, 0, 1, 2)},
		{"during a move", produce(1, "single", to(0, records("a")))},
		{"a move that waits", listReassignments()},
		{"cancelled", reassign("single", 0)},
		{"in another order", reassign("failed-over", 0, 1, 0, 2)},

		{"the first group", commitOffsets("g", "", -1, "orders", 0, 2)},
		{"for an offline partition", commitOffsets("g", "", -1, "offline", 0, 0)},
		{"of a group", findCoordinator(0, "g")},
		{"of a group", fetchOffsets("g", "orders", 0)},
		{"all", listGroups()},
		{"a group", describeGroups("g")},
		{"a classic group", &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}},
		{"a classic group", &kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}},
		{"an unknown member", leaveGroup("g", "nobody")},
		{"of a group", deleteOffsets("g", "orders", 0)},
		{"a group", deleteGroups("g")},

		{"the first share group", resetShare("s", "orders", 0, 2)},
		{"of a group", shareOffsets("s", "orders", 0)},
		{"a group", &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"s"}}},
		{"of a group", deleteShareOffsets("s", "orders")},

		{"the first transactional id", initProducer(new("p"), -1, -1)},
		{"all", kmsg.NewPtrListTransactionsRequest()},
		{"an id", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"p"}}},
		{"an abort", writer{"unknown", noProducer, 0}.abortMarker("orders", 0)},

		{"of a user", alterQuota(ann, quotaOp{Key: "producer_byte_rate", Value: 1000})},
		{"all", quotasOf(false)},
		{"of a user", passwords(password("ann", 1, 4096))},
		{"of a user", users("ann")},
		{"of a topic", acl(func(*kmsg.CreateACLsRequestCreation) {})},
		{"all", aclsOf(anyPattern, nil)},
		{"all", deleteACLs(aclFilter(anyPattern, nil))},

		{"older, offline and new topics", deleteTopics("old", "offline", "three")},
		{"a deleted name", createTopics(false, newTopic("old", 1, 3))},
	}
}

// Every API that the broker advertises counts as administrative, unless it is listed here.
func TestEveryAdminAPIIsAskedInAnOutage(t *testing.T) {
	others := []kmsg.Key{
		kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Fetch, kmsg.OffsetForLeaderEpoch,
		kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat,
		kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
		kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.StreamsGroupHeartbeat,
	}
	requests := outageRequests()
	for _, api := range connect(t, troupetest.Start(t).KafkaAddr(), false).apis {
		sent := slices.ContainsFunc(requests, func(r outageRequest) bool { return r.request.Key() == api.ApiKey })
		if !sent && !slices.Contains(others, kmsg.Key(api.ApiKey)) {
			t.Errorf("outageRequests lacks %s: add it, and run make kafka-answers", kmsg.NameForKey(api.ApiKey))
		}
	}
}
