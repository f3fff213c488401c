package kafka

import (
	"errors"
	"math"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
)

// Kafka's error codes.
const (
	codeNone                    int16 = 0
	codeUnknownServerError      int16 = -1
	codeOffsetOutOfRange        int16 = 1
	codeCorruptMessage          int16 = 2
	codeUnknownTopic            int16 = 3
	codeLeaderNotAvailable      int16 = 5
	codeNotLeader               int16 = 6
	codeRequestTimedOut         int16 = 7
	codeMessageTooLarge         int16 = 10
	codeInvalidTopic            int16 = 17
	codeNotEnoughReplicas       int16 = 19
	codeFetchSessionNotFound    int16 = 70
	codeInvalidSessionEpoch     int16 = 71
	codeCoordinatorNotAvailable int16 = 15
	codeInvalidAcks             int16 = 21
	codeOldFormat               int16 = 43
	codeMismatchedEndpoint      int16 = 114
	codeUnsupportedEndpoint     int16 = 115
	codeInvalidTimestamp        int16 = 32
	codeTopicExists             int16 = 36
	codeUnsupportedVersion      int16 = 35
	codeInvalidPartitions       int16 = 37
	codeInvalidReplication      int16 = 38
	codeInvalidAssignment       int16 = 39
	codeInvalidConfig           int16 = 40
	codeInvalidRequest          int16 = 42
	codePolicyViolation         int16 = 44
	codeOutOfOrderSequence      int16 = 45
	codeInvalidProducerEpoch    int16 = 47
	codeStorageError            int16 = 56
	codeUnknownProducer         int16 = 59
	codeReassignmentUnderWay    int16 = 60
	codeTopicDeletionDisabled   int16 = 73
	codeFencedLeaderEpoch       int16 = 74
	codeUnknownLeaderEpoch      int16 = 75
	codeUnsupportedCodec        int16 = 76
	codeOffsetNotAvailable      int16 = 78
	codeNoReassignment          int16 = 85
	codeInvalidRecord           int16 = 87
	codeResourceNotFound        int16 = 91
	codeDuplicateResource       int16 = 92
	codeUnacceptableCredential  int16 = 93
	codeUnknownTopicID          int16 = 100
	codeInconsistentTopicID     int16 = 103
	codeSessionTopicIDError     int16 = 106
)

// codes maps the native protocol's codes to Kafka's. A Kafka code is retriable only where a retry
// may help.
var codes = map[protocol.Code]int16{
	protocol.CodeUnknownTopic:       codeUnknownTopic,
	protocol.CodeTopicRecreated:     codeUnknownTopicID,
	protocol.CodeTopicExists:        codeTopicExists,
	protocol.CodeInvalidTopicName:   codeInvalidTopic,
	protocol.CodeInvalidSetting:     codeInvalidConfig,
	protocol.CodeInvalidPartitions:  codeInvalidPartitions,
	protocol.CodeTooManyTopics:      codePolicyViolation,
	protocol.CodeTooFewBrokers:      codeInvalidReplication,
	protocol.CodeInvalidAssignment:  codeInvalidAssignment,
	protocol.CodeAssignmentChanged:  codeInvalidAssignment,
	protocol.CodeMoveUnderWay:       codeReassignmentUnderWay,
	protocol.CodeInvalidRequest:     codeInvalidRequest,
	protocol.CodeNotLeader:          codeNotLeader,
	protocol.CodeStaleLeader:        codeNotLeader,
	protocol.CodeNotReady:           codeNotLeader,
	protocol.CodeThrottled:          codeNotEnoughReplicas,
	protocol.CodeOutcomeUnknown:     codeRequestTimedOut, // an idempotent producer can retry safely
	protocol.CodeUnavailable:        codeStorageError,
	protocol.CodeUpgradeNeeded:      codeStorageError,
	protocol.CodeDamaged:            codeStorageError,
	protocol.CodeDiskFull:           codeStorageError,
	protocol.CodeOffsetOutOfRange:   codeOffsetOutOfRange,
	protocol.CodeDuplicate:          codeOutOfOrderSequence, // it may lie below the producer's first batch
	protocol.CodeOutOfOrderSequence: codeOutOfOrderSequence,
	protocol.CodeUnknownProducer:    codeUnknownProducer,
	protocol.CodeFencedProducer:     codeInvalidProducerEpoch,
	protocol.CodeInvalidBatch:       codeInvalidRecord,
	protocol.CodeBatchTooLarge:      codeMessageTooLarge,
	protocol.CodeUnknownUser:        codeResourceNotFound,
	protocol.CodeInvalidUser:        codeUnacceptableCredential,
	protocol.CodeInvalidCredential:  codeUnacceptableCredential,
	protocol.CodeInvalidRule:        codeInvalidRequest,
	protocol.CodeTooManyUsers:       codePolicyViolation,
	protocol.CodeInvalidRevocation:  codeInvalidRequest,
	protocol.CodeTooManyRevocations: codePolicyViolation,
	protocol.CodeInvalidQuota:       codeInvalidRequest,
	protocol.CodeTooManyQuotas:      codePolicyViolation,
	protocol.CodeTooManyRules:       codePolicyViolation,

	protocol.CodeTopicProtected:        codePolicyViolation,
	protocol.CodeTopicDeletionDisabled: codeTopicDeletionDisabled,

	// These are for Produce. See transactionCodes for the requests to a coordinator.
	protocol.CodeTransactionState:       codeInvalidTransactionState,
	protocol.CodeTransactionBusy:        codeNotEnoughReplicas,
	protocol.CodeTooManyTransactions:    codeNotEnoughReplicas,
	protocol.CodeProducerMismatch:       codeInvalidProducerMapping,
	protocol.CodeUnknownTransactionalID: codeInvalidProducerMapping,
	protocol.CodeInvalidTransactionalID: codeInvalidRequest,
}

