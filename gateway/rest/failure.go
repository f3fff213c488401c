package rest

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// failure is an error response.
type failure struct {
	status     int
	retryAfter time.Duration
	permanent  bool // a retry would fail too, whatever the status

	Code    int    `json:"error_code"` // Confluent's code if there is one, and otherwise the status
	Name    string `json:"error"`
	Message string `json:"message"`

	EndOffset *id.Offset `json:"end_offset,omitempty"` // after a failed condition
	Version   *id.Offset `json:"version,omitempty"`    // of a key, after a failed condition
	Complete  *bool      `json:"complete,omitempty"`   // false if a missing key may have been lost
	Resume    string     `json:"resume,omitempty"`     // a value for from that accepts the loss of records
	Offsets   any        `json:"offsets,omitempty"`    // the result of each record of a write
	Acks      any        `json:"acks,omitempty"`       // the result of each acknowledgement
}

// Confluent's error codes, other than those that equal the status.
const (
	codeUnauthenticated  = 40101
	codeForbidden        = 40301
	codeUnknownTopic     = 40401
	codeUnknownPartition = 40402
)

// maxMessageBytes bounds a message, which may quote the request or hold a cursor.
const maxMessageBytes = 8 << 10

func failf(status int, name, format string, args ...any) *failure {
	f := &failure{status: status, Code: status, Name: name, Message: fmt.Sprintf(format, args...)}
	if len(f.Message) > maxMessageBytes {
		f.Message = strings.ToValidUTF8(f.Message[:maxMessageBytes], "") + "..."
	}
	switch status {
	case http.StatusUnauthorized:
		f.Code = codeUnauthenticated
	case http.StatusForbidden:
		f.Code = codeForbidden
	}
	return f
}

func invalidf(format string, args ...any) *failure {
	return failf(http.StatusBadRequest, "INVALID_REQUEST", format, args...)
}

func tooLargef(format string, args ...any) *failure {
	return failf(http.StatusRequestEntityTooLarge, "TOO_LARGE", format, args...)
}

func unsupportedf(format string, args ...any) *failure {
	return failf(http.StatusUnsupportedMediaType, "UNSUPPORTED_MEDIA_TYPE", format, args...)
}

func (f *failure) Error() string { return f.Message }

func (f *failure) retriable() bool {
	return !f.permanent && (f.status == http.StatusTooManyRequests || f.status == http.StatusServiceUnavailable)
}

// statuses has the status of each error that the client causes. Any other is 503.
var statuses = map[protocol.Code]int{
	protocol.CodeInvalidRequest: http.StatusBadRequest, protocol.CodeInvalidTopicName: http.StatusBadRequest,
	protocol.CodeInvalidGroup: http.StatusBadRequest, protocol.CodeInvalidSetting: http.StatusBadRequest,
	protocol.CodeLoginRequired: http.StatusUnauthorized, protocol.CodeNotAuthorized: http.StatusForbidden,
	protocol.CodeUnknownTopic: http.StatusNotFound, protocol.CodeUnknownQueue: http.StatusNotFound,
	protocol.CodeOtherGroupKind: http.StatusConflict, protocol.CodeQueueLimit: http.StatusConflict,
	protocol.CodeLockLost: http.StatusConflict, protocol.CodeRecordFinished: http.StatusConflict,
	protocol.CodeGroupInUse: http.StatusConflict, protocol.CodeTooManyGroups: http.StatusConflict,
	protocol.CodeTooManyTopics: http.StatusConflict, protocol.CodeUpgradeNeeded: http.StatusConflict,
	protocol.CodeTopicRecreated: http.StatusGone, protocol.CodeOffsetOutOfRange: http.StatusGone,
	protocol.CodeOffsetMismatch:  http.StatusPreconditionFailed,
	protocol.CodeVersionMismatch: http.StatusPreconditionFailed, protocol.CodeNotIndexed: http.StatusConflict,
	protocol.CodeMisplacedKeys: http.StatusConflict, protocol.CodeNotCompacted: http.StatusConflict,
	protocol.CodeBatchTooLarge: http.StatusRequestEntityTooLarge,
	protocol.CodeInvalidBatch:  http.StatusUnprocessableEntity,
	protocol.CodeThrottled:     http.StatusTooManyRequests,
	protocol.CodeInternal:      http.StatusInternalServerError,
}

// failureOf converts any error to a response.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		f := failf(cmp.Or(statuses[e.Code], http.StatusServiceUnavailable), e.Name, "%s", e.Message)
		if f.retryAfter = time.Duration(e.Details.WaitMillis) * time.Millisecond; e.Code == protocol.CodeUnknownTopic {
			f.Code = codeUnknownTopic
		}
		return f
	}
	if revoked, ok := errors.AsType[*access.Revoked](err); ok {
		return failf(http.StatusForbidden, "LOGIN_FAILED", "%v", revoked)
	}
	if ended, ok := errors.AsType[*access.SessionError](err); ok {
		return failf(http.StatusUnauthorized, "LOGIN_REQUIRED", "%v", ended)
	}
	return failf(http.StatusServiceUnavailable, "UNAVAILABLE", "%v", err)
}

// brokerError converts an error of a check in the broker's own packages, as the native port does.
func brokerError(subject string, err error) *protocol.Error {
	code, sentinel := exchange.CodeOf(err)
	text := err.Error()
	if sentinel != nil {
		text = strings.TrimSuffix(text, ": "+sentinel.Error())
	}
	return protocol.NewError(code, "%s: %s", subject, text)
}

// temporary reports whether a request has had no effect, and may succeed within retryTimeout.
func temporary(err error) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && e.Retriable && e.Code != protocol.CodeDiskFull
}

// orNil keeps a nil *protocol.Error from becoming an error that is not nil.
func orNil(e *protocol.Error) error {
	if e == nil {
		return nil
	}
	return e
}
