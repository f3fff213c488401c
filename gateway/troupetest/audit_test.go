package troupetest_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/kafka"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

// Every API either has a case in TestEveryChangeIsAudited, or is in one of these lists.
const (
	// readOnlyAPIs change nothing. That includes Kafka's requests to move log directories and to update
	// features, which succeed only if there is nothing to do.
	readOnlyAPIs = `Hello Ping Authenticate Metadata DescribeCluster PlanMoves DescribeTopic CompareReplicas Fetch
		ListOffsets GroupOffsets DescribeGroup ListGroups GroupLag ListTransactions DescribeTransaction ListQueues
		DescribeQueue ListDeadLetters ListUsers ListRules ListRevocations ListQuotas CheckRestore ListClients
		ListDeletedTopics ReadKey DescribeKeyIndex
		KafkaFetch KafkaListOffsets KafkaOffsetFetch KafkaFindCoordinator KafkaDescribeGroups KafkaListGroups
		KafkaSaslHandshake KafkaSaslAuthenticate KafkaApiVersions KafkaOffsetForLeaderEpoch KafkaDescribeAcls
		KafkaDescribeConfigs KafkaDescribeLogDirs KafkaListPartitionReassignments KafkaDescribeClientQuotas
		KafkaDescribeUserScramCredentials KafkaDescribeQuorum KafkaDescribeCluster KafkaDescribeProducers
		KafkaDescribeTransactions KafkaListTransactions KafkaConsumerGroupDescribe KafkaListConfigResources
		KafkaDescribeTopicPartitions KafkaShareGroupDescribe KafkaDescribeShareGroupOffsets
		KafkaAlterReplicaLogDirs KafkaUpdateFeatures KafkaStreamsGroupDescribe`
	// trafficAPIs are the ordinary work of producers, consumers and workers.
	trafficAPIs = `InitProducer Produce AppendKey RestoreRecords GroupHeartbeat InitTransactions EndTransaction Acquire Acknowledge
		KafkaProduce KafkaInitProducerId KafkaJoinGroup KafkaHeartbeat KafkaSyncGroup KafkaAddPartitionsToTxn
		KafkaAddOffsetsToTxn KafkaEndTxn KafkaTxnOffsetCommit KafkaConsumerGroupHeartbeat KafkaShareGroupHeartbeat
		KafkaShareFetch KafkaShareAcknowledge`
)

// auditTrial sends requests, and records which APIs it has checked.
type auditTrial struct {
	*troupetest.AuditServer
	t       *testing.T
	conn    *queueConn
	checked map[string]bool // by lowercase name
}

func (a *auditTrial) want(api string, resp any, event string) {
	a.t.Helper()
	a.checked[strings.ToLower(api)] = true
	if got := a.Events(); !strings.Contains(got, event) || !strings.Contains(got, `"client":"127.0.0.1"`) {
		a.t.Errorf("%s logged %q, want %s; response: %+v", api, got, event, resp)
	}
}

func (a *auditTrial) native(event string, m protocol.Message) {
	a.t.Helper()
	a.Events()
	a.conn.request(m)
	_, err := a.conn.receive()
	a.want(m.API().String(), err, event)
}

// kafka sends a request, whose fields are given in JSON, on a new connection.
func (a *auditTrial) kafka(event string, key kmsg.Key, fields string) {
	a.t.Helper()
	r, d := key.Request(), json.NewDecoder(strings.NewReader("{"+fields+"}"))
	d.DisallowUnknownFields()
	if err := d.Decode(r); err != nil {
		a.t.Fatal(err)
	}
	a.Events()
	a.want("Kafka"+key.Name(), dialKafka(a.t, a.Broker).roundTrip(r), event)
}

func TestEveryChangeIsAudited(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithCompactedTopic("table", 1),
		troupetest.WithStore(new(troupetest.Store)), troupetest.WithAdvertisedBrokers())
	s := troupetest.ServeAudited(t, b)
	a := &auditTrial{AuditServer: s, t: t, conn: queueAt(t, s.Broker, "q"), checked: map[string]bool{}}
	enqueue(t, s.Operator, "orders", 0, "a", "b", "c")
	a.changeGroups()
	a.changeQueues()
	a.changeTopics()
	a.createInternalTopic()
	a.changeCluster(b.Inside().Cluster().Self)
	a.changeDeletedTopics()
	a.changeAccess()

	for name := range strings.FieldsSeq(strings.ToLower(readOnlyAPIs + " " + trafficAPIs)) {
		a.checked[name] = true
	}
	names := kafka.APINames()
	for _, v := range protocol.Versions() {
		names = append(names, v.Name)
	}
	for _, name := range names {
		if !a.checked[strings.ToLower(name)] {
			t.Errorf("%s needs a case that shows its audit event, or an entry in readOnlyAPIs or trafficAPIs", name)
		}
	}
}

