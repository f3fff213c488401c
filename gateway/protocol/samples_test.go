package protocol

import (
	"bytes"

	"troupe/partitions/id"
)

// sample is one message with every key set, none to its default.
type sample struct {
	name string
	Message
}

func sampleRecords() Records {
	w := NewRecordsWriter()
	w.Append(Record{Key: []byte("k"), Value: []byte("v"), Timestamp: 1700000000123, Offset: 41,
		Headers: []Header{{Name: "h", Value: []byte{1}}, {Name: "none"}}})
	w.Append(Record{Value: []byte{}, Timestamp: 1700000000124, Offset: 42})
	return w.Records()
}

func sampleRange() *Error {
	e := NewError(CodeOffsetOutOfRange, "orders/3: asked for 5, the log holds 10 to 20 (exclusive)")
	e.Details = Details{Asked: 5, LogStart: 10, LogEnd: 20}
	return e
}

func sampleLeader() *Error {
	e := NewError(CodeNotLeader, "orders/3: another broker leads")
	e.Details = Details{Leader: 0x1122334455667788, Gateway: "127.0.0.1:9642", Term: 3}
	return e
}

func sampleExportedTopic() ExportedTopic {
	return ExportedTopic{
		Topic: "orders", TopicID: 16, Created: 1700000000123, Partitions: 6, Settings: map[string]string{"replicas": "3"},
		Inherited: map[string]string{"retention.ms": "1000"}, Level: 4, InheritsRetention: true, LegacyPolicy: true,
		Backup: 0xb1, Phase: RestoreLoaded, Mirror: true,
	}
}

func sampleExportedGroup() ExportedGroup {
	return ExportedGroup{
		Group: "team", Settings: map[string]string{"consumer.session.timeout.ms": "50000"},
		ChosenBy: DeadLetterUser{User: "ann", Host: "10.0.0.7", Certified: true, Token: true, Groups: "dev"},
	}
}

func sampleExportedUser() ExportedUser {
	return ExportedUser{User: "ann", Credentials: []StoredCredential{
		{Mechanism: "SCRAM-SHA-256", Iterations: 4096, Salt: []byte("s"), StoredKey: Secret("k"), ServerKey: Secret("v")},
	}}
}

func sampleLimits() (l Limits) {
	for i, f := range l.Fields() {
		*f.Value = int64(i + 1)
	}
	return l
}

func sampleGroupPartitions() []GroupPartitions {
	return []GroupPartitions{{Topic: "orders", TopicID: 17, Partitions: []int32{3, 4}}}
}

func sampleGroupOffsets() []GroupOffset {
	return []GroupOffset{
		{Topic: "orders", TopicID: 17, Partition: 3, Offset: 41, Metadata: "half", Time: 1700000000000},
		{Topic: "orders", Partition: 4, Err: NewError(CodeUnknownTopic, "orders/4: there is none"), Offset: NoOffset, Time: NoTimestamp}}
}

func sampleRule() Rule {
	return Rule{User: "ann", Host: "10.0.0.7", Deny: true, Operation: "read", Resource: "topic", Name: "orders", Prefixed: true}
}

