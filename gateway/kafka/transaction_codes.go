package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/transactions"
)

// Kafka's error codes for transactions.
const (
	codeCoordinatorLoading        int16 = 14
	codeInvalidTransactionState   int16 = 48
	codeInvalidProducerMapping    int16 = 49
	codeInvalidTransactionTimeout int16 = 50
	codeConcurrentTransactions    int16 = 51
	codeNotAttempted              int16 = 55
	codeUnstableOffsets           int16 = 88
	codeProducerFenced            int16 = 90
	codeUnknownTransactionalID    int16 = 105
	codeTransactionAbortable      int16 = 120
)

// transactionCodes maps a coordinator's own errors to Kafka's codes. The first match decides.
var transactionCodes = []struct {
	sentinel error
	code     int16
}{
	// An unknown outcome may wrap any cause, and must never read as a failed commit.
	{partitions.ErrOutcomeUnknown, codeCoordinatorNotAvailable},
	{exchange.ErrRedirect, codeNotCoordinator},
	{partitions.ErrFencedProducer, codeProducerFenced},
	{partitions.ErrTransactionState, codeInvalidTransactionState},
	{partitions.ErrTransactionBusy, codeConcurrentTransactions},
	{partitions.ErrProducerMismatch, codeInvalidProducerMapping},
	{partitions.ErrTooManyTransactions, codePolicyViolation},
	{transactions.ErrUnknownID, codeInvalidProducerMapping},
	{transactions.ErrInvalidID, codeInvalidRequest},
	{transactions.ErrInvalidTimeout, codeInvalidTransactionTimeout},
}

// transactionCode is code for requests to a transaction's coordinator. Any error that is not known
// to be final becomes COORDINATOR_NOT_AVAILABLE, which makes every client rediscover the
// coordinator and retry.
func (c *call) transactionCode(err error) int16 {
	code := c.code(err)
	if err == nil || errors.Is(err, access.ErrNotAuthorized) {
		return code
	}
	for _, row := range transactionCodes {
		switch {
		case !errors.Is(err, row.sentinel):
		case row.code == codeProducerFenced && !c.knowsProducerFenced():
			return codeInvalidProducerEpoch
		default:
			return row.code
		}
	}
	return codeCoordinatorNotAvailable
}

// knowsProducerFenced reports whether the request's version has the code PRODUCER_FENCED.
func (c *call) knowsProducerFenced() bool {
	switch kmsg.Key(c.api.key) {
	case kmsg.InitProducerID:
		return c.version >= 4
	case kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn:
		return c.version >= 2
	}
	return false
}

// The first versions that have the code TRANSACTION_ABORTABLE.
const (
	produceAbortableVersion = 11
	commitAbortableVersion  = 4
)

// produceCode is code for a batch that its partition has rejected.
func (c *call) produceCode(err error, transactional bool) int16 {
	code := c.code(err)
	// A partition does not know the producer if its topic took the name during the transaction. After
	// UNKNOWN_PRODUCER_ID, Java can neither commit nor abort if it has further batches in flight.
	if transactional && (code == codeInvalidTransactionState || code == codeUnknownProducer) &&
		c.version >= produceAbortableVersion {
		return codeTransactionAbortable
	}
	return code
}

// transactionalCommitCode returns the code of a TxnOffsetCommit that has failed as a whole.
func (c *call) transactionalCommitCode(err error) int16 {
	if code, ok := ownGroupCode(err); ok {
		switch {
		case code == codeGroupFull:
			return codeCommitTooLarge
		case (code == codeUnknownGroup || code == codeStaleMember) && c.version < commitTopicIDVersion:
			return codeIllegalGeneration
		}
		return code
	}
	switch code := c.transactionCode(err); {
	case code == codeConcurrentTransactions:
		return codeCoordinatorNotAvailable // older clients do not expect the code here
	case code == codeInvalidTransactionState && c.version >= commitAbortableVersion:
		return codeTransactionAbortable
	default:
		return code
	}
}