// errReplicas rejects a replication factor that no partition can have.
var errReplicas = errors.New("kafka: invalid replication factor")

// errInvalidRequest rejects a request that contradicts itself, or is invalid in any cluster.
var errInvalidRequest = errors.New("kafka: invalid request")

// code records an error for the meter and returns its Kafka code.
func (c *call) code(err error) int16 {
	if err == nil {
		return codeNone
	}
	code, _ := exchange.CodeOf(err)
	if errors.Is(err, errInvalidRequest) {
		code = protocol.CodeInvalidRequest
	}
	c.mu.Lock()
	c.errors = append(c.errors, code)
	c.mu.Unlock()
	if denied, ok := c.auditDenied(err); ok {
		return denied
	}
	switch {
	case errors.Is(err, errReplicas):
		return codeInvalidReplication
	case c.api != nil && c.api.needsController && errors.As(err, new(*quota.ExceededError)):
		return codeQuotaExceeded
	case (exchange.NoLeader(err) || code == protocol.CodeThrottled) && c.api != nil && c.api.needsController:
		return codeNotController
	case code != protocol.CodeInvalidBatch:
	case errors.Is(err, batch.ErrChecksum):
		return codeCorruptMessage
	case errors.Is(err, batch.ErrCodec):
		return codeUnsupportedCodec
	case errors.As(err, new(*exchange.TimesError)):
		return codeInvalidTimestamp
	}
	if kafkaCode, known := codes[code]; known {
		return kafkaCode
	}
	return codeUnknownServerError
}

// codeAndMessage returns code's result and the error's text without its sentinel, which the code
// already expresses. The message is nil if err is.
func (c *call) codeAndMessage(err error) (code int16, message *string) {
	if err == nil {
		return codeNone, nil
	}
	text := partitions.Reason(err, errInvalidRequest)
	if _, sentinel := exchange.CodeOf(err); sentinel != nil {
		text = strings.TrimSuffix(text, ": "+sentinel.Error())
	}
	return c.code(err), errorMessage(text)
}

// errorMessage returns a text for a response. It may quote a request, so it is cut to the max length of a string.
func errorMessage(text string) *string {
	if len(text) > math.MaxInt16 {
		text = strings.ToValidUTF8(text[:math.MaxInt16], "")
	}
	return &text
}

// readCode is code for requests that change nothing. The Java consumer treats any other code in a
// fetch response as fatal.
func (c *call) readCode(err error) int16 {
	if err == nil {
		return codeNone
	}
	if kafkaCode := c.code(err); errors.Is(err, access.ErrNotAuthorized) {
		return kafkaCode
	}
	if epoch := (*epochError)(nil); errors.As(err, &epoch) {
		return epoch.code()
	}
	if errors.Is(err, partitions.ErrObjectStore) {
		return codeStorageError
	}
	code, _ := exchange.CodeOf(err)
	switch code {
	case protocol.CodeUnknownTopic:
		return codeUnknownTopic
	case protocol.CodeTopicRecreated:
		if errors.Is(err, errInconsistentTopicID) {
			return codeInconsistentTopicID
		}
		return codeUnknownTopicID
	case protocol.CodeNotLeader, protocol.CodeStaleLeader:
		return codeNotLeader
	case protocol.CodeNotReady, protocol.CodeThrottled:
		return codeOffsetNotAvailable
	case protocol.CodeOffsetOutOfRange:
		return codeOffsetOutOfRange
	case protocol.CodeInternal:
		return codeUnknownServerError
	}
	return codeStorageError
}

// producerCode is code for InitProducerId, for which clients retry only a few errors.
func (c *call) producerCode(err error) int16 {
	if kafkaCode := c.code(err); errors.Is(err, access.ErrNotAuthorized) {
		return kafkaCode
	}
	return codeCoordinatorNotAvailable
}