func (a *auditTrial) changeGroups() {
	const partition = `"Group":"g","Topics":[{"Topic":"orders","Partitions":[{}]}]`
	commit := &protocol.CommitOffsetsRequest{Group: "g", Epoch: -1,
		Offsets: []protocol.OffsetCommit{{Topic: "orders", Offset: 2}}}
	a.native(`"before":"orders@t16:0=none","after":"orders@t16:0=2"`, commit)
	a.native(`"before":"others=start,orders@t16:0=2","after":"orders@t16:0=none"`, &protocol.DeleteGroupRequest{Group: "g"})
	a.native("group offsets set", commit)
	a.native(`"before":"orders@t16:0=2"`, &protocol.DeleteGroupOffsetsRequest{
		Group: "g", Partitions: []protocol.GroupPartitions{{Topic: "orders", Partitions: []int32{0}}},
	})
	a.native("group offsets set", commit)
	a.kafka(`"before":"orders@t16:0=2","after":"orders@t16:0=0"`, kmsg.OffsetCommit, `"Version":8,`+partition)
	a.kafka(`"before":"orders@t16:0=0"`, kmsg.OffsetDelete, partition)
	a.kafka("group offsets set", kmsg.OffsetCommit, `"Version":8,`+partition)
	a.kafka(`"before":"others=start,orders@t16:0=0"`, kmsg.DeleteGroups, `"Groups":["g"]`)

	for _, name := range []string{"a", "b"} {
		roundTrip[*protocol.GroupHeartbeatResponse](a.conn,
			&protocol.GroupHeartbeatRequest{Group: "live", Member: name, Instance: name, Topics: []string{"orders"}})
	}
	a.native("group member removed",
		&protocol.LeaveGroupRequest{Group: "live", Members: []protocol.LeavingMember{{Instance: "a"}}})
	a.kafka("group member removed", kmsg.LeaveGroup, `"Version":3,"Group":"live","Members":[{"InstanceID":"b"}]`)
	a.native("settings changed", &protocol.RestoreGroupRequest{
		ExportedGroup: protocol.ExportedGroup{Group: "g",
			Settings: map[string]string{"consumer.session.timeout.ms": "50000"}},
	})
}

// createInternalTopic joins a streams group. The response does not wait for its changelog.
func (a *auditTrial) createInternalTopic() {
	join, none := kmsg.NewPtrStreamsGroupHeartbeatRequest(), []kmsg.TaskIDs{}
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = "app", "m", 60_000
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = none, none, none
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []subtopology{
		{SourceTopics: []string{"table"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "app-changelog"}}},
	}}
	conn, events := dialKafka(a.t, a.Broker), ""
	a.Events()
	resp := conn.roundTrip(join)
	for deadline := time.Now().Add(time.Minute); !strings.Contains(events, "topic created"); events += a.Events() {
		if time.Now().After(deadline) {
			a.t.Fatalf("the join logged %q; response: %+v", events, resp)
		}
		conn.roundTrip(&kmsg.MetadataRequest{Version: 4})
	}
	if a.checked["kafkastreamsgroupheartbeat"] = true; !strings.Contains(events, `"client":"127.0.0.1"`) {
		a.t.Errorf("the join logged %q, without its client", events)
	}
}