func samples() []sample {
	const node, other, cluster = id.Node(0x1122334455667788), id.Node(0x99), id.Cluster(0xcafe)
	large := bytes.Repeat([]byte("batch"), 2000) // long enough to be referenced instead of copied
	recovery := Recovery{At: 1700000000000, Node: node, Survivor: 6, Heir: 9, Assigned: 12, GivenUp: []id.Replica{7, 8}, Nodes: []id.Node{other, other}}
	return append([]sample{
		{"HelloRequest", &HelloRequest{Client: "troupe-go 1", Software: "troupe-go", Version: "v1.2.0"}},
		{"HelloResponse", &HelloResponse{Cluster: cluster, Node: node, Version: "1.0",
			APIs:   []APIVersions{{API: APIProduce, Name: "Produce", Min: 1, Max: 1}},
			Limits: sampleLimits()}},
		{"PingRequest", &PingRequest{}},
		{"PingResponse", &PingResponse{Now: 1700000000000}},
		{"MetadataRequest", &MetadataRequest{Topics: []string{"orders", "events"}}},
		{"MetadataResponse", &MetadataResponse{Cluster: cluster, Catalog: 12, Stale: true,
			Nodes: []MetadataNode{{Node: node, Gateway: "127.0.0.1:9642", Alive: true, Rack: "zone-a"}},
			Topics: []MetadataTopic{
				{Topic: "orders", TopicID: 17, Mirror: RestoreLoading, KeyIndex: "java", Partitions: []MetadataPartition{{Partition: 1, Leader: node, Term: 5, Replicas: []id.Node{node, other}}}},
				{Topic: "gone", Err: NewError(CodeUnknownTopic, "topic gone: there is none")}}}},
		{"DescribeClusterRequest", &DescribeClusterRequest{}},
		{"DescribeClusterResponse", &DescribeClusterResponse{Cluster: cluster, Epoch: "1-0000000734", Self: node, Catalog: 12, Topics: 3, Partitions: 18, Leaderless: 2, CatalogLeader: node,
			Level: 1, NextLevel: 2, Behind: []string{"broker 0000000000000003, which is away"},
			Notices: []string{"Kafka clients see one broker"}, UnderReplicated: 1,
			BrokenLinks: []BrokenLink{{A: 1, B: 2, Via: 3}}, CutOff: 4, CatalogCutOff: true,
			Nodes: []ClusterNode{{Node: node, Gateway: "127.0.0.1:9642", Version: "1.0", Alive: true, Problems: []string{"t1/0 is quarantined"},
				State: "draining", Rack: "north", Replicas: 7, Leaders: 2, AgeMillis: 1500, Number: 4, Kafka: "127.0.0.1:9092", Peer: "127.0.0.1:9643",
				CutOff: true, Demotions: []Demotion{{Cause: "slow", Since: 1700000000000, Evidence: "it is slow"}},
				DiskFree: 700, DiskTotal: 1000, DiskReserve: 50, UnderReplicated: 1}}}},
		{"PlanMovesRequest", &PlanMovesRequest{}},
		{"PlanMovesResponse", &PlanMovesResponse{Away: []id.Node{other}, SecondsLeft: 90, BalancingOff: true,
			Deleted: []DeletedReplicas{{Node: other, Replicas: 2}}, Copied: 4096, Hidden: 5, HiddenUnsettled: 3,
			Moving: []PlannedMove{{Topic: "orders", TopicID: 17, Partition: 1, Assigned: 30, From: []id.Node{node}, To: []id.Node{other}, Why: "moves", Bytes: 1}},
			Next:   []PlannedMove{{Topic: "orders", TopicID: 17, Partition: 2, Assigned: 20, From: []id.Node{node}, To: []id.Node{other}, Why: "balance", Bytes: 2}},
			Held:   []PlannedMove{{Topic: "orders", TopicID: 17, Partition: 3, Assigned: 20, From: []id.Node{other}, To: []id.Node{node}, Why: "balance", Bytes: 3}}}},
		{"AuthenticateRequest", &AuthenticateRequest{Mechanism: "SCRAM-SHA-256", Data: []byte("n,,n=ann,r=client")}},
		{"AuthenticateResponse", &AuthenticateResponse{Data: []byte("v=signature"), Done: true, LifetimeMillis: 60000}},
		{"CreateTopicRequest", &CreateTopicRequest{Topic: "orders", Partitions: 6, Settings: map[string]string{"retention.ms": "7d", "max.message.bytes": "2MiB"}}},
		{"CreateTopicResponse", &CreateTopicResponse{Topic: "orders", TopicID: 17, Partitions: 6, Catalog: 12}},
		{"ClusterSettingsRequest", &ClusterSettingsRequest{FromSource: true,
			Settings: map[string]string{"num.partitions": "6"}, Unset: []string{"log.retention.ms"}}},
		{"ClusterSettingsResponse", &ClusterSettingsResponse{Settings: map[string]string{"num.partitions": "6"},
			DefaultSettings: map[string]string{"deleted.topic.retention.ms": "0"}}},
		{"DeleteTopicRequest", &DeleteTopicRequest{Topic: "orders", TopicID: 17, Purge: true}},
		{"DeleteTopicResponse", &DeleteTopicResponse{TopicID: 17}},
		{"ListDeletedTopicsRequest", &ListDeletedTopicsRequest{Topic: "orders"}},
		{"ListDeletedTopicsResponse", &ListDeletedTopicsResponse{UndeleteMillis: 60000, Topics: []DeletedTopic{{
			Topic: "orders", TopicID: 17, Deleted: 1700000000000, Expires: 1700000060000, Partitions: 3, Records: 5, Bytes: 900, Uncounted: 1,
			Nodes: []id.Node{1}, DeletedBy: "ann",
		}}}},
		{"UndeleteTopicRequest", &UndeleteTopicRequest{Topic: "orders", TopicID: 17, NewName: "old", AllowNewReaders: true,
			Replace: true, KeepAs: "other", AllowSkips: true}},
		{"UndeleteTopicResponse", &UndeleteTopicResponse{Topic: "old", TopicID: 17, Catalog: 40,
			Replaced: "other", Consumers: `group "g"`, Unconfirmed: 1, Advice: &UndeleteAdvice{
				Rewind:       []GroupReset{{"g", []OffsetCommit{{"old", 17, 1, 5, "m"}}}},
				Uncommitted:  []GroupReset{{"h", []OffsetCommit{{"old", 17, 2, 7, "m"}}}},
				Disconnected: "a", FormerGroups: []string{"i"}, FormerReaders: "b", Incomplete: "c",
				Streams: []StreamsApplication{{"app", StreamsInput, []id.Offset{3}}}, Deleted: 9,
				Queues: []GroupReset{{"q", []OffsetCommit{{"old", 17, 2, 7, "m"}}}}, Newer: []string{"t18"},
			}}},
		{"PurgeDeletedTopicRequest", &PurgeDeletedTopicRequest{Topic: "orders", TopicID: 17}},
		{"PurgeDeletedTopicResponse", &PurgeDeletedTopicResponse{TopicID: 17}},
		{"DescribeTopicRequest", &DescribeTopicRequest{Topic: "orders", TopicID: 17, First: 1, Limit: 2, Replicas: true}},
		{"CompactRequest", &CompactRequest{Topic: "orders", TopicID: 17, Partitions: []int32{1, 3}}},
		{"CompactResponse", &CompactResponse{TopicID: 17, Partitions: []CompactedPartition{
			{Partition: 1, Point: 500}, {Partition: 3, Err: sampleLeader(), Point: NoOffset}}}},
		{"DescribeTopicResponse", &DescribeTopicResponse{Topic: "orders", TopicID: 17, Created: 1700000000000, Level: 2, UndeleteMillis: 60000,
			DueTimes:  "honored",
			Inherited: map[string]string{"flush.ms": "1"}, LegacyPolicy: true, SettingsHidden: true, Compacted: true, PartitionCount: 2,
			Mirror:   RestoreLoading,
			Settings: map[string]string{"retention.ms": "7d"},
			Partitions: []DescribedPartition{{Partition: 1, Leader: node, Role: "leader", Ready: true, Term: 3, LogStart: 4, HighWatermark: 500,
				Bytes: 9000, Segments: 2, Replicas: []id.Node{node}, Problem: "none really", CutOff: true, Gaps: id.Gaps{{First: 6, Next: 8}},
				Transactions: samplePartitionTransactions(), Compaction: sampleCompaction(),
				Tier:     &TierState{End: 300, Bytes: 70000, Segments: 3, ManifestTerm: 2, ManifestAttempt: 5, Backlog: 800, Problem: "the store is down", Orphans: 2},
				Assigned: 11, Settled: true, Members: []DescribedReplica{{Replica: 6, Node: node, Role: "voter", State: "behind", Match: 77, Lacks: 423, Compaction: sampleCompaction()}}, Recoveries: []Recovery{recovery}}}}},
		{"CompareReplicasRequest", &CompareReplicasRequest{Topic: "orders", TopicID: 17, Partition: 3, From: 5, End: 900, Scope: CompareScopeCompacted, FromOffset: 40}},
		{"CompareReplicasResponse", &CompareReplicasResponse{TopicID: 17, From: 5, Through: 80, End: 900, LogStart: 4, HighWatermark: 890, Offset: 70, Bytes: 4096,
			CompactedEnd: 600, NextOffset: 300, Records: 25, Pending: true, RetryAt: "127.0.0.1:9742",
			Replicas: []ComparedReplica{{Node: node, Replica: 6, Verdict: "differs", Index: 80, Offset: 70}, {Node: other, Replica: 7, Verdict: "uncompared", Offset: NoOffset, Reason: "away"}}}},
		{"InitProducerRequest", &InitProducerRequest{}},
		{"InitProducerResponse", &InitProducerResponse{Producer: 4000, Epoch: 1}},
		{"ProduceRequest", &ProduceRequest{Topic: "orders", TopicID: 17, Acks: AcksLeader, TransactionalID: "copier", DeleteKey: true, Partitions: []ProducePartition{
			{Partition: 3, Batch: large, ExpectEnd: 70},
			{Partition: 4, Records: sampleRecords(), ExpectEnd: NoOffset}}}},
		{"ProduceResponse", &ProduceResponse{TopicID: 17, Partitions: []ProducedPartition{
			{Partition: 3, BaseOffset: 70, AppendTime: 1700000000000, LogStart: 1, HighWatermark: 75, Term: 2, Duplicate: true},
			{Partition: 4, Err: &Error{Code: CodeThrottled, Name: "THROTTLED", Message: "busy", Retriable: true, Details: Details{WaitMillis: 100}},
				BaseOffset: NoOffset, AppendTime: NoTimestamp, LogStart: NoOffset, HighWatermark: NoOffset},
			{Partition: 5, Err: &Error{Code: CodeInvalidBatch, Name: "INVALID_BATCH", Message: "late", Details: Details{Record: 3, LatestTime: 1700003600000}},
				BaseOffset: NoOffset, AppendTime: NoTimestamp, LogStart: NoOffset, HighWatermark: NoOffset}}}},
		{"FetchRequest", &FetchRequest{MinBytes: 2, MaxBytes: 65536, WaitMillis: 250, Form: FormRecords, Isolation: ReadUncommitted, Rack: "zone-a", Partitions: []FetchPartition{
			{Topic: "orders", TopicID: 17, Partition: 3, Offset: 70, MaxBytes: 1000}}}},
		{"FetchResponse", &FetchResponse{Partitions: []FetchedPartition{
			{Topic: "orders", TopicID: 17, Partition: 3, LogStart: 1, HighWatermark: 75, StableOffset: 76, LogEnd: 80, Term: 2, Batches: [][]byte{large, []byte("small")}, NextOffset: 75},
			{Topic: "orders", TopicID: 17, Partition: 4, LogStart: 1, HighWatermark: 43, Term: 2, Records: sampleRecords(), NextOffset: 43},
			{Topic: "orders", TopicID: 17, Partition: 5, Err: sampleRange(), LogStart: 10, HighWatermark: 20, NextOffset: 5},
			{Topic: "orders", TopicID: 17, Partition: 6, HighWatermark: 20, Downloading: true,
				Err: &Error{Code: CodeNotReady, Name: "NOT_READY", Message: "cold", Retriable: true, Details: Details{ObjectStore: true}}},
			{Topic: "orders", TopicID: 17, Partition: 7, NextOffset: 40, Gaps: []id.Gap{{First: 30, Next: 40}}}}}},
		{"ListOffsetsRequest", &ListOffsetsRequest{Isolation: ReadUncommitted, Partitions: []OffsetPartition{
			{Topic: "orders", TopicID: 17, Partition: 3, At: OffsetAtTime, Time: 1700000000000},
			{Topic: "orders", Partition: 4, At: OffsetEarliest, Time: NoTimestamp}}}},
		{"ListOffsetsResponse", &ListOffsetsResponse{Partitions: []ListedOffset{
			{Topic: "orders", TopicID: 17, Partition: 3, Offset: 60, Time: 1700000000001, LogStart: 1, HighWatermark: 75, StableOffset: 76, LogEnd: 80, Term: 2},
			{Topic: "orders", Partition: 4, Err: NewError(CodeNotReady, "orders/4: opening"), Offset: NoOffset, Time: NoTimestamp, LogStart: NoOffset, HighWatermark: NoOffset}}}},
		{"AlterTopicRequest", &AlterTopicRequest{FromSource: true, RetentionFloor: 5000,
			Topic: "orders", TopicID: 17, Settings: map[string]string{"max.message.bytes": "2MiB"}, Unset: []string{"replicas"}}},
		{"AlterTopicResponse", &AlterTopicResponse{TopicID: 17, SettingsHidden: true, Settings: map[string]string{"max.message.bytes": "2097152"}}},
		{"AddPartitionsRequest", &AddPartitionsRequest{Topic: "orders", TopicID: 17, Partitions: 12}},
		{"AddPartitionsResponse", &AddPartitionsResponse{TopicID: 17, Partitions: 12, Catalog: 40}},
		{"DrainNodeRequest", &DrainNodeRequest{Node: node, AcceptFullDisks: true}},
		{"DrainNodeResponse", &DrainNodeResponse{}},
		{"DismissNodeRequest", &DismissNodeRequest{Node: other}},
		{"DismissNodeResponse", &DismissNodeResponse{}},
		{"AssignReplicasRequest", &AssignReplicasRequest{Topic: "orders", TopicID: 17, Partition: 3, Nodes: []id.Node{node, other},
			Replace: []id.Replica{6}, If: 11}},
		{"AssignReplicasResponse", &AssignReplicasResponse{TopicID: 17, Assigned: 12, Replicas: []id.Node{node, other}}},
		{"RecoverPartitionRequest", &RecoverPartitionRequest{Topic: "orders", TopicID: 17, Partition: 3, From: node, AcceptLoss: true, DryRun: true}},
		{"RecoverPartitionResponse", &RecoverPartitionResponse{TopicID: 17, Recovery: recovery, Plan: &RecoveryPlan{
			State: RecoveryPossible, Reason: "none", Unreachable: []id.Node{node}, Node: node, Damage: "entry 7 is corrupt",
			LastIndex: 9, LastTerm: 2, HighWatermark: 5, Compacted: true, TierEnd: 3, Fuller: node,
		}}},
		{"GroupHeartbeatRequest", &GroupHeartbeatRequest{Group: "billing", Member: "m1", Instance: "host-7", Epoch: 4, SessionMillis: 45_000, RebalanceMillis: 60_000,
			Topics: []string{"orders"}, Pattern: "eu-.*", Assignor: "range", Reads: sampleGroupPartitions(), WaitMillis: 3000}},
		{"GroupHeartbeatResponse", &GroupHeartbeatResponse{Member: "m1", Epoch: 5, HeartbeatMillis: 5000, Partitions: sampleGroupPartitions()}},
		{"LeaveGroupRequest", &LeaveGroupRequest{Group: "billing", Members: []LeavingMember{{Member: "m1", Instance: "host-7"}}}},
		{"LeaveGroupResponse", &LeaveGroupResponse{Members: []LeftMember{{Member: "m1", Instance: "host-7", Err: NewError(CodeUnknownMember, "m1: gone")}}}},
		{"CommitOffsetsRequest", &CommitOffsetsRequest{Group: "billing", Member: "m1", Instance: "host-7", Epoch: 5,
			TransactionalID: "copier", Producer: 1 << 52, ProducerEpoch: 3,
			Offsets: []OffsetCommit{{Topic: "orders", TopicID: 17, Partition: 3, Offset: 41, Metadata: "half"}}}},
		{"CommitOffsetsResponse", &CommitOffsetsResponse{Offsets: sampleGroupOffsets()}},
		{"GroupOffsetsRequest", &GroupOffsetsRequest{Group: "billing", Partitions: sampleGroupPartitions(), IgnorePending: true, Starts: true, Joined: true}},
		{"GroupOffsetsResponse", &GroupOffsetsResponse{Offsets: sampleGroupOffsets()}},
		{"DescribeGroupRequest", &DescribeGroupRequest{Group: "billing"}},
		{"DescribeGroupResponse", &DescribeGroupResponse{Kind: "heartbeat", State: "stable", Epoch: 5, Protocol: "sticky", IdleSince: 1431857103000, Members: []GroupMember{
			{Member: "m1", Instance: "host-7", Client: "troupe-go", Host: "127.0.0.1", Epoch: 5, Topics: []string{"orders"}, Pattern: "eu-.*", Partitions: sampleGroupPartitions(), Stopped: true,
				Streams: &StreamsMember{Process: "p1", Endpoint: "host-7:8080",
					Active: []StreamsTasks{{"0", []int32{0, 2}}}, Standby: []StreamsTasks{{"1", []int32{1}}}}}},
			Streams: &StreamsGroup{Inputs: []string{"orders"}, Statuses: []StreamsStatus{{"shutdown", "m1 has failed"}}}}},
		{"ListGroupsRequest", &ListGroupsRequest{}},
		{"ListGroupsResponse", &ListGroupsResponse{Groups: []ListedGroup{{Group: "billing", Kind: "heartbeat", State: "stable", Members: 3}}}},
		{"GroupLagRequest", &GroupLagRequest{Groups: []string{"billing"}, Topic: "orders", Partitions: true}},
		{"GroupLagResponse", &GroupLagResponse{Err: NewError(CodeUnavailable, "no coordinator"), Groups: []GroupLag{{
			Group: "billing", State: "stable", Members: 3, LagSum: LagSum{Lag: 9, Uncommitted: 2, Unknown: 1, Held: 4}, HiddenTopics: 1,
			Topics: []TopicLag{{Topic: "orders", LagSum: LagSum{Lag: 9, Uncommitted: 2, Unknown: 1, Held: 4},
				Partitions: []PartitionLag{{Partition: 1, Committed: 5, LogStart: 2, HighWatermark: 16, Skipped: 2, Held: 4}}}}}},
			Applications: []string{"counts"}}},
		{"DeleteGroupRequest", &DeleteGroupRequest{Group: "billing"}},
		{"DeleteGroupResponse", &DeleteGroupResponse{}},
		{"DeleteGroupOffsetsRequest", &DeleteGroupOffsetsRequest{Group: "billing", Partitions: sampleGroupPartitions()}},
		{"DeleteGroupOffsetsResponse", &DeleteGroupOffsetsResponse{Offsets: sampleGroupOffsets()}},
		{"InitTransactionsRequest", &InitTransactionsRequest{TransactionalID: "copier", TimeoutMillis: 10_000, Producer: 1 << 52, Epoch: 2}},
		{"InitTransactionsResponse", &InitTransactionsResponse{Producer: 1 << 52, Epoch: 3}},
		{"EndTransactionRequest", &EndTransactionRequest{TransactionalID: "copier", Producer: 1 << 52, Epoch: 3, Commit: true}},
		{"EndTransactionResponse", &EndTransactionResponse{Producer: 1 << 52, Epoch: 4}},
		{"ListTransactionsRequest", &ListTransactionsRequest{States: []string{"Ongoing"}, After: "billing"}},
		{"ListTransactionsResponse", &ListTransactionsResponse{Transactions: []Transaction{sampleTransaction(nil)}, More: true}},
		{"DescribeTransactionRequest", &DescribeTransactionRequest{TransactionalID: "copier"}},
		{"DescribeTransactionResponse", &DescribeTransactionResponse{sampleTransaction(sampleGroupPartitions())}},
		{"AbortTransactionRequest", &AbortTransactionRequest{TransactionalID: "copier", Number: 9}},
		{"AbortTransactionResponse", &AbortTransactionResponse{AbortedTransaction{ID: "copier", Number: 9}}},
		{"AbortPartitionTransactionRequest", &AbortPartitionTransactionRequest{Topic: "orders", TopicID: 17, Partition: 3, Number: 9}},
		{"AbortPartitionTransactionResponse", &AbortPartitionTransactionResponse{AbortedTransaction{ID: "copier", Number: 9, Orphan: true}}},
		{"ListUsersRequest", &ListUsersRequest{}},
		{"ListUsersResponse", &ListUsersResponse{Users: []ListedUser{{User: "ann", Credentials: []ListedCredential{{Mechanism: "SCRAM-SHA-256", Iterations: 4096}}}}}},
		{"PutUserRequest", &PutUserRequest{User: "ann", Credentials: []Credential{{Mechanism: "SCRAM-SHA-256", Iterations: 4096, Salt: []byte("salt"), SaltedPassword: Secret("key")}}}},
		{"PutUserResponse", &PutUserResponse{}},
		{"DeleteUserRequest", &DeleteUserRequest{User: "ann", Mechanisms: []string{"SCRAM-SHA-512"}}},
		{"DeleteUserResponse", &DeleteUserResponse{}},
		{"ListRulesRequest", &ListRulesRequest{}},
		{"ListRulesResponse", &ListRulesResponse{Rules: []Rule{sampleRule()}}},
		{"PutRulesRequest", &PutRulesRequest{Rules: []Rule{sampleRule()}, Restored: true, Source: 7}},
		{"PutRulesResponse", &PutRulesResponse{}},
		{"DeleteRulesRequest", &DeleteRulesRequest{Rules: []Rule{sampleRule()}}},
		{"DeleteRulesResponse", &DeleteRulesResponse{}},
		{"ExportMetadataRequest", &ExportMetadataRequest{Credentials: true}},
		{"ExportMetadataResponse", &ExportMetadataResponse{
			DefaultSettings: map[string]string{"deleted.topic.retention.ms": "0"},
			Cluster:         0xc1, Settings: map[string]string{"num.partitions": "6"}, Topics: []ExportedTopic{sampleExportedTopic()},
			Groups: []ExportedGroup{sampleExportedGroup()}, Rules: []Rule{sampleRule()},
			Users:       []ExportedUser{{"ann", sampleExportedUser().Credentials, []byte("s")}},
			Revocations: sampleRevocations(), Quotas: sampleQuotas(), RetiredMirrors: []RetiredMirror{{Topic: "old", Backup: 7}},
			CopiedRules: []CopiedRule{{sampleRule(), 7}}, CopiedUsers: []CopiedUser{{"ann", 7}},
		}},
		{"CopyOffsetsRequest", &CopyOffsetsRequest{Group: "billing", Force: true, DryRun: true, Offsets: []OffsetCommit{
			{Topic: "orders", TopicID: 16, Partition: 3, Offset: 40, Metadata: "m"},
		}}},
		{"CopyOffsetsResponse", &CopyOffsetsResponse{Offsets: []CopiedOffset{{Offset: 41, Own: true, Err: sampleLeader()}}}},
		{"RestoreUserRequest", &RestoreUserRequest{sampleExportedUser(), 7}},
		{"RestoreUserResponse", &RestoreUserResponse{Kept: true}},
		{"RestoreGroupRequest", &RestoreGroupRequest{sampleExportedGroup()}},
		{"RestoreGroupResponse", &RestoreGroupResponse{}},
		{"RestoreTopicRequest", &RestoreTopicRequest{sampleExportedTopic()}},
		{"RestoreTopicResponse", &RestoreTopicResponse{TopicID: 17, Phase: RestoreLoading}},
		{"RestoreRecordsRequest", &RestoreRecordsRequest{
			Topic: "orders", TopicID: 17, Partition: 3, From: 5, Next: 9, Batches: [][]byte{[]byte("a batch")},
		}},
		{"RestoreRecordsResponse", &RestoreRecordsResponse{HighWatermark: 9}},
		{"AdvanceRestoreRequest", &AdvanceRestoreRequest{Topic: "orders", TopicID: 17, Phase: RestoreLoaded}},
		{"AdvanceRestoreResponse", &AdvanceRestoreResponse{}},
		{"RegistryRequest", &RegistryRequest{
			Method: "POST", Path: "/subjects/orders-value/versions", Body: []byte(`{"schema":"\"int\""}`),
		}},
		{"RegistryResponse", &RegistryResponse{Status: 200, Body: []byte(`{"id":1}`)}},
		{"CheckRestoreRequest", &CheckRestoreRequest{
			Revocations: sampleRevocations(), Rules: []Rule{sampleRule()}, Users: []ExportedUser{sampleExportedUser()},
			Settings: map[string]string{"num.partitions": "6"}, Topics: []ExportedTopic{sampleExportedTopic()},
			Trimmed: []string{"orders"}, Groups: []ExportedGroup{sampleExportedGroup()},
			Quotas:  []QuotaChange{{Entity: sampleQuotas()[0].Entity, Set: sampleQuotas()[0].Values, Unset: []string{ConsumerByteRate}}},
			Commits: []RestoredReader{{"billing", []string{"orders"}}},
			Queues:  []RestoredReader{{"mail", []string{"orders"}}},
		}},
		{"CheckRestoreResponse", &CheckRestoreResponse{
			BatchBytes: 1, BatchRecords: 2, BatchHeaders: 3, RecordHeaders: 4, DecompressedBytes: 5,
		}},
		{"ListClientsRequest", &ListClientsRequest{Topic: "orders", User: "ann", ClientID: "billing"}},
		{"ListClientsResponse", &ListClientsResponse{Clients: []ListedClient{{
			User: "ann", ClientID: "billing", Address: "10.0.0.7", Protocol: "kafka", Software: "kgo", Version: "1.20",
			Connections: 2, ClosedMillis: 3,
			Writes:    []TopicTraffic{{Topic: "orders", IdleMillis: 4, Records: 5, RecordRate: 0.5, ByteRate: 60}},
			Reads:     []TopicTraffic{{Topic: "prices", IdleMillis: 6, Records: 7, RecordRate: 1.5, ByteRate: 80}},
			LastError: &ClientError{API: "Produce", Code: CodeThrottled, KafkaCode: 29, Topic: "orders", AgeMillis: 8},
		}}, Missing: []id.Node{3}, Truncated: true, HistoryMillis: 900_000}},
		{"ListQuotasRequest", &ListQuotasRequest{}},
		{"ListQuotasResponse", &ListQuotasResponse{Quotas: sampleQuotas()}},
		{"TakeOverBucketRequest", &TakeOverBucketRequest{URL: "s3://logs", AcceptLoss: true}},
		{"TakeOverBucketResponse", &TakeOverBucketResponse{URL: "s3://logs", Topics: []string{"orders"}}},
		{"RepairTierRequest", &RepairTierRequest{Topic: "orders", Partition: 3, ID: 7, Action: TierKeepLocal}},
		{"RepairTierResponse", &RepairTierResponse{Done: true, Changes: "rebuilt", Problem: "missing"}},
		{"AbandonPurgesRequest", &AbandonPurgesRequest{}},
		{"AbandonPurgesResponse", &AbandonPurgesResponse{Prefixes: []string{"s3://logs/c/t16/"}}},
		{"DemoteNodeRequest", &DemoteNodeRequest{Node: node}},
		{"DemoteNodeResponse", &DemoteNodeResponse{}},
		{"AlterQuotasRequest", &AlterQuotasRequest{Changes: []QuotaChange{
			{Entity: sampleQuotas()[0].Entity, Set: sampleQuotas()[0].Values, Unset: []string{ConsumerByteRate}},
		}}},
		{"AlterQuotasResponse", &AlterQuotasResponse{}},
		{"ListRevocationsRequest", &ListRevocationsRequest{}},
		{"ListRevocationsResponse", &ListRevocationsResponse{Revocations: sampleRevocations()}},
		{"RevokeCertificatesRequest", &RevokeCertificatesRequest{Revocations: sampleRevocations()}},
		{"RevokeCertificatesResponse", &RevokeCertificatesResponse{Revocations: sampleRevocations()}},
		{"UnrevokeCertificatesRequest", &UnrevokeCertificatesRequest{Revocations: sampleRevocations()}},
		{"UnrevokeCertificatesResponse", &UnrevokeCertificatesResponse{}},
		{"ReadKeyRequest", &ReadKeyRequest{Topic: "orders", TopicID: 17, Era: 2, Partition: 3, Key: []byte("k"), After: 3, Before: 90, NewestFirst: true, Limit: 10}},
		{"ReadKeyResponse", &ReadKeyResponse{TopicID: 17, Era: 2, Partition: 3, Records: keyRecords(), Next: 60, More: true, Current: true,
			Version: 60, Complete: true, Lost: true, Misplaced: 2}},
		{"AppendKeyRequest", &AppendKeyRequest{Topic: "orders", TopicID: 17, Era: 2, Partition: 3, Batch: []byte("batch"), IfVersion: 60, IfNew: true, DeleteKey: true}},
		{"AppendKeyResponse", &AppendKeyResponse{TopicID: 17, Era: 2, Partition: 3, Version: 61, Duplicate: true}},
		{"DescribeKeyIndexRequest", &DescribeKeyIndexRequest{Topic: "orders", TopicID: 17}},
		{"DescribeKeyIndexResponse", &DescribeKeyIndexResponse{Partitioner: "java", Partitions: []KeyIndexPartition{
			{Missing: 1, Bytes: 2, Misplaced: 3}, {Err: sampleRange()}}}},
		{"DeleteRecordsRequest", &DeleteRecordsRequest{FromSource: true, Partitions: []DeletePartition{
			{Topic: "orders", TopicID: 17, Partition: 3, Before: 60},
			{Topic: "orders", Partition: 4, Before: EverythingSoFar}}}},
		{"DeleteRecordsResponse", &DeleteRecordsResponse{Partitions: []DeletedRecords{
			{Topic: "orders", TopicID: 17, Partition: 3, LogStart: 60, HighWatermark: 75, Term: 2},
			{Topic: "orders", Partition: 4, Err: sampleRange(), LogStart: NoOffset, HighWatermark: NoOffset}}}},
	}, queueSamples()...)
}

