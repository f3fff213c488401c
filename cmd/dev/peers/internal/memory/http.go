package memory

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
)

// request is a GET, or a POST if body is not nil.
type request struct {
	url    string // without the scheme
	body   []byte
	header http.Header
}

// call sends a request, and passes the body of a successful response to read. A lost connection is
// retriable, because a broker may cut a slow reader whose memory others need.
func (b *broker) call(ctx context.Context, r request, read func(io.Reader) error) error {
	method := http.MethodGet
	if r.body != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+r.url, bytes.NewReader(r.body))
	if err != nil {
		return err
	}
	if r.header != nil {
		req.Header = r.header
	}
	resp, err := b.web.Do(req)
	if err != nil {
		return retriable(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return read(connectionErrors{resp.Body})
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	err = fmt.Errorf("%s %s: %s: %.200s", method, req.URL.Path, resp.Status, strings.Join(strings.Fields(string(text)), " "))
	// Only the REST API sends Retry-After with each 503 that is worth a retry.
	advised := req.URL.Host != b.rest || resp.Header.Get("Retry-After") != ""
	if retriableStatus(resp.StatusCode, advised) || retriableBody.Match(text) {
		return retriable(err)
	}
	return err
}

// retriableBody matches the errors that are retriable despite their status: a job whose lock has expired,
// and a timeout of the schema registry.
var retriableBody = regexp.MustCompile(`"error":"LOCK_LOST"|"error_code":50002\b`)

func retriableStatus(status int, advised bool) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status == http.StatusServiceUnavailable && advised
}

// connectionErrors marks the errors of a response's body as retriable, unlike those of its content.
type connectionErrors struct{ io.Reader }

func (c connectionErrors) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if err != nil && err != io.EOF {
		err = retriable(err)
	}
	return n, err
}

func discard(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// discardLarge reads a response that should hold a large record.
func discardLarge(body io.Reader) error {
	n, err := io.Copy(io.Discard, body)
	if err == nil && n < largeBytes {
		return errEmpty
	}
	return err
}

// repeatCall returns a step that sends one request.
func (b *broker) repeatCall(r request, read func(io.Reader) error) step {
	return func(ctx context.Context) error { return b.call(ctx, r, read) }
}
