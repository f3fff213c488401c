package client

import (
	"errors"
	"fmt"

	"troupe/gateway/protocol"
)

// The errors of the client itself. A broker's refusals are an *Error.
var (
	// ErrClosed: the client was closed. The call has not taken effect.
	ErrClosed = errors.New("client: closed")
	// ErrBufferFull: TryProduce found no room. The record was not produced.
	ErrBufferFull = errors.New("client: buffer full")
	// ErrDeliveryTimeout: the record could not be delivered in time, and was certainly not appended.
	ErrDeliveryTimeout = errors.New("client: delivery timeout")
	// ErrUnreachable: the client could not connect to any broker. The call has not taken effect.
	ErrUnreachable = errors.New("client: no broker reachable")
	// ErrTLS: only one side speaks TLS, or the broker's certificate is not trusted. The call has not taken effect, and would fail again: see WithTLS
	// and WithAuthority.
	ErrTLS = errors.New("client: cannot establish a TLS connection")
	// ErrLogin: the broker refuses the login, or cannot prove that it knows the password. The call has not taken effect, and would fail again: see
	// WithLogin.
	ErrLogin = errors.New("client: login failed")
	// ErrOption: an option of New is invalid.
	ErrOption = errors.New("client: invalid option")
	// ErrOutcomeUnknown: the request was sent, and it is unknown whether it has taken effect or still will. Such errors are an *Error with the code
	// OUTCOME_UNKNOWN, and errors.Is finds both.
	ErrOutcomeUnknown error = protocol.CodeOutcomeUnknown
)

// The two ways in which a connection fails a request. They tell whether a broker may have received it.
var (
	errNotSent = errors.New("request not sent")
	errLost    = errors.New("connection lost before the response arrived")
)

// notSent makes the error of a request that was not sent, and lost that of one that was sent and not answered. why may stem from another request on
// the connection, so it is only shown as text.
func notSent(why error) error { return unanswered(why, errNotSent) }
func lost(why error) error    { return unanswered(why, errLost) }

func unanswered(why, fate error) error {
	if errors.Is(why, ErrClosed) {
		return fmt.Errorf("%w: %w", ErrClosed, fate)
	}
	return fmt.Errorf("%v: %w", why, fate)
}

// permanentError says why connecting to a broker fails and will fail again.
type permanentError struct {
	sentence string
	kind     error // ErrTLS or ErrLogin
	cause    error // may be nil
}

// Error returns the sentence.
func (e *permanentError) Error() string { return e.sentence }

// Unwrap returns the kind and the cause.
func (e *permanentError) Unwrap() []error {
	if e.cause == nil {
		return []error{e.kind}
	}
	return []error{e.kind, e.cause}
}

// permanent tells whether connecting would fail again with this error.
func permanent(err error) bool { return errors.Is(err, ErrTLS) || errors.Is(err, ErrLogin) }

// staleAnswer replaces the answer of a leader that is known to be deposed.
var staleAnswer error = protocol.NewError(protocol.CodeStaleLeader, "the response came from a former leader")

// Error is an error with a stable code: a broker's refusal, or an unknown outcome.
type Error struct {
	Action string // what was to be done: "produce to hello/3"
	Cause  *protocol.Error
	Reason error // a lost connection or an ended context; nil if the broker refused
}

// Error names the action, the code and the reason.
func (e *Error) Error() string {
	if e.Reason != nil {
		return fmt.Sprintf("%s: %v (%v)", e.Action, e.Cause, e.Reason)
	}
	return fmt.Sprintf("%s: %v", e.Action, e.Cause)
}

// Unwrap returns the cause and the reason.
func (e *Error) Unwrap() []error {
	if e.Reason != nil {
		return []error{e.Cause, e.Reason}
	}
	return []error{e.Cause}
}

// Code returns the stable number of the error.
func (e *Error) Code() protocol.Code { return e.Cause.Code }

// Retriable tells whether the same request may succeed later and is safe to send again.
func (e *Error) Retriable() bool { return e.Cause.Retriable }

// Outcome tells whether the request took effect.
func (e *Error) Outcome() protocol.Outcome { return e.Cause.Outcome() }

// Retriable tells whether a call that failed with err may be repeated unchanged, without taking effect twice.
func Retriable(err error) bool {
	var e *Error
	switch {
	case errors.As(err, &e):
		return e.Retriable()
	case errors.Is(err, ErrBufferFull), errors.Is(err, ErrDeliveryTimeout), errors.Is(err, ErrUnreachable):
		return true
	}
	return false
}

func unknownOutcome(action string, reason error) error {
	return &Error{
		Action: action,
		Cause: protocol.NewError(protocol.CodeOutcomeUnknown,
			"the request was sent but may or may not have taken effect"),
		Reason: reason,
	}
}

// explain turns the error of a request into one that names its action. A refusal becomes an *Error, and a lost answer an unknown outcome.
func explain(action string, err error) error {
	var refusal *protocol.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errLost):
		return unknownOutcome(action, err)
	case permanent(err):
		return fmt.Errorf("%s: %w", action, err)
	case errors.As(err, &refusal):
		return &Error{Action: action, Cause: refusal}
	}
	return fmt.Errorf("%s: %w", action, err)
}
