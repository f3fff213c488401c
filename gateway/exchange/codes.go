package exchange

import (
	"errors"

	"troupe/gateway/access"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
)

// Codes maps the sentinel errors of the packages behind the gateway to protocol codes. The first
// sentinel that an error wraps decides.
var Codes = []struct {
	Sentinel error
	Code     protocol.Code
}{
	// This comes first, because an unknown outcome also wraps its cause, which alone could mean
	// "not done".
	{partitions.ErrOutcomeUnknown, protocol.CodeOutcomeUnknown},
	{access.ErrNotAuthorized, protocol.CodeNotAuthorized},
	{partitions.ErrNotLeader, protocol.CodeNotLeader},
	{partitions.ErrStaleLeader, protocol.CodeStaleLeader},
	{partitions.ErrNotReady, protocol.CodeNotReady},
	{partitions.ErrThrottled, protocol.CodeThrottled},
	// This precedes ErrOffsetOutOfRange: a damaged log that has shrunk must not make a client reset
	// its offset.
	{partitions.ErrDamaged, protocol.CodeDamaged},
	{partitions.ErrOffsetOutOfRange, protocol.CodeOffsetOutOfRange},
	{partitions.ErrOffsetMismatch, protocol.CodeOffsetMismatch},
	{partitions.ErrDuplicate, protocol.CodeDuplicate},
	{partitions.ErrOutOfOrderSequence, protocol.CodeOutOfOrderSequence},
	{partitions.ErrUnknownProducer, protocol.CodeUnknownProducer},
	{partitions.ErrFencedProducer, protocol.CodeFencedProducer},
	{partitions.ErrInvalidBatch, protocol.CodeInvalidBatch},
	{partitions.ErrBatchTooLarge, protocol.CodeBatchTooLarge},
	{partitions.ErrUnavailable, protocol.CodeUnavailable},
	{partitions.ErrDiskFull, protocol.CodeDiskFull},
	{partitions.ErrUnknownTopic, protocol.CodeUnknownTopic},
	{partitions.ErrTopicRecreated, protocol.CodeTopicRecreated},

	// The log did not open, so nothing was proposed to it.
	{partitions.ErrMisplaced, protocol.CodeUnavailable},
	{partitions.ErrNewer, protocol.CodeUnavailable},
	{partitions.ErrMalformed, protocol.CodeUnavailable},
	// The log failed or closed during the request, which may have been written.
	{partitions.ErrPoisoned, protocol.CodeOutcomeUnknown},
	{partitions.ErrClosed, protocol.CodeOutcomeUnknown},

	{catalog.ErrTopicExists, protocol.CodeTopicExists},
	{catalog.ErrNewReaders, protocol.CodeTopicGainsReaders},
	{catalog.ErrInvalidName, protocol.CodeInvalidTopicName},
	{catalog.ErrInvalidSetting, protocol.CodeInvalidSetting},
	{catalog.ErrInvalidPartitions, protocol.CodeInvalidPartitions},
	{catalog.ErrTooMany, protocol.CodeTooManyTopics},
	{catalog.ErrTooFewNodes, protocol.CodeTooFewBrokers},
	{catalog.ErrInvalidAssignment, protocol.CodeInvalidAssignment},
	{catalog.ErrAssignmentChanged, protocol.CodeAssignmentChanged},
	{catalog.ErrMoveUnderWay, protocol.CodeMoveUnderWay},
	{catalog.ErrUnknownNode, protocol.CodeUnknownBroker},
	{catalog.ErrNodeInUse, protocol.CodeBrokerInUse},
	{partitions.ErrNotRecoverable, protocol.CodeNotRecoverable},
	{partitions.ErrNotCompacted, protocol.CodeNotCompacted},
	{ErrNotIndexed, protocol.CodeNotIndexed},
	{catalog.ErrUnknownUser, protocol.CodeUnknownUser},
	{catalog.ErrInvalidUser, protocol.CodeInvalidUser},
	{catalog.ErrInvalidCredential, protocol.CodeInvalidCredential},
	{catalog.ErrInvalidRule, protocol.CodeInvalidRule},
	{catalog.ErrTooManyUsers, protocol.CodeTooManyUsers},
	{catalog.ErrTooManyRules, protocol.CodeTooManyRules},
	{catalog.ErrInvalidRevocation, protocol.CodeInvalidRevocation},
	{catalog.ErrTooManyRevocations, protocol.CodeTooManyRevocations},
	{catalog.ErrInvalidQuota, protocol.CodeInvalidQuota},
	{catalog.ErrTooManyQuotas, protocol.CodeTooManyQuotas},
	{catalog.ErrProtected, protocol.CodeTopicProtected},
	{catalog.ErrDeletionDisabled, protocol.CodeTopicDeletionDisabled},

	{groups.ErrInvalidGroup, protocol.CodeInvalidGroup},
	{groups.ErrGroupInUse, protocol.CodeGroupInUse},
	{groups.ErrGroupFull, protocol.CodeGroupFull},
	{groups.ErrTooManyGroups, protocol.CodeTooManyGroups},
	{groups.ErrOtherProtocol, protocol.CodeOtherGroupKind},
	{groups.ErrUnknownMember, protocol.CodeUnknownMember},
	{groups.ErrFencedMember, protocol.CodeUnknownMember},
	{groups.ErrStaleEpoch, protocol.CodeStaleMember},
	{groups.ErrHeartbeatDue, protocol.CodeStaleMember},
	{groups.ErrRebalancing, protocol.CodeStaleMember},
	{groups.ErrUnknownGroup, protocol.CodeUnknownGroup}, // after ErrStaleEpoch: a commit to a deleted group is both
	{groups.ErrInstanceInUse, protocol.CodeInstanceInUse},
	{groups.ErrFencedInstance, protocol.CodeInstanceInUse},
	{groups.ErrInvalidSession, protocol.CodeInvalidSession},
	{groups.ErrMetadataTooLong, protocol.CodeMetadataTooLong},
	{groups.ErrSubscribed, protocol.CodeTopicSubscribed},
	{groups.ErrUnstableOffsets, protocol.CodeUnavailable}, // released clients retry it
	{groups.ErrInvalidRequest, protocol.CodeInvalidRequest},

	{transactions.ErrInvalidID, protocol.CodeInvalidTransactionalID},
	{transactions.ErrUnknownID, protocol.CodeUnknownTransactionalID},
	{transactions.ErrInvalidTimeout, protocol.CodeInvalidTransactionTimeout},
	{partitions.ErrTransactionState, protocol.CodeTransactionState},
	{partitions.ErrTransactionBusy, protocol.CodeTransactionBusy},
	{partitions.ErrProducerMismatch, protocol.CodeProducerMismatch},
	{partitions.ErrTooManyTransactions, protocol.CodeTooManyTransactions},

	{queues.ErrUnknown, protocol.CodeUnknownQueue},
	{queues.ErrNotStarted, protocol.CodeNotReady},
	{queues.ErrInvalid, protocol.CodeInvalidRequest},
	{queues.ErrLockLost, protocol.CodeLockLost},
	{queues.ErrFinished, protocol.CodeRecordFinished},
	{queues.ErrInUse, protocol.CodeQueueInUse},
	{queues.ErrLimit, protocol.CodeQueueLimit},

	// Only the broker itself can cause these.
	{groups.ErrMemberNamed, protocol.CodeInternal},
	{catalog.ErrBootstrapped, protocol.CodeInternal},
	{catalog.ErrInvalidCommand, protocol.CodeInternal},
	{catalog.ErrInvalidSnapshot, protocol.CodeInternal},
	{catalog.ErrLevel, protocol.CodeUpgradeNeeded},

	{batch.ErrMalformed, protocol.CodeInvalidBatch},
	{batch.ErrChecksum, protocol.CodeInvalidBatch},
	{batch.ErrCodec, protocol.CodeInvalidBatch},
	{batch.ErrMissingKey, protocol.CodeInvalidBatch},
	{batch.ErrMisplacedKey, protocol.CodeInvalidBatch},
	{batch.ErrTooLarge, protocol.CodeBatchTooLarge},
}

// CodeOf returns an error's code and the sentinel that matched, or CodeInternal and nil if none
// did.
func CodeOf(err error) (protocol.Code, error) {
	for _, c := range Codes {
		if errors.Is(err, c.Sentinel) {
			return c.Code, c.Sentinel
		}
	}
	return protocol.CodeInternal, nil
}
