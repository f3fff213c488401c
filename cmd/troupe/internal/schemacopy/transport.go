package schemacopy

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"troupe/cmd/troupe/internal/clientconfig"
	"troupe/gateway/tools/task"
)

const (
	requestTimeout = 30 * time.Second
	// maxResponseBytes bounds a response, which may be the list of all subjects.
	maxResponseBytes = 64 << 20
	// maxAttempts is how often each server is tried if it fails or is overloaded.
	maxAttempts = 4
)

// transport reads from a registry over HTTP, and fails over between its servers.
type transport struct {
	*clientconfig.Registry
	client  *http.Client
	current atomic.Int64 // the index of the last URL that worked
	backoff time.Duration
}

func newTransport(r *clientconfig.Registry) *transport {
	return &transport{Registry: r, backoff: 200 * time.Millisecond, client: &http.Client{
		Timeout: requestTimeout,
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: r.TLS, MaxIdleConnsPerHost: workers,
			IdleConnTimeout: time.Minute,
		},
		// A redirect could send the login to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// do implements schemaclient.Transport.
func (t *transport) do(ctx context.Context, method, path string, _ []byte) (status int, body []byte, err error) {
	if method != http.MethodGet {
		return 0, nil, fmt.Errorf("%s %s: the source is read-only", method, path)
	}
	for attempt := range maxAttempts {
		first := int(t.current.Load())
		for i := range t.URLs {
			at := (first + i) % len(t.URLs)
			status, body, err = t.get(ctx, t.URLs[at]+path)
			if err == nil && status != http.StatusTooManyRequests && (status < 500 || status == http.StatusNotImplemented) {
				t.current.Store(int64(at))
				return status, body, nil
			}
		}
		if attempt < maxAttempts-1 {
			if task.Sleep(ctx, t.backoff<<attempt) != nil {
				return 0, nil, ctx.Err()
			}
		}
	}
	return status, body, err
}

func (t *transport) get(ctx context.Context, url string) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
	req.Header.Set("Confluent-Accept-Unknown-Properties", "true") // asks for newer fields, such as guid
	if t.User != "" {
		req.SetBasicAuth(t.User, t.Password)
	} else if t.Token != "" {
		req.Header.Set("Authorization", "Bearer "+t.Token)
	}
	resp, err := t.client.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1)); len(body) > maxResponseBytes {
		return 0, nil, fmt.Errorf("the response to %s exceeds the limit of %d MiB", url, maxResponseBytes>>20)
	}
	if resp.StatusCode/100 != 2 {
		body = t.redact(body)
	}
	return resp.StatusCode, body, err
}

// redact removes the secrets from an error response, which may quote the request.
func (t *transport) redact(body []byte) []byte {
	basic := base64.StdEncoding.EncodeToString([]byte(t.User + ":" + t.Password))
	for _, secret := range []string{basic, t.Password, t.Token} {
		if secret != "" {
			body = bytes.ReplaceAll(body, []byte(secret), []byte("***"))
		}
	}
	return body
}
