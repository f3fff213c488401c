package schemaclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// A Transport performs one request. path is percent-encoded and includes the query. A response with
// any status is not an error.
type Transport func(ctx context.Context, method, path string, body []byte) (status int, response []byte, err error)

// A Client calls a schema registry. It is safe for concurrent use.
type Client struct{ transport Transport }

// New returns a client that uses a transport.
func New(t Transport) *Client { return &Client{t} }

// Error is an error response of the registry.
type Error struct {
	Status  int    `json:"-"`          // of HTTP
	Code    int    `json:"error_code"` // 0 if the response has none
	Message string `json:"message"`
}

// Error returns the registry's message.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("HTTP status %d %s", e.Status, http.StatusText(e.Status))
	}
	return e.Message
}

// Error codes of the REST API.
const (
	CodeSubjectNotFound       = 40401
	CodeSubjectSoftDeleted    = 40404
	CodeSubjectNotSoftDeleted = 40405
	CodeVersionSoftDeleted    = 40406
	CodeVersionNotSoftDeleted = 40407
)

// HasStatus reports whether err is an *Error with an HTTP status.
func HasStatus(err error, status int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status == status
}

// IsNotFound reports whether err is an *Error with the status 404.
func IsNotFound(err error) bool { return HasStatus(err, http.StatusNotFound) }

// HasCode reports whether err is an *Error with an error code.
func HasCode(err error, code int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

// Do sends request as JSON, and decodes the result into response. Either may be nil.
func (c *Client) Do(ctx context.Context, method, path string, request, response any) (err error) {
	var body []byte
	if request != nil {
		if body, err = marshal(request); err != nil {
			return err
		}
	}
	status, body, err := c.transport(ctx, method, path, body)
	switch {
	case err != nil:
		return err
	case status/100 != 2:
		e := &Error{Status: status}
		_ = json.Unmarshal(body, e) // a proxy may respond with HTML
		return e
	case response == nil:
		return nil
	}
	if err := json.Unmarshal(body, response); err != nil {
		return fmt.Errorf("the response to %s %s is not that of a schema registry: %w", method, path, err)
	}
	return nil
}

// marshal does not escape HTML, which could make a large schema exceed the limit on requests.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return b.Bytes(), err
}

func get[T any](ctx context.Context, c *Client, path string) (result T, err error) {
	err = c.Do(ctx, http.MethodGet, path, nil, &result)
	return result, err
}
