package kafka

import (
	"errors"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/queues"
)

const (
	codeInvalidRecordState   int16 = 121
	codeShareSessionNotFound int16 = 122
	codeInvalidShareEpoch    int16 = 123
	codeShareSessionLimit    int16 = 133
)

// shareRequestError returns the code and the message of an error that fails a whole request.
func (c *call) shareRequestError(err error) (int16, *string) {
	switch {
	case errors.Is(err, errNoShareSession):
		return codeShareSessionNotFound, errorMessage(err.Error())
	case errors.Is(err, errShareEpoch):
		return codeInvalidShareEpoch, errorMessage(err.Error())
	case errors.As(err, new(*exchange.LimitError)):
		c.code(partitions.ErrThrottled)
		return codeShareSessionLimit, errorMessage(err.Error())
	}
	return c.codeAndMessage(err)
}

// shareFetchError returns the code and the message for a partition whose records were not fetched.
// Java's share consumer fails on any code but those that readCode returns, except OFFSET_OUT_OF_RANGE.
func (c *call) shareFetchError(err error) (int16, *string) {
	if err == nil {
		return codeNone, nil
	}
	code := c.readCode(err)
	switch {
	case errors.Is(err, queues.ErrLimit), errors.Is(err, queues.ErrInvalid), errors.Is(err, groups.ErrOtherProtocol),
		errors.Is(err, groups.ErrInvalidGroup), errors.Is(err, catalog.ErrInvalidSetting):
		code = codeUnknownServerError // clients log it, because an operator has to act
	case errors.Is(err, queues.ErrUnknown), errors.Is(err, queues.ErrNotStarted), code == codeOffsetOutOfRange:
		code = codeOffsetNotAvailable // the group was deleted or reset meanwhile
	}
	return code, errorMessage(err.Error())
}

// shareAckError returns the code and the message for the acknowledgements of a partition. An unknown
// outcome is REQUEST_TIMED_OUT. If a client retries and the first attempt was applied, it gets
// INVALID_RECORD_STATE, unless all earlier records are finished too.
func (c *call) shareAckError(err error) (int16, *string) {
	if err == nil {
		return codeNone, nil
	}
	code, message := c.codeAndMessage(err)
	switch ours, _ := exchange.CodeOf(err); {
	case ours == protocol.CodeOutcomeUnknown:
	case errors.Is(err, queues.ErrLockLost), errors.Is(err, queues.ErrFinished):
		code = codeInvalidRecordState
	case errors.Is(err, queues.ErrInvalid):
		code = codeInvalidRequest
	case errors.Is(err, queues.ErrUnknown), errors.Is(err, queues.ErrNotStarted), errors.Is(err, groups.ErrInvalidGroup):
		code = codeUnknownTopic // as in Kafka, for a partition from which the group has never fetched
	}
	return code, message
}
