package protocol

import "strconv"

// API identifies a type of request. Numbers are never reused, and the gaps are reserved.
type API uint16

// The APIs.
const (
	APIHello              API = 1
	APIPing               API = 2
	APIMetadata           API = 3
	APIDescribeCluster    API = 4
	APIDrainNode          API = 5
	APIDismissNode        API = 6
	APIPlanMoves          API = 7
	APIAuthenticate       API = 8
	APIClusterSettings    API = 9
	APICreateTopic        API = 10
	APIDeleteTopic        API = 11
	APIDescribeTopic      API = 12
	APIAlterTopic         API = 13
	APIAssignReplicas     API = 14
	APIRecoverPartition   API = 15
	APICompareReplicas    API = 16
	APIAddPartitions      API = 17
	APIInitProducer       API = 20
	APIProduce            API = 21
	APIFetch              API = 22
	APIListOffsets        API = 23
	APIDeleteRecords      API = 24
	APIReadKey            API = 25
	APIAppendKey          API = 26
	APIDescribeKeyIndex   API = 27
	APIGroupHeartbeat     API = 30
	APILeaveGroup         API = 31
	APICommitOffsets      API = 32
	APIGroupOffsets       API = 33
	APIDescribeGroup      API = 34
	APIListGroups         API = 35
	APIDeleteGroup        API = 36
	APIDeleteGroupOffsets API = 37
	APIListUsers          API = 40
	APIPutUser            API = 41
	APIDeleteUser         API = 42
	APIListRules          API = 43
	APIPutRules           API = 44
	APIDeleteRules        API = 45

	APIListRevocations      API = 46
	APIRevokeCertificates   API = 47
	APIUnrevokeCertificates API = 48

	APIExportMetadata API = 50
	APIRestoreUser    API = 51
	APIRestoreGroup   API = 52
	APIRestoreTopic   API = 53
	APIRestoreRecords API = 54
	APIAdvanceRestore API = 55
	APIGroupLag       API = 56
	APICompact        API = 57

	APIInitTransactions          API = 58
	APIEndTransaction            API = 59
	APIListTransactions          API = 60
	APIDescribeTransaction       API = 61
	APIAbortTransaction          API = 62
	APIAbortPartitionTransaction API = 63

	APIAcquire       API = 64
	APIAcknowledge   API = 65
	APICreateQueue   API = 66
	APIAlterQueue    API = 67
	APIListQueues    API = 68
	APIDescribeQueue API = 69
	APIResetQueue    API = 70
	APIRedriveQueue  API = 71
	APIDeleteQueue   API = 72

	APICheckRestore API = 73
	APIRegistry     API = 74

	APIListQuotas  API = 80
	APIAlterQuotas API = 81

	APIListDeadLetters API = 90
	APIRedriveLetters  API = 91

	APITakeOverBucket API = 100
	APIRepairTier     API = 101
	APIAbandonPurges  API = 102

	APICopyOffsets API = 110

	APIListDeletedTopics API = 114
	APIUndeleteTopic     API = 115
	APIPurgeDeletedTopic API = 116

	APIDemoteNode API = 120

	APIListClients API = 125
)