func (a *auditTrial) changeQueues() {
	a.native("queue opened",
		&protocol.CreateQueueRequest{Queue: "q", Topics: []string{"orders"}, Settings: deadLettersTo("dead")})
	a.conn.settle(protocol.AckReject, a.conn.take(3, "orders")...)
	a.conn.awaitDeadLetters()
	a.native("dead letters discarded", &protocol.RedriveLettersRequest{
		Queue: "q", Discard: true, Cursor: []protocol.RedriveRange{{End: 1}},
	})
	a.native("dead letters redriven", &protocol.RedriveQueueRequest{Queue: "q"})
	a.native("settings changed",
		&protocol.AlterQueueRequest{Queue: "q", Settings: map[string]string{"share.delivery.count.limit": "4"}})
	a.native("queue reset", &protocol.ResetQueueRequest{Queue: "q", To: protocol.ResetOffset, Offset: 2})
	a.native(`"previous_offset":2,"offset":0`, &protocol.ResetQueueRequest{Queue: "q"})
	a.native("queue deleted", &protocol.DeleteQueueRequest{Queue: "q"})
	a.kafka("queue reset", kmsg.AlterShareGroupOffsets, `"GroupID":"s","Topics":[{"Topic":"orders","Partitions":[{}]}]`)
	a.kafka("queue deleted", kmsg.DeleteShareGroupOffsets, `"GroupID":"s","Topics":[{"Topic":"orders"}]`)
}

func (a *auditTrial) changeTopics() {
	a.native("topic created", &protocol.CreateTopicRequest{Topic: "n", Partitions: 1})
	a.native("partitions added", &protocol.AddPartitionsRequest{Topic: "n", Partitions: 2})
	a.native("topic settings changed",
		&protocol.AlterTopicRequest{Topic: "n", Settings: map[string]string{"remote.storage.enable": "true"}})
	a.native("tiered storage repaired", &protocol.RepairTierRequest{Topic: "n", ID: 1})
	a.native("topic deleted", &protocol.DeleteTopicRequest{Topic: "n"})
	a.native("compaction requested", &protocol.CompactRequest{Topic: "table"})
	a.native(`"log_start":1`,
		&protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{{Topic: "orders", Before: 1}}})
	a.native("topic created", &protocol.RestoreTopicRequest{
		ExportedTopic: protocol.ExportedTopic{Topic: "mirror", Partitions: 1, Backup: 1, Level: 18, Mirror: true},
	})
	a.native("group offsets set",
		&protocol.CopyOffsetsRequest{Group: "g", Force: true, Offsets: []protocol.OffsetCommit{{Topic: "mirror"}}})
	a.native("topic restored", &protocol.AdvanceRestoreRequest{Topic: "mirror", Phase: protocol.RestoreLoaded})
	a.native("schema registered", &protocol.RegistryRequest{
		Method: "POST", Path: "/subjects/s/versions", Body: []byte(`{"schema":"\"int\""}`),
	})

	const setting = `"Resources":[{"ResourceType":"TOPIC","ResourceName":"k","Configs":[{"Name":"max.message.bytes","Value":`
	a.kafka("topic created", kmsg.Metadata, `"Version":4,"AllowAutoTopicCreation":true,"Topics":[{"Topic":"auto"}]`)
	a.kafka("topic created", kmsg.CreateTopics,
		`"Version":4,"Topics":[{"Topic":"k","NumPartitions":1,"ReplicationFactor":1}]`)
	a.kafka("partitions added", kmsg.CreatePartitions, `"Topics":[{"Topic":"k","Count":2}]`)
	a.kafka("topic settings changed", kmsg.AlterConfigs, setting+`"5000"}]}]`)
	a.kafka("topic settings changed", kmsg.IncrementalAlterConfigs, setting+`"6000"}]}]`)
	a.kafka("topic deleted", kmsg.DeleteTopics, `"Version":4,"TopicNames":["k"]`)
	a.kafka(`"log_start":2`, kmsg.DeleteRecords, `"Topics":[{"Topic":"orders","Partitions":[{"Offset":2}]}]`)
}

