package client

import (
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Aliases for the types used in this package's API, so that programs need no other import.
type (
	// An Offset is the position of a record in its partition, starting at 0.
	Offset = id.Offset
	// A Node is a broker ID. It is formatted as 16 hexadecimal digits.
	Node = id.Node
	// An Index is the position of an entry in a partition's replicated log. Entries hold either
	// records or internal broker data.
	Index = id.Index

	// A Codec is a compression algorithm for record batches.
	Codec = batch.Codec
	// Acks is the acknowledgement required for a record to count as delivered.
	Acks = protocol.Acks

	// A Refusal is an error response from a broker, found in Error.Cause. Its Details field holds
	// related values, such as offsets and limits.
	Refusal = protocol.Error
	// A Code is a stable error code. It implements error, so it can be used as in errors.Is(err,
	// client.CodeTopicExists).
	Code = protocol.Code
	// An Outcome reports whether a failed request took effect.
	Outcome = protocol.Outcome

	// A Placement says in which partition each key of an indexed topic belongs.
	Placement = batch.Placement
	// The result of [Client.DescribeKeyIndex], and its part for one partition.
	DescribeKeyIndexResponse = protocol.DescribeKeyIndexResponse
	KeyIndexPartition        = protocol.KeyIndexPartition

	// Argument and result types of the methods for deleted topics.
	DeletedTopic              = protocol.DeletedTopic
	ListDeletedTopicsResponse = protocol.ListDeletedTopicsResponse
	UndeleteTopicRequest      = protocol.UndeleteTopicRequest
	UndeleteTopicResponse     = protocol.UndeleteTopicResponse

	// Argument and result types of the admin methods. See package protocol for their fields.
	AssignReplicasRequest   = protocol.AssignReplicasRequest
	AssignReplicasResponse  = protocol.AssignReplicasResponse
	CompactionState         = protocol.CompactionState
	CompareReplicasResponse = protocol.CompareReplicasResponse
	CreateTopicResponse     = protocol.CreateTopicResponse
	Credential              = protocol.Credential
	DeletedRecords          = protocol.DeletedRecords
	DescribeClusterResponse = protocol.DescribeClusterResponse
	DescribedPartition      = protocol.DescribedPartition
	DescribeTopicResponse   = protocol.DescribeTopicResponse
	DescribeGroupResponse   = protocol.DescribeGroupResponse
	GroupLag                = protocol.GroupLag
	GroupLagRequest         = protocol.GroupLagRequest
	GroupLagResponse        = protocol.GroupLagResponse
	GroupOffset             = protocol.GroupOffset
	LagSum                  = protocol.LagSum
	LeavingMember           = protocol.LeavingMember
	LeftMember              = protocol.LeftMember
	ListedCredential        = protocol.ListedCredential
	ListedGroup             = protocol.ListedGroup
	ListedOffset            = protocol.ListedOffset
	ListedUser              = protocol.ListedUser
	MetadataNode            = protocol.MetadataNode
	MetadataResponse        = protocol.MetadataResponse
	MetadataTopic           = protocol.MetadataTopic
	PartitionLag            = protocol.PartitionLag
	TopicLag                = protocol.TopicLag
	PlanMovesResponse       = protocol.PlanMovesResponse
	RecoverPartitionRequest = protocol.RecoverPartitionRequest
	Recovery                = protocol.Recovery
	RecoveryPlan            = protocol.RecoveryPlan
	Rule                    = protocol.Rule
	Secret                  = protocol.Secret

	AbortedTransaction     = protocol.AbortedTransaction
	GroupPartitions        = protocol.GroupPartitions
	OpenTransaction        = protocol.OpenTransaction
	PartitionTransactions  = protocol.PartitionTransactions
	TierAction             = protocol.TierAction
	RepairTierResponse     = protocol.RepairTierResponse
	TakeOverBucketResponse = protocol.TakeOverBucketResponse
	TierState              = protocol.TierState
	Transaction            = protocol.Transaction

	// The parts of a DescribeGroupResponse for a streams group.
	StreamsGroup  = protocol.StreamsGroup
	StreamsMember = protocol.StreamsMember
	StreamsStatus = protocol.StreamsStatus
	StreamsTasks  = protocol.StreamsTasks
)

// Compression codecs, for use with [WithCompression].
const (
	CodecNone   = batch.None
	CodecGzip   = batch.Gzip
	CodecSnappy = batch.Snappy
	CodecLZ4    = batch.LZ4
	CodecZstd   = batch.Zstd
)

// Acknowledgement levels, for use with [WithAcks].
const (
	AcksQuorum = protocol.AcksQuorum // stored on a majority of the replicas (acks=all); the default
	AcksLeader = protocol.AcksLeader // stored on the leader (acks=1)
	AcksNone   = protocol.AcksNone   // received by a broker (acks=0); no offset is returned
)

// Outcomes returned by [Error.Outcome].
const (
	NotDone = protocol.NotDone // the request did not take effect and never will
	Unknown = protocol.Unknown // the request may have taken effect, or may still do so
	Done    = protocol.Done    // an earlier attempt of the request took effect
)

// ParseCodec returns the codec with the given name: none, gzip, snappy, lz4 or zstd.
func ParseCodec(name string) (Codec, error) { return batch.ParseCodec(name) }

// PartitionOf returns the partition that [Client.Produce] chooses for key in a topic with the given
// number of partitions, which must be positive. The result matches Kafka's default partitioner.
// An indexed topic may have another: see [Client.KeyPlacement].
func PartitionOf(key []byte, partitions int32) int32 { return batch.PartitionFor(key, partitions) }

// Error codes. They are documented in docs/reference/PROTOCOL.md, and Code.Kind returns a code's
// properties.
const (
	CodeMalformed          = protocol.CodeMalformed
	CodeFrameTooLarge      = protocol.CodeFrameTooLarge
	CodeHelloRequired      = protocol.CodeHelloRequired
	CodeUnknownAPI         = protocol.CodeUnknownAPI
	CodeUnsupportedVersion = protocol.CodeUnsupportedVersion
	CodeInvalidRequest     = protocol.CodeInvalidRequest
	CodeInternal           = protocol.CodeInternal
	CodeTimedOut           = protocol.CodeTimedOut
	CodeUnknownTopic       = protocol.CodeUnknownTopic
	CodeTopicRecreated     = protocol.CodeTopicRecreated
	CodeTopicExists        = protocol.CodeTopicExists
	CodeInvalidTopicName   = protocol.CodeInvalidTopicName
	CodeInvalidSetting     = protocol.CodeInvalidSetting
	CodeInvalidPartitions  = protocol.CodeInvalidPartitions
	CodeTooManyTopics      = protocol.CodeTooManyTopics
	CodeTooFewBrokers      = protocol.CodeTooFewBrokers
	CodeInvalidAssignment  = protocol.CodeInvalidAssignment
	CodeAssignmentChanged  = protocol.CodeAssignmentChanged
	CodeNotLeader          = protocol.CodeNotLeader
	CodeNotReady           = protocol.CodeNotReady
	CodeThrottled          = protocol.CodeThrottled
	CodeOutcomeUnknown     = protocol.CodeOutcomeUnknown
	CodeUnavailable        = protocol.CodeUnavailable
	CodeDamaged            = protocol.CodeDamaged
	CodeDiskFull           = protocol.CodeDiskFull
	CodeStaleLeader        = protocol.CodeStaleLeader
	CodeOffsetOutOfRange   = protocol.CodeOffsetOutOfRange
	CodeOffsetMismatch     = protocol.CodeOffsetMismatch
	CodeDuplicate          = protocol.CodeDuplicate
	CodeOutOfOrderSequence = protocol.CodeOutOfOrderSequence
	CodeUnknownProducer    = protocol.CodeUnknownProducer
	CodeFencedProducer     = protocol.CodeFencedProducer
	CodeInvalidBatch       = protocol.CodeInvalidBatch
	CodeBatchTooLarge      = protocol.CodeBatchTooLarge
	CodeUnknownBroker      = protocol.CodeUnknownBroker
	CodeBrokerInUse        = protocol.CodeBrokerInUse
	CodeMoveUnderWay       = protocol.CodeMoveUnderWay
	CodeNotRecoverable     = protocol.CodeNotRecoverable
	CodeNotCompacted       = protocol.CodeNotCompacted
	CodeTopicGainsReaders  = protocol.CodeTopicGainsReaders
	CodeTopicHasConsumers  = protocol.CodeTopicHasConsumers
	CodeInvalidGroup       = protocol.CodeInvalidGroup
	CodeUnknownGroup       = protocol.CodeUnknownGroup
	CodeGroupInUse         = protocol.CodeGroupInUse
	CodeGroupFull          = protocol.CodeGroupFull
	CodeOtherGroupKind     = protocol.CodeOtherGroupKind
	CodeUnknownMember      = protocol.CodeUnknownMember
	CodeStaleMember        = protocol.CodeStaleMember
	CodeInstanceInUse      = protocol.CodeInstanceInUse
	CodeInvalidSession     = protocol.CodeInvalidSession
	CodeMetadataTooLong    = protocol.CodeMetadataTooLong
	CodeTopicSubscribed    = protocol.CodeTopicSubscribed
	CodeTooManyGroups      = protocol.CodeTooManyGroups
	CodeTLSRequired        = protocol.CodeTLSRequired
	CodeUnknownUser        = protocol.CodeUnknownUser
	CodeInvalidUser        = protocol.CodeInvalidUser
	CodeInvalidCredential  = protocol.CodeInvalidCredential
	CodeInvalidRule        = protocol.CodeInvalidRule
	CodeTooManyUsers       = protocol.CodeTooManyUsers
	CodeInvalidRevocation  = protocol.CodeInvalidRevocation
	CodeTooManyRevocations = protocol.CodeTooManyRevocations
	CodeInvalidQuota       = protocol.CodeInvalidQuota
	CodeTooManyQuotas      = protocol.CodeTooManyQuotas

	CodeTopicProtected        = protocol.CodeTopicProtected
	CodeTopicDeletionDisabled = protocol.CodeTopicDeletionDisabled
	CodeTooManyRules          = protocol.CodeTooManyRules
	CodeLoginRequired         = protocol.CodeLoginRequired
	CodeLoginFailed           = protocol.CodeLoginFailed
	CodeNotAuthorized         = protocol.CodeNotAuthorized
	CodeUpgradeNeeded         = protocol.CodeUpgradeNeeded

	CodeInvalidTransactionalID    = protocol.CodeInvalidTransactionalID
	CodeUnknownTransactionalID    = protocol.CodeUnknownTransactionalID
	CodeInvalidTransactionTimeout = protocol.CodeInvalidTransactionTimeout
	CodeTransactionState          = protocol.CodeTransactionState
	CodeTransactionBusy           = protocol.CodeTransactionBusy
	CodeProducerMismatch          = protocol.CodeProducerMismatch
	CodeTooManyTransactions       = protocol.CodeTooManyTransactions

	CodeUnknownQueue   = protocol.CodeUnknownQueue
	CodeQueueExists    = protocol.CodeQueueExists
	CodeQueueInUse     = protocol.CodeQueueInUse
	CodeQueueLimit     = protocol.CodeQueueLimit
	CodeLockLost       = protocol.CodeLockLost
	CodeRecordFinished = protocol.CodeRecordFinished

	CodeNotIndexed      = protocol.CodeNotIndexed
	CodeVersionMismatch = protocol.CodeVersionMismatch
	CodeMisplacedKeys   = protocol.CodeMisplacedKeys
)
