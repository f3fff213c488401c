package objectstore

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// errStalled reports a request that made no progress for Options.StallTimeout.
var errStalled = errors.New("no response")

// maxIdleConnections is the number of connections that are kept for later requests. It covers the
// uploads and downloads of the largest broker; others never open so many.
const maxIdleConnections = 160

func newTransport(o Options, s server) http.RoundTripper {
	t := &http.Transport{
		DialContext:         o.Dial,
		TLSClientConfig:     &tls.Config{RootCAs: s.roots, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: 2 * o.StallTimeout, // ends a handshake that outlives its request
		MaxIdleConnsPerHost: maxIdleConnections,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
	}
	if o.Dial == nil {
		t.Proxy, t.DialContext = http.ProxyFromEnvironment, (&net.Dialer{Timeout: 2 * o.StallTimeout}).DialContext
	}
	return protocolTransport{stallTransport{t, o.StallTimeout}}
}

// protocolTransport rejects responses that are not from an S3 server, such as those of a store's
// web console or of a proxy. minio-go would read a web page as an empty listing, and any 404 as an
// absent object.
type protocolTransport struct{ next http.RoundTripper }

// maxErrorBytes limits the body of a 404 response.
const maxErrorBytes = 16 << 10

func (t protocolTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(req)
	signed := req.Header.Get("X-Amz-Content-Sha256") != "" // unlike a request for a role's credentials
	if err != nil || !signed {
		return resp, err
	}
	if resp.StatusCode == http.StatusOK && req.URL.Query().Has("list-type") &&
		strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		resp.Body.Close()
		return nil, fmt.Errorf("%w (it sent a web page)", errNotS3)
	}
	if resp.StatusCode == http.StatusNotFound && req.Method == http.MethodGet {
		body, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
		resp.Body.Close()
		if err != nil {
			return nil, err
		}
		if !bytes.Contains(body, []byte("<Code>")) {
			return nil, fmt.Errorf("%w (status 404 without an error code)", errNotS3)
		}
		resp.Body = io.NopCloser(bytes.NewReader(body))
	}
	copyBody(req.Context(), resp)
	return resp, nil
}

// stallTransport cancels a request that makes no progress. A deadline for the whole request would
// fail large objects on slow links.
type stallTransport struct {
	next    http.RoundTripper
	timeout time.Duration
}

func (t stallTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	// The request and the response have a timer each, because a server can respond while the
	// request's body is still being sent.
	stall := func() { cancel(errStalled) }
	responded, markResponded := context.WithCancel(context.Background())
	sending := time.AfterFunc(t.timeout, func() {
		if responded.Err() == nil {
			stall()
		}
	})
	req = req.WithContext(ctx)
	if req.Body != nil && req.Body != http.NoBody {
		req.Body = &requestBody{req.Body, sending, t.timeout}
	}
	resp, err := t.next.RoundTrip(req)
	markResponded()
	sending.Stop()
	if err != nil {
		err = stallOr(ctx, err)
		cancel(nil)
		return nil, err
	}
	receiving := time.AfterFunc(t.timeout, stall)
	receiving.Stop()
	resp.Body = &responseBody{resp.Body, ctx, cancel, receiving, t.timeout}
	return resp, nil
}

func stallOr(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errStalled) {
		return errStalled
	}
	return err
}

// requestBody restarts the timer whenever the connection takes more bytes.
type requestBody struct {
	io.ReadCloser
	timer   *time.Timer
	timeout time.Duration
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	return b.ReadCloser.Read(p)
}

// responseBody runs the timer only during Read, so that a slow reader is not taken for a stall.
type responseBody struct {
	body    io.ReadCloser
	ctx     context.Context
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	timeout time.Duration
}

func (b *responseBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	n, err := b.body.Read(p)
	b.timer.Stop()
	if err != nil && err != io.EOF {
		err = stallOr(b.ctx, err)
	}
	return n, err
}

func (b *responseBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
