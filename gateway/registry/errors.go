package registry

import (
	"errors"
	"fmt"
	"net/http"

	"troupe/partitions"
	"troupe/partitions/schemas"
)

// The API's error codes. The first three digits are the HTTP status.
const (
	codeUnauthenticated       = 40101
	codeForbidden             = 40301
	codeSubjectNotFound       = 40401
	codeVersionNotFound       = 40402
	codeSchemaNotFound        = 40403
	codeSubjectSoftDeleted    = 40404
	codeSubjectNotSoftDeleted = 40405
	codeVersionSoftDeleted    = 40406
	codeVersionNotSoftDeleted = 40407
	codeConfigNotFound        = 40408
	codeModeNotFound          = 40409
	codeIncompatible          = 409
	codeInvalidSchema         = 42201
	codeInvalidVersion        = 42202
	codeInvalidLevel          = 42203
	codeInvalidMode           = 42204
	codeNotPermitted          = 42205
	codeReferenced            = 42206
	codeInvalidSubject        = 42208
	codeSchemaTooLarge        = 42209
	codeInvalidRuleSet        = 42210
	codeTooManyRequests       = 42901
	codeStoreError            = 50001
	codeTimeout               = 50002
)

// apiError is an error response.
type apiError struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// Error returns the message.
func (e *apiError) Error() string { return e.Message }

func errorf(code int, format string, args ...any) error {
	return &apiError{Code: code, Message: fmt.Sprintf(format, args...)}
}

var errBodyTooLarge = errorf(http.StatusRequestEntityTooLarge, "the request body exceeds the limit of %d MiB",
	maxBodyBytes>>20)

// storeCodes has the codes of the coordinator's errors. Any other is codeStoreError.
var storeCodes = []struct {
	err  error
	code int
}{
	{schemas.ErrSubjectNotFound, codeSubjectNotFound},
	{schemas.ErrVersionNotFound, codeVersionNotFound},
	{schemas.ErrSchemaNotFound, codeSchemaNotFound},
	{schemas.ErrSoftDeleted, codeVersionSoftDeleted},
	{schemas.ErrNotSoftDeleted, codeVersionNotSoftDeleted},
	{schemas.ErrReferenced, codeReferenced},
	{schemas.ErrReference, codeInvalidSchema},
	{schemas.ErrMode, codeNotPermitted},
	{schemas.ErrConflict, codeNotPermitted},
	{schemas.ErrFull, codeNotPermitted},
	{schemas.ErrTooLarge, codeSchemaTooLarge},
	{schemas.ErrInvalid, http.StatusUnprocessableEntity},
	{partitions.ErrOutcomeUnknown, codeTimeout},
}

// codeOf returns the API's code for an error.
func codeOf(err error) int {
	if e := (*apiError)(nil); errors.As(err, &e) {
		return e.Code
	}
	for _, known := range storeCodes {
		if errors.Is(err, known.err) {
			return known.code
		}
	}
	return codeStoreError
}

// encodeError returns the HTTP status and body for an error.
func encodeError(err error) (status int, body []byte) {
	e := apiError{Code: codeOf(err), Message: err.Error()}
	if status = e.Code; status >= 1000 {
		status /= 100
	}
	return status, encode(e)
}

// Some tools look for the words "not found" in the following messages.

func errSubjectNotFound(subject string) error {
	return errorf(codeSubjectNotFound, "Subject '%s' not found.", subject)
}

func errVersionNotFound(subject string, version int32) error {
	return errorf(codeVersionNotFound, "Version %d not found in subject '%s'.", version, subject)
}

func errSchemaNotFound(id any) error { return errorf(codeSchemaNotFound, "Schema %v not found", id) }
