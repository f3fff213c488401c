package client

import (
	"errors"
	"fmt"
	"slices"
)

// The outcomes of a transaction that was not committed, besides [ErrOutcomeUnknown].
var (
	// ErrAborted means that no part of a transaction is or will be committed.
	ErrAborted = errors.New("client: transaction aborted")
	// ErrFenced means that a transaction was not committed because another client has taken over its
	// transactional id. The client cannot run further transactions.
	ErrFenced = errors.New("client: fenced by another client with the same transactional id")
)

// txError is the result of a transaction that was not confirmed as committed. It matches exactly
// one outcome, whatever its cause matches: a record with an unknown outcome aborts for certain.
type txError struct {
	outcome error // ErrAborted, ErrFenced or ErrOutcomeUnknown
	cause   error
	id      string
	// resumable is set if the next transaction is correct whatever the outcome of this one.
	resumable bool
}

func (e *txError) Error() string {
	switch e.outcome {
	case ErrFenced:
		return fmt.Sprintf("transaction aborted: another client has taken over the transactional id %q", e.id)
	case ErrAborted:
		return fmt.Sprintf("transaction aborted: %v", e.cause)
	}
	return e.cause.Error()
}

// Is reports whether target is the outcome or matches the cause.
func (e *txError) Is(target error) bool {
	if target == ErrAborted || target == ErrFenced || target == ErrOutcomeUnknown {
		return target == e.outcome
	}
	return errors.Is(e.cause, target)
}

// As finds target in the cause.
func (e *txError) As(target any) bool { return errors.As(e.cause, target) }

// transientInTransaction are the errors that end one transaction but not the next.
var transientInTransaction = []Code{
	CodeOutcomeUnknown, CodeOutOfOrderSequence, CodeUnknownProducer, CodeFencedProducer, CodeTransactionState,
	CodeProducerMismatch, CodeUnknownTransactionalID, CodeUnknownMember, CodeStaleMember,
}

func (e *txError) retriable() bool {
	if e.outcome != ErrAborted {
		return e.resumable
	}
	return Retriable(e.cause) ||
		slices.ContainsFunc(transientInTransaction, func(c Code) bool { return errors.Is(e.cause, c) })
}
