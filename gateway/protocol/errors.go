package protocol

import (
	"fmt"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// Code is an error code. It implements error, so errors.Is(err, protocol.CodeThrottled) works.
// Codes never change.
type Code uint16

// Error codes. Code.Kind and PROTOCOL.md describe each one.
const (
	CodeMalformed          Code = 1
	CodeFrameTooLarge      Code = 2
	CodeHelloRequired      Code = 3
	CodeUnknownAPI         Code = 4
	CodeUnsupportedVersion Code = 5
	CodeInvalidRequest     Code = 6
	CodeInternal           Code = 7
	CodeTimedOut           Code = 8

	CodeUnknownTopic      Code = 10
	CodeTopicRecreated    Code = 11
	CodeTopicExists       Code = 12
	CodeInvalidTopicName  Code = 13
	CodeInvalidSetting    Code = 14
	CodeInvalidPartitions Code = 15
	CodeTooManyTopics     Code = 16
	CodeTooFewBrokers     Code = 17
	CodeInvalidAssignment Code = 18
	CodeAssignmentChanged Code = 19

	CodeNotLeader      Code = 20
	CodeNotReady       Code = 21
	CodeThrottled      Code = 22
	CodeOutcomeUnknown Code = 23
	CodeUnavailable    Code = 24
	CodeDamaged        Code = 25
	CodeDiskFull       Code = 26
	CodeStaleLeader    Code = 27

	CodeOffsetOutOfRange   Code = 30
	CodeOffsetMismatch     Code = 31
	CodeDuplicate          Code = 32
	CodeOutOfOrderSequence Code = 33
	CodeUnknownProducer    Code = 34
	CodeFencedProducer     Code = 35
	CodeInvalidBatch       Code = 36
	CodeBatchTooLarge      Code = 37

	CodeUnknownBroker  Code = 40
	CodeBrokerInUse    Code = 41
	CodeMoveUnderWay   Code = 42
	CodeNotRecoverable Code = 43
	CodeNotCompacted   Code = 44

	CodeTopicGainsReaders Code = 45
	CodeTopicHasConsumers Code = 46

	CodeInvalidGroup    Code = 50
	CodeUnknownGroup    Code = 51
	CodeGroupInUse      Code = 52
	CodeGroupFull       Code = 53
	CodeOtherGroupKind  Code = 54
	CodeUnknownMember   Code = 55
	CodeStaleMember     Code = 56
	CodeInstanceInUse   Code = 57
	CodeInvalidSession  Code = 58
	CodeMetadataTooLong Code = 59
	CodeTopicSubscribed Code = 60
	CodeTooManyGroups   Code = 61

	CodeLoginRequired Code = 70
	CodeLoginFailed   Code = 71
	CodeNotAuthorized Code = 72
	CodeTLSRequired   Code = 73

	CodeUnknownUser        Code = 80
	CodeInvalidUser        Code = 81
	CodeInvalidCredential  Code = 82
	CodeInvalidRule        Code = 83
	CodeTooManyUsers       Code = 84
	CodeTooManyRules       Code = 85
	CodeUpgradeNeeded      Code = 86
	CodeInvalidRevocation  Code = 87
	CodeTooManyRevocations Code = 88

	CodeInvalidTransactionalID    Code = 90
	CodeUnknownTransactionalID    Code = 91
	CodeInvalidTransactionTimeout Code = 92
	CodeTransactionState          Code = 93
	CodeTransactionBusy           Code = 94
	CodeProducerMismatch          Code = 95
	CodeTooManyTransactions       Code = 96

	CodeUnknownQueue   Code = 100
	CodeQueueExists    Code = 101
	CodeQueueInUse     Code = 102
	CodeQueueLimit     Code = 103
	CodeLockLost       Code = 104
	CodeRecordFinished Code = 105

	CodeInvalidQuota  Code = 110
	CodeTooManyQuotas Code = 111

	CodeTopicProtected        Code = 120
	CodeTopicDeletionDisabled Code = 121

	CodeNotIndexed      Code = 130
	CodeVersionMismatch Code = 131
	CodeMisplacedKeys   Code = 132
)

// Outcome reports whether a failed request took effect.
type Outcome uint8

// The outcomes.
const (
	// NotDone means that the request did not take effect and never will. Resending it is safe.
	NotDone Outcome = iota
	// Unknown means that the request may have taken effect, or may still do so.
	Unknown
	// Done means that an earlier send of the request took effect.
	Done
)

// String returns "not done", "unknown" or "done".
func (o Outcome) String() string { return [...]string{"not done", "unknown", "done"}[o] }

// details selects the keys in an error's details.
type details uint8

const (
	detailsNone    details = iota
	detailsRange           // asked, log_start, log_end
	detailsLimit           // limit
	detailsWait            // limit, wait_ms
	detailsLeader          // leader, gateway, term
	detailsRecords         // record and latest_time, or missing_key; nothing if the whole batch is invalid
	detailsStore           // object_store, if it is true
	detailsVersion         // partition, version, era
)

// ErrorKind describes an error code.
type ErrorKind struct {
	Code      Code
	Name      string // stable, upper case
	Retriable bool   // whether it is safe to resend the request, which may then succeed
	Outcome   Outcome
	Sentence  string // description of the code, as in PROTOCOL.md
	details   details
}

// kinds lists the error codes in numerical order.
var kinds = []ErrorKind{
	{CodeMalformed, "MALFORMED", false, NotDone,
		"The frame is malformed. The broker closes the connection.", detailsNone},
	{CodeFrameTooLarge, "FRAME_TOO_LARGE", false, NotDone,
		"The frame exceeds the size limit in the Hello response (4 KiB before Hello). The broker closes the " +
			"connection.", detailsLimit},
	{CodeHelloRequired, "HELLO_REQUIRED", false, NotDone,
		"The first request on a connection must be Hello. The broker closes the connection.", detailsNone},
	{CodeUnknownAPI, "UNKNOWN_API", false, NotDone, "The broker does not support this API number.", detailsNone},
	{CodeUnsupportedVersion, "UNSUPPORTED_VERSION", false, NotDone,
		"The broker does not support this version of the API. The Hello response lists the supported versions.",
		detailsNone},
	{CodeInvalidRequest, "INVALID_REQUEST", false, NotDone,
		"A key is missing, has the wrong type or has a value out of range. The message names the key.",
		detailsNone},
	{CodeInternal, "INTERNAL", false, Unknown,
		"The broker hit an unexpected error. See its log for details.", detailsNone},
	{CodeTimedOut, "TIMED_OUT", false, NotDone,
		"The client took too long to send Hello or to finish a frame, or was idle for too long. The broker closes " +
			"the connection.", detailsLimit},

	{CodeUnknownTopic, "UNKNOWN_TOPIC_OR_PARTITION", false, NotDone,
		"The topic or partition does not exist.", detailsNone},
	{CodeTopicRecreated, "TOPIC_RECREATED", false, NotDone,
		"The topic id in the request is out of date: the topic was deleted and created again.", detailsNone},
	{CodeTopicExists, "TOPIC_EXISTS", false, NotDone, "A topic with this name already exists.", detailsNone},
	{CodeInvalidTopicName, "INVALID_TOPIC_NAME", false, NotDone,
		"A topic name must be 1 to 249 ASCII letters, digits, periods, underscores or hyphens. It must not be \".\", " +
			"\"..\" or an " +
			"internal name such as \"__catalog\".", detailsNone},
	{CodeInvalidSetting, "INVALID_SETTING", false, NotDone,
		"The setting is unknown or not implemented, or its value is out of range.", detailsNone},
	{CodeInvalidPartitions, "INVALID_PARTITIONS", false, NotDone,
		"The partition count is below 1 or above the limit.", detailsNone},
	{CodeTooManyTopics, "TOO_MANY_TOPICS", false, NotDone,
		"The cluster has reached its limit on topics or on total partitions.", detailsNone},

	{CodeTooFewBrokers, "TOO_FEW_BROKERS", false, NotDone,
		"The replication factor is larger than the number of active brokers, up or down.", detailsNone},
	{CodeInvalidAssignment, "INVALID_ASSIGNMENT", false, NotDone,
		"A replica assignment must name 1, 3 or 5 different brokers that have not been decommissioned.",
		detailsNone},
	{CodeAssignmentChanged, "ASSIGNMENT_CHANGED", false, NotDone,
		"The partition's assignment has changed since the client read it. Describe the topic again.",
		detailsNone},

	{CodeNotLeader, "NOT_LEADER", true, NotDone,
		"The broker cannot reach a leader for the partition; an election may be in progress. The details name the " +
			"last known leader.", detailsLeader},
	{CodeNotReady, "NOT_READY", true, NotDone,
		"The partition is still opening, its new leader is not ready, or the broker cannot yet determine whether " +
			"the topic exists. If object_store is true, tiered storage is slow or failing.", detailsStore},
	{CodeThrottled, "THROTTLED", true, NotDone,
		"The broker has reached the limit named in the details. Retry after wait_ms. If the broker throttles a new " +
			"connection, it closes that connection.", detailsWait},
	{CodeOutcomeUnknown, "OUTCOME_UNKNOWN", false, Unknown,
		"The request was submitted for replication, but its result is unknown. Only an idempotent producer can " +
			"safely resend a batch.", detailsNone},
	{CodeUnavailable, "UNAVAILABLE", true, NotDone,
		"The partition is stopped or its disk is failing. An administrator must investigate.", detailsNone},
	{CodeDamaged, "DAMAGED", true, NotDone,
		"The partition's data on this broker failed verification. Corrupt data is never served.", detailsNone},
	{CodeDiskFull, "DISK_FULL", true, NotDone,
		"The broker's free disk space is below the disk reserve, or the topic keeps too many expired records for a queue. Reads still work.", detailsNone},
	{CodeStaleLeader, "STALE_LEADER", true, NotDone,
		"The broker forwarded the request to a broker that is no longer the leader, and discarded the " +
			"response because it may be out of date.", detailsNone},

	{CodeOffsetOutOfRange, "OFFSET_OUT_OF_RANGE", false, NotDone,
		"The offset is below the log start offset or above the log end offset. The details give the valid range.",
		detailsRange},
	{CodeOffsetMismatch, "OFFSET_MISMATCH", false, NotDone,
		"The partition's end offset differs from expect_end_offset. The details contain the actual end offset.",
		detailsRange},
	{CodeDuplicate, "DUPLICATE", false, Done,
		"The batch is already in the log. It was written so long ago that the broker no longer knows its offset.",
		detailsNone},
	{CodeOutOfOrderSequence, "OUT_OF_ORDER_SEQUENCE", false, NotDone,
		"An earlier batch from this producer is missing.", detailsNone},
	{CodeUnknownProducer, "UNKNOWN_PRODUCER", false, NotDone,
		"The partition has no state for this producer, and this is not the producer's first batch.", detailsNone},
	{CodeFencedProducer, "FENCED_PRODUCER", false, NotDone,
		"The producer's epoch is out of date: another producer has taken over, or this producer's transaction " +
			"timed out or was aborted by an administrator.", detailsNone},
	{CodeInvalidBatch, "INVALID_BATCH", false, NotDone,
		"The batch is malformed or fails its checksum, a record's timestamp is too far from the broker's clock, a " +
			"record for a compacted topic has no key, or a key for an indexed topic belongs in another partition. If a timestamp is too far in the future, the details give the " +
			"record's position and the maximum allowed timestamp. If a key is missing, missing_key is true. Remove " +
			"the rejected records and resend the batch.", detailsRecords},
	{CodeBatchTooLarge, "BATCH_TOO_LARGE", false, NotDone,
		"The batch exceeds the topic's max.message.bytes or one of these limits in the Hello response: " +
			"batch_bytes, batch_records, batch_headers, record_headers, decompressed_bytes.", detailsNone},

	{CodeUnknownBroker, "UNKNOWN_BROKER", false, NotDone,
		"The cluster has no broker with this id, or the broker has been decommissioned.", detailsNone},
	{CodeBrokerInUse, "BROKER_IN_USE", false, NotDone,
		"The broker still has replicas, or removing it would leave too few brokers or too little space.", detailsNone},
	{CodeMoveUnderWay, "MOVE_UNDER_WAY", false, NotDone,
		"A reassignment of the partition is in progress. Wait for it to finish, or cancel it by assigning the " +
			"original brokers.", detailsNone},
	{CodeNotRecoverable, "NOT_RECOVERABLE", false, NotDone,
		"Recovery was refused: the partition may not have lost its quorum, or no replica is " +
			"suitable to recover from.", detailsNone},
	{CodeNotCompacted, "TOPIC_NOT_COMPACTED", false, NotDone,
		"Compaction is not enabled for the topic. The message gives the reason.", detailsNone},

	{CodeTopicGainsReaders, "TOPIC_GAINS_READERS", false, NotDone,
		"Undeleting the topic would show its records to users that could not read them. The message names them.",
		detailsNone},
	{CodeTopicHasConsumers, "TOPIC_HAS_CONSUMERS", false, NotDone,
		"Consumers could continue in the undeleted topic at their positions in another one. The message names them.",
		detailsNone},

	{CodeInvalidGroup, "INVALID_GROUP", false, NotDone,
		"The group name is empty, too long or not valid text.", detailsNone},
	{CodeUnknownGroup, "UNKNOWN_GROUP", false, NotDone, "The group does not exist.", detailsNone},
	{CodeGroupInUse, "GROUP_IN_USE", false, NotDone,
		"The group has active members. Stop or remove them first.", detailsNone},
	{CodeGroupFull, "GROUP_FULL", false, NotDone,
		"The group has reached its limit on the number of members or on the size of their metadata.",
		detailsNone},
	{CodeOtherGroupKind, "OTHER_GROUP_KIND", false, NotDone,
		"The group's members use a different group protocol. The protocol can change only while the group is " +
			"empty.", detailsNone},
	{CodeUnknownMember, "UNKNOWN_MEMBER", false, NotDone,
		"The member is not in the group. It must give up all its partitions and rejoin.", detailsNone},
	{CodeStaleMember, "STALE_MEMBER", false, NotDone,
		"The member's epoch is out of date. Its next heartbeat returns the current epoch.", detailsNone},
	{CodeInstanceInUse, "INSTANCE_IN_USE", false, NotDone, "Another member is using this instance id.", detailsNone},
	{CodeInvalidSession, "INVALID_SESSION", false, NotDone,
		"The session timeout is out of range. The message gives the range.", detailsNone},
	{CodeMetadataTooLong, "METADATA_TOO_LONG", false, NotDone,
		"The metadata of the committed offset is too long.", detailsNone},
	{CodeTopicSubscribed, "TOPIC_SUBSCRIBED", false, NotDone,
		"Members of the group are subscribed to the topic.", detailsNone},
	{CodeTooManyGroups, "TOO_MANY_GROUPS", false, NotDone,
		"The cluster has reached its limit on groups. Delete unused groups.", detailsNone},

	{CodeLoginRequired, "LOGIN_REQUIRED", false, NotDone,
		"The listener requires a login, or the session's password, token or certificate is no longer valid. " +
			"Log in again.",
		detailsNone},
	{CodeLoginFailed, "LOGIN_FAILED", false, NotDone,
		"The password or token is not valid, the SASL mechanism is not accepted, or the SASL exchange is invalid. " +
			"The message gives the reason. The broker closes the connection.", detailsNone},
	{CodeNotAuthorized, "NOT_AUTHORIZED", false, NotDone,
		"No ACL allows the operation, or an ACL denies it. The response does not reveal whether the resource " +
			"exists.", detailsNone},
	{CodeTLSRequired, "TLS_REQUIRED", false, NotDone,
		"The listener accepts only TLS connections. The broker closes the connection.", detailsNone},

	{CodeUnknownUser, "UNKNOWN_USER", false, NotDone, "The user or the credential does not exist.", detailsNone},
	{CodeInvalidUser, "INVALID_USER", false, NotDone,
		"The user name is invalid. The message gives the reason.", detailsNone},
	{CodeInvalidCredential, "INVALID_CREDENTIAL", false, NotDone,
		"The credential has an invalid mechanism, salt, iteration count or password. The message names the field.",
		detailsNone},
	{CodeInvalidRule, "INVALID_RULE", false, NotDone,
		"A field of the ACL has an invalid value. The message names the field.", detailsNone},
	{CodeTooManyUsers, "TOO_MANY_USERS", false, NotDone,
		"The cluster has reached its limit on users. Delete unused users.", detailsNone},
	{CodeTooManyRules, "TOO_MANY_RULES", false, NotDone,
		"The cluster has reached its limit on ACLs. Delete unused ACLs.", detailsNone},
	{CodeUpgradeNeeded, "UPGRADE_NEEDED", false, NotDone,
		"Some brokers run an older version that does not support this request. The message names them.",
		detailsNone},
	{CodeInvalidRevocation, "INVALID_REVOCATION", false, NotDone,
		"A field of the certificate revocation is missing or invalid. The message names the field.", detailsNone},
	{CodeTooManyRevocations, "TOO_MANY_REVOCATIONS", false, NotDone,
		"The cluster has reached its limit on certificate revocations. Remove the revocations of expired certificates.",
		detailsNone},

	{CodeInvalidTransactionalID, "INVALID_TRANSACTIONAL_ID", false, NotDone,
		"The transactional id is empty, too long or not valid text.", detailsNone},
	{CodeUnknownTransactionalID, "UNKNOWN_TRANSACTIONAL_ID", false, NotDone,
		"The transactional id was never initialized, or it has expired.", detailsNone},
	{CodeInvalidTransactionTimeout, "INVALID_TRANSACTION_TIMEOUT", false, NotDone,
		"The transaction timeout is out of range. The message gives the range.", detailsNone},
	{CodeTransactionState, "INVALID_TRANSACTION_STATE", false, NotDone,
		"The request needs an open transaction, but there is none, or the transaction has already ended with " +
			"the opposite outcome (commit or abort).", detailsNone},
	{CodeTransactionBusy, "TRANSACTION_BUSY", true, NotDone,
		"The previous transaction with this transactional id is still being committed or aborted.", detailsNone},
	{CodeProducerMismatch, "PRODUCER_MISMATCH", false, NotDone,
		"The producer id does not belong to the transactional id.", detailsNone},
	{CodeTooManyTransactions, "TOO_MANY_TRANSACTIONS", false, NotDone,
		"A limit on transactional ids or open transactions was reached. The message names it.", detailsNone},

	{CodeUnknownQueue, "UNKNOWN_QUEUE", false, NotDone,
		"The queue does not exist, or does not read the topic.", detailsNone},
	{CodeQueueExists, "QUEUE_EXISTS", false, NotDone, "A queue with this name already exists.", detailsNone},
	{CodeQueueInUse, "QUEUE_IN_USE", false, NotDone,
		"Workers hold locks on the queue's records, or the queue has Kafka share consumers. Stop them first.",
		detailsNone},
	{CodeQueueLimit, "QUEUE_LIMIT", false, NotDone,
		"A limit on queues or on their unfinished records was reached. The message names it.", detailsNone},
	{CodeLockLost, "LOCK_LOST", false, NotDone,
		"The lock on the record has expired or was released. The record is delivered again.", detailsNone},
	{CodeRecordFinished, "RECORD_FINISHED", false, NotDone,
		"The record is already finished: this acknowledgement is a repeat, or another worker finished the record.",
		detailsNone},

	{CodeInvalidQuota, "INVALID_QUOTA", false, NotDone,
		"The user, client ID, name or value of a client quota is invalid. The message says which.", detailsNone},
	{CodeTooManyQuotas, "TOO_MANY_QUOTAS", false, NotDone,
		"The cluster has reached its limit on client quotas. Delete some, or use a default quota.", detailsNone},

	{CodeTopicProtected, "TOPIC_PROTECTED", false, NotDone,
		"The request would delete records of a protected topic. First set deletion.protection=false on it.", detailsNone},
	{CodeTopicDeletionDisabled, "TOPIC_DELETION_DISABLED", false, NotDone,
		"The cluster setting delete.topic.enable is false.", detailsNone},

	{CodeNotIndexed, "TOPIC_NOT_INDEXED", false, NotDone, "A request by key needs the topic setting key.index.", detailsNone},
	{CodeVersionMismatch, "VERSION_MISMATCH", false, NotDone,
		"The condition of an append by key does not hold. The details have the key's version, or -1 if it has no record.",
		detailsVersion},
	{CodeMisplacedKeys, "MISPLACED_KEYS", false, NotDone,
		"It is unknown whether the key or the ID is new, because older records of the topic are not in the partitions of their keys.",
		detailsNone},
}

// Kinds returns the table of errors, in the order of their codes. The caller must not change it.
func Kinds() []ErrorKind { return kinds }

// Kind returns the description of the code. ok is false if this version does not know the code.
func (c Code) Kind() (kind ErrorKind, ok bool) {
	for i := range kinds {
		if kinds[i].Code == c {
			return kinds[i], true
		}
	}
	return ErrorKind{}, false
}

// Error returns the code's name, or CODE_ and its number if the code is unknown.
func (c Code) Error() string {
	if kind, ok := c.Kind(); ok {
		return kind.Name
	}
	return "CODE_" + strconv.Itoa(int(c))
}

// Error is an error in a response: [code, name, message, retriable, details]. Name and Retriable
// come from the broker, so a client can handle codes that were added after it was built.
type Error struct {
	Code      Code
	Name      string
	Message   string
	Retriable bool
	Details   Details
}

// Details holds additional values of an error. PROTOCOL.md lists the values that each code has.
type Details struct {
	Asked      id.Offset // the requested or expected offset
	LogStart   id.Offset
	LogEnd     id.Offset // exclusive: the high watermark for a fetch, the next offset for a produce
	WaitMillis int64     // how long to wait before the next attempt
	Limit      string    // name of the limit in the Hello response, or "partition" for a partition's limit
	Leader     id.Node   // last known leader of the partition, or 0 if unknown
	Gateway    string    // address of the leader's native listener; empty if unknown
	Term       id.Term   // the leader's term, or the term in which no leader is known
	// Record is the index in the batch of the first record that was rejected for its timestamp.
	// LatestTime is the latest accepted timestamp, or 0 if no record was rejected for that reason.
	Record     int32
	LatestTime id.Timestamp
	// MissingKey is set if the batch was rejected because a record for a compacted topic has no key.
	MissingKey bool
	// ObjectStore is set if tiered records cannot be read, because the object store is slow or failing.
	ObjectStore bool
	// Version is that of a key, or NoOffset if it has no record. Era and Partition are as in
	// ReadKeyResponse.
	Version   id.Offset
	Era       uint64
	Partition int32
}

// maxMessageBytes bounds an error's message. A message may quote a client's input, which must not
// come back amplified.
const maxMessageBytes = 1 << 10

// NewError returns an error with a formatted message, which should name the problem and the next
// step. A message above 1 KiB is truncated. NewError panics if the code is unknown.
func NewError(c Code, format string, args ...any) *Error {
	kind, ok := c.Kind()
	if !ok {
		panic(fmt.Sprintf("protocol: code %d is not in the table of errors", c))
	}
	message := fmt.Sprintf(format, args...)
	if len(message) > maxMessageBytes {
		message = strings.ToValidUTF8(message[:maxMessageBytes], "") + "..."
	}
	return &Error{Code: c, Name: kind.Name, Message: message, Retriable: kind.Retriable}
}

// Error returns the code's name and the message.
func (e *Error) Error() string { return e.Name + ": " + e.Message }

// Is reports whether target is a Code or an *Error with the same code.
func (e *Error) Is(target error) bool {
	switch t := target.(type) {
	case Code:
		return e.Code == t
	case *Error:
		return e.Code == t.Code
	}
	return false
}

// Outcome reports whether the request took effect. It is Unknown for a code that this version does
// not know.
func (e *Error) Outcome() Outcome {
	if kind, ok := e.Code.Kind(); ok {
		return kind.Outcome
	}
	return Unknown
}
