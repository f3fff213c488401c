package client

import (
	"errors"

	"troupe/gateway/protocol"
)

// retryDecision is what to do with the oldest batch in flight.
type retryDecision uint8

const (
	delivered retryDecision = iota
	sendAgain
	sendRenewed // not appended, and cannot be under this identity: resend under a new one
	sendSplit   // too large: send it in parts
	failed      // rejected, or the outcome is unknown: see producerBatch.maybeAppended
)

// decideRetry evaluates the result of the last attempt to send a batch. b.maybeAppended must
// already reflect that result.
func decideRetry(err error, b *producerBatch, idempotent bool) retryDecision {
	var brokerErr *protocol.Error
	switch {
	case err == nil:
		return delivered
	case permanent(err):
		return failed
	case !errors.As(err, &brokerErr):
		if idempotent || errors.Is(err, errNotSent) {
			return sendAgain
		}
		return failed
	}
	switch brokerErr.Code {
	case protocol.CodeDuplicate:
		return delivered
	case protocol.CodeOutOfOrderSequence, protocol.CodeUnknownProducer:
		// The batch may have overtaken an earlier one, or that one has failed. The next attempt
		// will be in order.
		switch {
		case !b.alone:
			return sendAgain
		case b.maybeAppended:
			return failed
		}
		return sendRenewed // the partition has forgotten the producer, or lost earlier batches
	case protocol.CodeBatchTooLarge:
		// If an earlier attempt was appended after all, the parts are rejected as out of order, so
		// nothing is appended twice.
		if len(b.promises) > 1 {
			return sendSplit
		}
		return failed
	case protocol.CodeOutcomeUnknown:
		if idempotent {
			return sendAgain
		}
		return failed
	case protocol.CodeUnknownTopic, protocol.CodeTopicRecreated:
		// A broker with a stale catalog returns these too. The metadata is refreshed meanwhile, and
		// the partitionProducer ends if the topic really was deleted.
		return sendAgain
	}
	if brokerErr.Retriable {
		return sendAgain
	}
	return failed
}

// mayHaveHappened reports whether an attempt that ended with err may have taken effect. It does not
// consider earlier attempts.
func mayHaveHappened(err error) bool {
	var brokerErr *protocol.Error
	switch {
	case err == nil:
		return false
	case errors.As(err, &brokerErr):
		return brokerErr.Outcome() == protocol.Unknown
	}
	return errors.Is(err, errLost)
}

// topicIsGone reports whether err means that the topic was deleted.
func topicIsGone(err error) bool {
	return errors.Is(err, protocol.CodeTopicRecreated) || errors.Is(err, protocol.CodeUnknownTopic)
}

// isFatal reports whether a retry would fail with the same error.
func isFatal(err error) bool {
	var brokerErr *protocol.Error
	return permanent(err) || errors.As(err, &brokerErr) && !brokerErr.Retriable
}