// apis lists the APIs in numerical order. Each has the versions 1 to max.
var apis = []struct {
	api      API
	name     string
	max      uint16
	request  func() Message
	response func() Message
}{
	{APIHello, "Hello", 1, func() Message { return new(HelloRequest) }, func() Message { return new(HelloResponse) }},
	{APIPing, "Ping", 1, func() Message { return new(PingRequest) }, func() Message { return new(PingResponse) }},
	{APIMetadata, "Metadata", 4, func() Message { return new(MetadataRequest) }, func() Message { return new(MetadataResponse) }},
	{APIDescribeCluster, "DescribeCluster", 8, func() Message { return new(DescribeClusterRequest) }, func() Message { return new(DescribeClusterResponse) }},
	{APIDrainNode, "DrainNode", 1, func() Message { return new(DrainNodeRequest) }, func() Message { return new(DrainNodeResponse) }},
	{APIDismissNode, "DismissNode", 1, func() Message { return new(DismissNodeRequest) }, func() Message { return new(DismissNodeResponse) }},
	{APIPlanMoves, "PlanMoves", 4, func() Message { return new(PlanMovesRequest) }, func() Message { return new(PlanMovesResponse) }},
	{APIAuthenticate, "Authenticate", 1, func() Message { return new(AuthenticateRequest) }, func() Message { return new(AuthenticateResponse) }},
	{APIClusterSettings, "ClusterSettings", 3, func() Message { return new(ClusterSettingsRequest) }, func() Message { return new(ClusterSettingsResponse) }},
	{APICreateTopic, "CreateTopic", 2, func() Message { return new(CreateTopicRequest) }, func() Message { return new(CreateTopicResponse) }},
	{APIDeleteTopic, "DeleteTopic", 2, func() Message { return new(DeleteTopicRequest) }, func() Message { return new(DeleteTopicResponse) }},
	{APIDescribeTopic, "DescribeTopic", 14, func() Message { return new(DescribeTopicRequest) }, func() Message { return new(DescribeTopicResponse) }},
	{APIAlterTopic, "AlterTopic", 4, func() Message { return new(AlterTopicRequest) }, func() Message { return new(AlterTopicResponse) }},
	{APIAssignReplicas, "AssignReplicas", 1, func() Message { return new(AssignReplicasRequest) }, func() Message { return new(AssignReplicasResponse) }},
	{APIRecoverPartition, "RecoverPartition", 3, func() Message { return new(RecoverPartitionRequest) }, func() Message { return new(RecoverPartitionResponse) }},
	{APICompareReplicas, "CompareReplicas", 2, func() Message { return new(CompareReplicasRequest) }, func() Message { return new(CompareReplicasResponse) }},
	{APIAddPartitions, "AddPartitions", 1, func() Message { return new(AddPartitionsRequest) }, func() Message { return new(AddPartitionsResponse) }},
	{APIInitProducer, "InitProducer", 1, func() Message { return new(InitProducerRequest) }, func() Message { return new(InitProducerResponse) }},
	{APIProduce, "Produce", 3, func() Message { return new(ProduceRequest) }, func() Message { return new(ProduceResponse) }},
	{APIFetch, "Fetch", 3, func() Message { return new(FetchRequest) }, func() Message { return new(FetchResponse) }},
	{APIListOffsets, "ListOffsets", 2, func() Message { return new(ListOffsetsRequest) }, func() Message { return new(ListOffsetsResponse) }},
	{APIDeleteRecords, "DeleteRecords", 2, func() Message { return new(DeleteRecordsRequest) }, func() Message { return new(DeleteRecordsResponse) }},
	{APIReadKey, "ReadKey", 1, func() Message { return new(ReadKeyRequest) }, func() Message { return new(ReadKeyResponse) }},
	{APIAppendKey, "AppendKey", 1, func() Message { return new(AppendKeyRequest) }, func() Message { return new(AppendKeyResponse) }},
	{APIDescribeKeyIndex, "DescribeKeyIndex", 1, func() Message { return new(DescribeKeyIndexRequest) }, func() Message { return new(DescribeKeyIndexResponse) }},
	{APIGroupHeartbeat, "GroupHeartbeat", 1, func() Message { return new(GroupHeartbeatRequest) }, func() Message { return new(GroupHeartbeatResponse) }},
	{APILeaveGroup, "LeaveGroup", 1, func() Message { return new(LeaveGroupRequest) }, func() Message { return new(LeaveGroupResponse) }},
	{APICommitOffsets, "CommitOffsets", 2, func() Message { return new(CommitOffsetsRequest) }, func() Message { return new(CommitOffsetsResponse) }},
	{APIGroupOffsets, "GroupOffsets", 3, func() Message { return new(GroupOffsetsRequest) }, func() Message { return new(GroupOffsetsResponse) }},
	{APIDescribeGroup, "DescribeGroup", 1, func() Message { return new(DescribeGroupRequest) }, func() Message { return new(DescribeGroupResponse) }},
	{APIListGroups, "ListGroups", 1, func() Message { return new(ListGroupsRequest) }, func() Message { return new(ListGroupsResponse) }},
	{APIDeleteGroup, "DeleteGroup", 1, func() Message { return new(DeleteGroupRequest) }, func() Message { return new(DeleteGroupResponse) }},
	{APIDeleteGroupOffsets, "DeleteGroupOffsets", 1, func() Message { return new(DeleteGroupOffsetsRequest) }, func() Message { return new(DeleteGroupOffsetsResponse) }},
	{APIListUsers, "ListUsers", 1, func() Message { return new(ListUsersRequest) }, func() Message { return new(ListUsersResponse) }},
	{APIPutUser, "PutUser", 1, func() Message { return new(PutUserRequest) }, func() Message { return new(PutUserResponse) }},
	{APIDeleteUser, "DeleteUser", 1, func() Message { return new(DeleteUserRequest) }, func() Message { return new(DeleteUserResponse) }},
	{APIListRules, "ListRules", 1, func() Message { return new(ListRulesRequest) }, func() Message { return new(ListRulesResponse) }},
	{APIPutRules, "PutRules", 1, func() Message { return new(PutRulesRequest) }, func() Message { return new(PutRulesResponse) }},
	{APIDeleteRules, "DeleteRules", 1, func() Message { return new(DeleteRulesRequest) }, func() Message { return new(DeleteRulesResponse) }},
	{APIListRevocations, "ListRevocations", 1, func() Message { return new(ListRevocationsRequest) }, func() Message { return new(ListRevocationsResponse) }},
	{APIRevokeCertificates, "RevokeCertificates", 1, func() Message { return new(RevokeCertificatesRequest) }, func() Message { return new(RevokeCertificatesResponse) }},
	{APIUnrevokeCertificates, "UnrevokeCertificates", 1, func() Message { return new(UnrevokeCertificatesRequest) }, func() Message { return new(UnrevokeCertificatesResponse) }},
	{APIExportMetadata, "ExportMetadata", 3, func() Message { return new(ExportMetadataRequest) }, func() Message { return new(ExportMetadataResponse) }},
	{APIRestoreUser, "RestoreUser", 1, func() Message { return new(RestoreUserRequest) }, func() Message { return new(RestoreUserResponse) }},
	{APIRestoreGroup, "RestoreGroup", 1, func() Message { return new(RestoreGroupRequest) }, func() Message { return new(RestoreGroupResponse) }},
	{APIRestoreTopic, "RestoreTopic", 2, func() Message { return new(RestoreTopicRequest) }, func() Message { return new(RestoreTopicResponse) }},
	{APIRestoreRecords, "RestoreRecords", 1, func() Message { return new(RestoreRecordsRequest) }, func() Message { return new(RestoreRecordsResponse) }},
	{APIAdvanceRestore, "AdvanceRestore", 1, func() Message { return new(AdvanceRestoreRequest) }, func() Message { return new(AdvanceRestoreResponse) }},
	{APIGroupLag, "GroupLag", 2, func() Message { return new(GroupLagRequest) }, func() Message { return new(GroupLagResponse) }},
	{APICompact, "Compact", 1, func() Message { return new(CompactRequest) }, func() Message { return new(CompactResponse) }},
	{APIInitTransactions, "InitTransactions", 1, func() Message { return new(InitTransactionsRequest) },
		func() Message { return new(InitTransactionsResponse) }},
	{APIEndTransaction, "EndTransaction", 1, func() Message { return new(EndTransactionRequest) },
		func() Message { return new(EndTransactionResponse) }},
	{APIListTransactions, "ListTransactions", 1, func() Message { return new(ListTransactionsRequest) },
		func() Message { return new(ListTransactionsResponse) }},
	{APIDescribeTransaction, "DescribeTransaction", 1, func() Message { return new(DescribeTransactionRequest) },
		func() Message { return new(DescribeTransactionResponse) }},
	{APIAbortTransaction, "AbortTransaction", 1, func() Message { return new(AbortTransactionRequest) },
		func() Message { return new(AbortTransactionResponse) }},
	{APIAbortPartitionTransaction, "AbortPartitionTransaction", 1, func() Message { return new(AbortPartitionTransactionRequest) },
		func() Message { return new(AbortPartitionTransactionResponse) }},
	{APIAcquire, "Acquire", 1, func() Message { return new(AcquireRequest) },
		func() Message { return new(AcquireResponse) }},
	{APIAcknowledge, "Acknowledge", 1, func() Message { return new(AcknowledgeRequest) },
		func() Message { return new(AcknowledgeResponse) }},
	{APICreateQueue, "CreateQueue", 1, func() Message { return new(CreateQueueRequest) },
		func() Message { return new(CreateQueueResponse) }},
	{APIAlterQueue, "AlterQueue", 1, func() Message { return new(AlterQueueRequest) },
		func() Message { return new(AlterQueueResponse) }},
	{APIListQueues, "ListQueues", 1, func() Message { return new(ListQueuesRequest) },
		func() Message { return new(ListQueuesResponse) }},
	{APIDescribeQueue, "DescribeQueue", 1, func() Message { return new(DescribeQueueRequest) },
		func() Message { return new(DescribeQueueResponse) }},
	{APIResetQueue, "ResetQueue", 1, func() Message { return new(ResetQueueRequest) },
		func() Message { return new(ResetQueueResponse) }},
	{APIRedriveQueue, "RedriveQueue", 1, func() Message { return new(RedriveQueueRequest) },
		func() Message { return new(RedriveQueueResponse) }},
	{APIDeleteQueue, "DeleteQueue", 1, func() Message { return new(DeleteQueueRequest) },
		func() Message { return new(DeleteQueueResponse) }},
	{APICheckRestore, "CheckRestore", 2, func() Message { return new(CheckRestoreRequest) },
		func() Message { return new(CheckRestoreResponse) }},
	{APIRegistry, "Registry", 1, func() Message { return new(RegistryRequest) },
		func() Message { return new(RegistryResponse) }},
	{APIListQuotas, "ListQuotas", 1, func() Message { return new(ListQuotasRequest) },
		func() Message { return new(ListQuotasResponse) }},
	{APIAlterQuotas, "AlterQuotas", 1, func() Message { return new(AlterQuotasRequest) },
		func() Message { return new(AlterQuotasResponse) }},
	{APIListDeadLetters, "ListDeadLetters", 1, func() Message { return new(ListDeadLettersRequest) },
		func() Message { return new(ListDeadLettersResponse) }},
	{APIRedriveLetters, "RedriveLetters", 1, func() Message { return new(RedriveLettersRequest) },
		func() Message { return new(RedriveLettersResponse) }},
	{APITakeOverBucket, "TakeOverBucket", 1, func() Message { return new(TakeOverBucketRequest) },
		func() Message { return new(TakeOverBucketResponse) }},
	{APIRepairTier, "RepairTier", 1, func() Message { return new(RepairTierRequest) },
		func() Message { return new(RepairTierResponse) }},
	{APIAbandonPurges, "AbandonPurges", 1, func() Message { return new(AbandonPurgesRequest) },
		func() Message { return new(AbandonPurgesResponse) }},
	{APICopyOffsets, "CopyOffsets", 1, func() Message { return new(CopyOffsetsRequest) },
		func() Message { return new(CopyOffsetsResponse) }},
	{APIListDeletedTopics, "ListDeletedTopics", 1, func() Message { return new(ListDeletedTopicsRequest) },
		func() Message { return new(ListDeletedTopicsResponse) }},
	{APIUndeleteTopic, "UndeleteTopic", 1, func() Message { return new(UndeleteTopicRequest) },
		func() Message { return new(UndeleteTopicResponse) }},
	{APIPurgeDeletedTopic, "PurgeDeletedTopic", 1, func() Message { return new(PurgeDeletedTopicRequest) },
		func() Message { return new(PurgeDeletedTopicResponse) }},
	{APIDemoteNode, "DemoteNode", 1, func() Message { return new(DemoteNodeRequest) },
		func() Message { return new(DemoteNodeResponse) }},
	{APIListClients, "ListClients", 1, func() Message { return new(ListClientsRequest) },
		func() Message { return new(ListClientsResponse) }},
}

// String returns the API's name, or its number if it has none.
func (a API) String() string {
	for i := range apis {
		if apis[i].api == a {
			return apis[i].name
		}
	}
	return "API " + strconv.Itoa(int(a))
}

// MaxVersion returns the newest version of the API, or 0 if there is no such API.
func (a API) MaxVersion() uint16 {
	for i := range apis {
		if apis[i].api == a {
			return apis[i].max
		}
	}
	return 0
}

// NewRequest returns an empty request of the API, to be decoded into, or nil if there is no such API.
func (a API) NewRequest() Message {
	for i := range apis {
		if apis[i].api == a {
			return apis[i].request()
		}
	}
	return nil
}

// NewResponse returns an empty response of the API, to be decoded into, or nil if there is no such API.
func (a API) NewResponse() Message {
	for i := range apis {
		if apis[i].api == a {
			return apis[i].response()
		}
	}
	return nil
}

// Versions returns every API with its versions, as reported by Hello.
func Versions() []APIVersions {
	list := make([]APIVersions, len(apis))
	for i, a := range apis {
		list[i] = APIVersions{API: a.api, Name: a.name, Min: 1, Max: a.max}
	}
	return list
}