func (a *auditTrial) changeCluster(self id.Node) {
	a.native("settings changed", &protocol.ClusterSettingsRequest{Settings: map[string]string{"log.retention.ms": "30d"}})
	a.native("broker promoted", &protocol.DemoteNodeRequest{Node: self})
	a.native("broker drain cancelled", &protocol.DrainNodeRequest{Node: self})
	a.native("broker decommissioned", &protocol.DismissNodeRequest{Node: self})
	a.native("replica assignment changed",
		&protocol.AssignReplicasRequest{Topic: "orders", Nodes: []id.Node{self}, If: -1})
	a.native("partition recovered", &protocol.RecoverPartitionRequest{Topic: "orders", AcceptLoss: true})
	a.native("transaction aborted", &protocol.AbortTransactionRequest{TransactionalID: "orphan"})
	a.native("transaction aborted", &protocol.AbortPartitionTransactionRequest{Topic: "orders"})
	a.native("objects abandoned", &protocol.AbandonPurgesRequest{})
	_, err := a.Operator.TakeOverBucket(a.t.Context(), "", false)
	a.want("TakeOverBucket", err, "bucket taken over")

	const partition = `"Topics":[{"Topic":"orders","Partitions":[0]}]`
	number := dialKafka(a.t,
		a.Broker).roundTrip(&kmsg.MetadataRequest{Version: 4}).(*kmsg.MetadataResponse).Brokers[0].NodeID
	a.kafka("leader election requested", kmsg.ElectLeaders, partition)
	a.kafka("transaction aborted", kmsg.WriteTxnMarkers, `"Version":1,"Markers":[{"ProducerID":7,`+partition+`}]`)
	a.kafka("replica assignment changed", kmsg.AlterPartitionAssignments,
		fmt.Sprintf(`"Topics":[{"Topic":"table","Partitions":[{"Replicas":[%d]}]}]`, number))
	a.checked["kafkaalterpartitionreassignments"] = true // kmsg has another name for it
}

func (a *auditTrial) changeDeletedTopics() {
	keep := map[string]string{"deleted.topic.retention.ms": "86400000"}
	a.native("settings changed", &protocol.ClusterSettingsRequest{Settings: keep})
	a.native("topic deleted", &protocol.DeleteTopicRequest{Topic: "orders"})
	a.native("topic undeleted", &protocol.UndeleteTopicRequest{Topic: "orders"})
	a.native("topic deleted", &protocol.DeleteTopicRequest{Topic: "orders"})
	a.native("topic purged", &protocol.PurgeDeletedTopicRequest{Topic: "orders"})
	a.native(`"purge":true`, &protocol.DeleteTopicRequest{Topic: "table", Purge: true})
}

func (a *auditTrial) changeAccess() {
	const changed, mechanism = "users or ACLs changed", "SCRAM-SHA-256"
	key := bytes.Repeat([]byte{1}, 32)
	rules := []protocol.Rule{{User: "ann", Operation: "read", Resource: "topic", Name: "orders"}}
	revoked := []protocol.Revocation{{User: "eve", IssuedBefore: 1000}}
	a.native(changed, &protocol.PutUserRequest{
		User:        "ann",
		Credentials: []protocol.Credential{{Mechanism: mechanism, Iterations: 4096, Salt: key, SaltedPassword: key}},
	})
	a.native(changed, &protocol.RestoreUserRequest{ExportedUser: protocol.ExportedUser{
		User: "bob",
		Credentials: []protocol.StoredCredential{{Mechanism: mechanism, Iterations: 4096, Salt: key, StoredKey: key,
			ServerKey: key}},
	}})
	_, err := a.Operator.ExportMetadata(a.t.Context(), true)
	a.want("ExportMetadata", err, "credentials exported")
	a.native(changed, &protocol.PutRulesRequest{Rules: rules})
	a.native(changed, &protocol.DeleteRulesRequest{Rules: rules})
	a.native(changed, &protocol.DeleteUserRequest{User: "ann"})
	a.native("revocations changed", &protocol.RevokeCertificatesRequest{Revocations: revoked})
	a.native("revocations changed", &protocol.UnrevokeCertificatesRequest{Revocations: revoked})
	a.native("quotas changed", &protocol.AlterQuotasRequest{Changes: []protocol.QuotaChange{
		{Entity: protocol.QuotaEntity{User: "ann"}, Set: map[string]float64{"producer_byte_rate": 1e6}},
	}})

	const acl = `[{"ResourceType":"TOPIC","ResourceName":"orders","ResourcePatternType":"LITERAL","Principal":"User:bob",
		"Host":"*","Operation":"READ","PermissionType":"ALLOW"}]`
	a.kafka(changed, kmsg.CreateACLs, `"Version":1,"Creations":`+acl)
	a.kafka(changed, kmsg.DeleteACLs, `"Version":1,"Filters":`+acl)
	a.kafka(changed, kmsg.AlterUserSCRAMCredentials, `"Deletions":[{"Name":"bob","Mechanism":1}]`)
	a.kafka("quotas changed", kmsg.AlterClientQuotas,
		`"Entries":[{"Entity":[{"Type":"user","Name":"bob"}],"Ops":[{"Key":"producer_byte_rate","Value":1e6}]}]`)
}
