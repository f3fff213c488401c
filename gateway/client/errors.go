package client

import (
	"errors"
	"fmt"

	"troupe/gateway/protocol"
)

// Errors detected by the client. Errors returned by a broker have type [*Error].
var (
	// ErrClosed means that the client was closed. The call had no effect.
	ErrClosed = errors.New("client: closed")
	// ErrBufferFull is returned by TryProduce when the producer buffer is full. The record was not
	// produced.
	ErrBufferFull = errors.New("client: buffer full")
	// ErrDeliveryTimeout means that a record was not delivered within the delivery timeout. The
	// record was definitely not appended.
	ErrDeliveryTimeout = errors.New("client: delivery timeout")
	// ErrUnreachable means that the client could not connect to any broker. The call had no effect.
	ErrUnreachable = errors.New("client: no broker reachable")
	// ErrTLS means that only one side uses TLS, or that a certificate was rejected. The call had no
	// effect, and retrying will not help. See WithTLS and WithAuthority.
	ErrTLS = errors.New("client: cannot establish a TLS connection")
	// ErrLogin means that the broker rejected the login or failed SCRAM server verification. The
	// call had no effect, and retrying will not help. See WithLogin.
	ErrLogin = errors.New("client: login failed")
	// ErrOption means that an option passed to New or Client.Group is invalid.
	ErrOption = errors.New("client: invalid option")
	// ErrOutcomeUnknown means that the request was sent and may have taken effect, or may still do
	// so. The returned error is an *Error with the code OUTCOME_UNKNOWN; errors.Is matches it
	// against both ErrOutcomeUnknown and CodeOutcomeUnknown.
	ErrOutcomeUnknown error = protocol.CodeOutcomeUnknown
)

// A connection fails a request with one of these errors. Only with errLost may the broker have
// received it.
var (
	errNotSent = errors.New("request not sent")
	errLost    = errors.New("connection lost before the response arrived")
)

// notSent returns the error for a request that was not sent, and lost the error for one that got no
// response. why may come from another request on the connection, so only its text is kept, unless
// it is ErrClosed.
func notSent(why error) error { return connectionError(why, errNotSent) }
func lost(why error) error    { return connectionError(why, errLost) }

func connectionError(why, kind error) error {
	if errors.Is(why, ErrClosed) {
		return fmt.Errorf("%w: %w", ErrClosed, kind)
	}
	return fmt.Errorf("%v: %w", why, kind)
}

// ErrTokenLogin is an ErrLogin of a client that logs in with a token.
var ErrTokenLogin = fmt.Errorf("%w with a token", ErrLogin)

// UnreachableError is an ErrUnreachable with the error of each address that was tried.
type UnreachableError struct {
	error
	Attempts map[string]error
}

// Unwrap returns an error that wraps ErrUnreachable and those of the attempts.
func (e *UnreachableError) Unwrap() error { return e.error }

// DeliveryTimeoutError is an ErrDeliveryTimeout with the error of the last attempt.
type DeliveryTimeoutError struct {
	error
	Last error
}

// Unwrap omits Last, which must not decide whether records are sent again.
func (e *DeliveryTimeoutError) Unwrap() error { return e.error }

// permanentError is a failure to connect that a retry would not fix.
type permanentError struct {
	message string
	kind    error // ErrTLS or ErrLogin
	cause   error // may be nil
}

// Error returns the message.
func (e *permanentError) Error() string { return e.message }

// Unwrap returns the kind and the cause.
func (e *permanentError) Unwrap() []error {
	if e.cause == nil {
		return []error{e.kind}
	}
	return []error{e.kind, e.cause}
}

// permanent reports whether err is a failure to connect that a retry would not fix.
func permanent(err error) bool { return errors.Is(err, ErrTLS) || errors.Is(err, ErrLogin) }

// errStaleLeader replaces a response from a leader that is known to be deposed.
var errStaleLeader error = protocol.NewError(protocol.CodeStaleLeader, "the response came from a former leader")

// An Error is an error with a stable [Code]. It reports a rejected request or a request whose
// outcome is unknown.
type Error struct {
	Action string          // the failed operation, such as "produce to hello/3"
	Cause  *protocol.Error // the code, message and details
	Reason error           // the connection or context error; nil if the request was rejected
}

// Error returns a message that includes the action, the code and the reason.
func (e *Error) Error() string {
	if e.Reason != nil {
		return fmt.Sprintf("%s: %v (%v)", e.Action, e.Cause, e.Reason)
	}
	return fmt.Sprintf("%s: %v", e.Action, e.Cause)
}

// Unwrap returns e.Cause and, if it is not nil, e.Reason.
func (e *Error) Unwrap() []error {
	if e.Reason != nil {
		return []error{e.Cause, e.Reason}
	}
	return []error{e.Cause}
}

// Code returns the error code.
func (e *Error) Code() protocol.Code { return e.Cause.Code }

// Retriable reports whether the request is safe to retry and may succeed later.
func (e *Error) Retriable() bool { return e.Cause.Retriable }

// Outcome reports whether the request took effect: [NotDone], [Unknown] or [Done].
func (e *Error) Outcome() protocol.Outcome { return e.Cause.Outcome() }

// Retriable reports whether a call that failed with err can be retried unchanged without taking
// effect twice.
func Retriable(err error) bool {
	var e *Error
	var outcome *txError
	switch {
	case errors.As(err, &outcome):
		return outcome.retriable()
	case errors.As(err, &e):
		return e.Retriable()
	case errors.Is(err, ErrBufferFull), errors.Is(err, ErrDeliveryTimeout), errors.Is(err, ErrUnreachable):
		return true
	}
	return errors.As(err, new(*BlockedError)) || errors.As(err, new(unansweredQuery))
}

func unknownOutcome(action string, reason error) error {
	return &Error{
		Action: action,
		Cause: protocol.NewError(protocol.CodeOutcomeUnknown,
			"the request was sent but may or may not have taken effect"),
		Reason: reason,
	}
}

// wrapError adds the action to a request's error. A broker's error becomes an *Error, and a lost
// response an unknown outcome.
func wrapError(action string, err error) error {
	var brokerErr *protocol.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errLost):
		return unknownOutcome(action, err)
	case permanent(err):
		return fmt.Errorf("%s: %w", action, err)
	case errors.As(err, &brokerErr):
		return &Error{Action: action, Cause: brokerErr}
	}
	return fmt.Errorf("%s: %w", action, err)
}
