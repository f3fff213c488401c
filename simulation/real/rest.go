package real

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"troupe/gateway/client"
)

// restClient sends requests by key to the REST listeners of the brokers that stay for the whole run.
type restClient struct {
	listeners []string
	http      http.Client
}

func newRESTClient(brokers []*broker) *restClient {
	c := &restClient{http: http.Client{Timeout: attemptTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: counterWriters}}}
	for _, b := range brokers {
		c.listeners = append(c.listeners, b.rest)
	}
	return c
}

// keyRecord is a record in a key's history.
type keyRecord struct {
	Offset client.Offset
	Value  string
}

// restResponse has the fields of all routes by key.
type restResponse struct {
	status     int
	etag, body string

	Error, Value             string
	Version, Next            client.Offset
	Duplicate, Complete, End bool
	Records                  []keyRecord
}

func (r *restResponse) unexpected() error {
	return fmt.Errorf("unexpected response with status %d: %.500s", r.status, r.body)
}

// do repeats a request at random brokers, until it gets a response that is not a temporary error.
func (c *restClient) do(ctx context.Context, method, path string, header http.Header, body string) (*restResponse, error) {
	for deadline := time.Now().Add(scenarioTimeout); ; sleep(ctx, 20*time.Millisecond) {
		r, err := c.attempt(ctx, method, "http://"+c.listeners[rand.IntN(len(c.listeners))]+path, header, body)
		switch {
		case err == nil && r.status != http.StatusServiceUnavailable && r.status != http.StatusTooManyRequests:
			return r, json.Unmarshal([]byte(r.body), r)
		case err == nil:
			err = r.unexpected()
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return nil, fmt.Errorf("%w: %s %s: %w", errNoProgress, method, path, err)
		}
	}
}

func (c *restClient) attempt(ctx context.Context, method, url string, header http.Header, body string) (*restResponse, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return &restResponse{status: resp.StatusCode, etag: resp.Header.Get("ETag"), body: string(text)}, err
}

// history reads all records of the key at a path, in small pages.
func (c *restClient) history(ctx context.Context, path string) (all []keyRecord, err error) {
	for after := client.NoOffset; ; {
		page, err := c.do(ctx, http.MethodGet, fmt.Sprintf("%s/records?limit=100&after=%d", path, after), nil, "")
		if err != nil {
			return nil, err
		}
		if !page.Complete || !page.End && page.Next <= after {
			return nil, page.unexpected()
		}
		if all, after = append(all, page.Records...), page.Next; page.End {
			return all, nil
		}
	}
}