func keyRecords() Records {
	w := NewRecordsWriter()
	w.Append(Record{Key: []byte("k"), Value: []byte("v"), Timestamp: 5, Offset: 60})
	return w.Records()
}

func sampleCompaction() *CompactionState {
	return &CompactionState{
		Point: 400, Purged: 100, Settled: 200, End: 300, Records: 40, Bytes: 2000, Segments: 1,
		LogBytes: 900, Running: true, Percent: 60, LastPass: 1700000001000, LastMillis: 25, Waiting: "no disk space",
	}
}

func sampleTransaction(partitions []GroupPartitions) Transaction {
	return Transaction{
		ID: "copier", State: "PrepareAbort", Producer: 1 << 52, Epoch: 3, Number: 9, TimeoutMillis: 10_000,
		Started: 1700000000000, Updated: 1700000010000, Cause: "timeout", Coordinator: 0x99, Partitions: partitions,
	}
}

func samplePartitionTransactions() *PartitionTransactions {
	return &PartitionTransactions{StableOffset: 490, ReadableEnd: 488, Open: 2, Oldest: OpenTransaction{
		ID: "copier", Producer: 1 << 52, Epoch: 3, Number: 9, First: 490, Started: 1700000000000,
	}}
}

func sampleQuotas() []Quota {
	return []Quota{
		{QuotaEntity{User: "ann", DefaultClientID: true}, map[string]float64{ProducerByteRate: 1 << 20, RequestPercentage: 0.5}},
		{QuotaEntity{DefaultUser: true, ClientID: "app"}, map[string]float64{ConsumerByteRate: 1}},
	}
}

func sampleRevocations() []Revocation {
	return []Revocation{
		{Serial: "0A1B", Issuer: "CN=Example CA", Subject: "CN=ann", Expires: 1800000000000, At: 1700000000000},
		{User: "ben", IssuedBefore: 1700000001000, At: 1700000000500},
	}
}

func (s sample) isRequest() bool { return s.name[len(s.name)-len("Request"):] == "Request" }

func (s sample) frame() Frame {
	if s.isRequest() {
		return EncodeRequest(7, s.Message)
	}
	return EncodeResponse(7, s.Message)
}

// empty returns a message of the same type with nothing set.
func (s sample) empty() Message {
	if s.isRequest() {
		return s.API().NewRequest()
	}
	return s.API().NewResponse()
}

// body returns the sample's encoded body.
func (s sample) body() Body {
	parse := func() (Body, error) {
		if s.isRequest() {
			_, body, err := ParseRequest(s.frame().Payload())
			return body, err
		}
		_, body, err := ParseResponse(s.frame().Payload())
		return body, err
	}
	body, err := parse()
	if err != nil {
		panic(err)
	}
	return body
}
