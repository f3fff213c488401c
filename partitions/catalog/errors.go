package catalog

import "errors"

// Errors with which a command is rejected when it is applied. A rejected command changes nothing.
// The error for a missing topic is partitions.ErrUnknownTopic.
var (
	// ErrTopicExists: a topic with that name already exists.
	ErrTopicExists = errors.New("catalog: topic exists")
	// ErrInvalidName: a topic's name must match [a-zA-Z0-9._-]{1,249}, must not be "." or "..", and must not be Reserved.
	// Below KafkaParity it must not begin with "__".
	ErrInvalidName = errors.New("catalog: invalid topic name")
	// ErrInvalidSetting: the setting is unknown or not implemented, or its value is out of range.
	ErrInvalidSetting = errors.New("catalog: invalid setting")
	// ErrInvalidPartitions: the number of partitions is below 1 or above the limit.
	ErrInvalidPartitions = errors.New("catalog: invalid number of partitions")
	// ErrTooFewNodes: the replication factor exceeds the number of brokers.
	ErrTooFewNodes = errors.New("catalog: too few brokers")
	// ErrInvalidAssignment: a partition needs 1, 3 or 5 distinct nodes that are not gone, and a
	// draining node gets no new replica.
	ErrInvalidAssignment = errors.New("catalog: invalid assignment")
	// ErrAssignmentChanged: the partition's assignment is not the one that the command expects.
	ErrAssignmentChanged = errors.New("catalog: assignment changed")
	// ErrMoveUnderWay: an earlier reassignment of the partition is still in progress.
	ErrMoveUnderWay = errors.New("catalog: reassignment in progress")
	// ErrUnknownNode: the broker was never in the cluster, or was permanently removed.
	ErrUnknownNode = errors.New("catalog: unknown broker")
	// ErrNodeInUse: the broker still has replicas, or others could not take them.
	ErrNodeInUse = errors.New("catalog: broker in use")
	// ErrLevel: the cluster's feature level is too low for the command, or a broker does not
	// support the cluster's level.
	ErrLevel = errors.New("catalog: feature level")
	// ErrTooMany: the limit on topics or on the total number of partitions is reached.
	ErrTooMany = errors.New("catalog: too many topics or partitions")
	// ErrUnknownUser: the user does not exist, or has no such credential.
	ErrUnknownUser = errors.New("catalog: unknown user")
	// ErrInvalidUser: the user name is invalid or reserved.
	ErrInvalidUser = errors.New("catalog: invalid user name")
	// ErrInvalidCredential: the mechanism is unknown, or the salt, keys or iteration count are
	// invalid.
	ErrInvalidCredential = errors.New("catalog: invalid credential")
	// ErrInvalidRule: a field of the ACL has an invalid value.
	ErrInvalidRule = errors.New("catalog: invalid rule")
	// ErrTooManyUsers: the command would exceed MaxUsers.
	ErrTooManyUsers = errors.New("catalog: too many users")
	// ErrTooManyRules: the command would exceed MaxRules.
	ErrTooManyRules = errors.New("catalog: too many ACLs")
	// ErrInvalidRevocation: a field of the certificate revocation is missing or has an invalid value.
	ErrInvalidRevocation = errors.New("catalog: invalid revocation")
	// ErrTooManyRevocations: the command would exceed MaxRevocations.
	ErrTooManyRevocations = errors.New("catalog: too many revocations")
	// ErrInvalidQuota: the entity, the name or the value of a client quota is invalid.
	ErrInvalidQuota = errors.New("catalog: invalid quota")
	// ErrTooManyQuotas: the command would exceed MaxQuotas.
	ErrTooManyQuotas = errors.New("catalog: too many quotas")
	// ErrNewReaders: undeleting the topic would show its records to clients that could not read them.
	ErrNewReaders = errors.New("catalog: the topic would gain readers")
	// ErrProtected: the change would delete records of a topic with DeletionProtection.
	ErrProtected = errors.New("catalog: topic is protected")
	// ErrDeletionDisabled: DeleteTopicEnable is false.
	ErrDeletionDisabled = errors.New("catalog: topic deletion is disabled")
)

// Errors that only the broker itself can cause.
var (
	// ErrBootstrapped: the cluster is already bootstrapped. A second Bootstrap changes nothing.
	ErrBootstrapped = errors.New("catalog: cluster already exists")
	// ErrInvalidCommand: the record cannot be decoded as a command, or is inconsistent.
	ErrInvalidCommand = errors.New("catalog: invalid command")
	// ErrInvalidSnapshot: the bytes cannot be decoded as a snapshot.
	ErrInvalidSnapshot = errors.New("catalog: invalid snapshot")
)
