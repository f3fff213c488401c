package catalog

import "errors"

// What a command can be refused for, at apply. The command changed nothing: not done. A topic that is not there is
// partitions.ErrUnknownTopic.
var (
	// ErrTopicExists: a topic of that name is there already.
	ErrTopicExists = errors.New("catalog: topic exists")
	// ErrInvalidName: a topic's name must match [a-zA-Z0-9._-]{1,249}, must not be "." or "..", and must not be Reserved.
	// Below KafkaParity it must not begin with "__".
	ErrInvalidName = errors.New("catalog: invalid topic name")
	// ErrInvalidSetting: the setting is unknown, its effect is not built yet, or its value is outside its range.
	ErrInvalidSetting = errors.New("catalog: invalid setting")
	// ErrInvalidPartitions: the number of partitions is below 1 or above the limit.
	ErrInvalidPartitions = errors.New("catalog: invalid number of partitions")
	// ErrTooFewNodes: more replicas were asked for than there are brokers to place them on.
	ErrTooFewNodes = errors.New("catalog: too few brokers")
	// ErrInvalidAssignment: replicas of a partition go to 1, 3 or 5 different nodes that are not gone, new ones to none that drains.
	ErrInvalidAssignment = errors.New("catalog: invalid assignment")
	// ErrAssignmentChanged: the partition's assignment is not, or no longer, the one that the command is about.
	ErrAssignmentChanged = errors.New("catalog: assignment changed")
	// ErrMoveUnderWay: the partition is still moving from an earlier assignment.
	ErrMoveUnderWay = errors.New("catalog: reassignment in progress")
	// ErrUnknownNode: no broker of that id was ever in the cluster, or it is gone for ever.
	ErrUnknownNode = errors.New("catalog: unknown broker")
	// ErrNodeInUse: the broker still has replicas, or others could not take them.
	ErrNodeInUse = errors.New("catalog: broker in use")
	// ErrLevel: the cluster's feature level is too low for it, or a broker knows too low a one for the cluster.
	ErrLevel = errors.New("catalog: feature level")
	// ErrTooMany: there are as many topics, or partitions in all, as there may be.
	ErrTooMany = errors.New("catalog: too many topics or partitions")
	// ErrUnknownUser: there is no user of that name, or he has no such credential.
	ErrUnknownUser = errors.New("catalog: unknown user")
	// ErrInvalidUser: nobody can have that name.
	ErrInvalidUser = errors.New("catalog: invalid user name")
	// ErrInvalidCredential: the mechanism is unknown, or the salt, the keys or the iterations are not as it wants them.
	ErrInvalidCredential = errors.New("catalog: invalid credential")
	// ErrInvalidRule: a part of the rule has a value that there is not.
	ErrInvalidRule = errors.New("catalog: invalid rule")
	// ErrTooManyUsers: there are as many users as there may be.
	ErrTooManyUsers = errors.New("catalog: too many users")
	// ErrTooManyRules: there are as many rules as there may be.
	ErrTooManyRules = errors.New("catalog: too many ACLs")
	// ErrInvalidRevocation: a field of the certificate revocation is missing or has an invalid value.
	ErrInvalidRevocation = errors.New("catalog: invalid revocation")
	// ErrTooManyRevocations: the command would exceed MaxRevocations.
	ErrTooManyRevocations = errors.New("catalog: too many revocations")
)

// What only the broker itself can cause.
var (
	// ErrBootstrapped: the cluster has a beginning already; a second one changes nothing.
	ErrBootstrapped = errors.New("catalog: cluster already exists")
	// ErrInvalidCommand: the record is no command of this version, or contradicts itself.
	ErrInvalidCommand = errors.New("catalog: invalid command")
	// ErrInvalidSnapshot: the bytes are no snapshot of this version.
	ErrInvalidSnapshot = errors.New("catalog: invalid snapshot")
)
