package registry

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/httpport"
)

// Limits of the HTTP listener.
const (
	maxConnections = 1024
	// keepAliveConnections is the number of connections above which each is closed after its response.
	keepAliveConnections = maxConnections * 3 / 4
	writeTimeout         = 2 * time.Minute
	// stallTimeout is how long a client may take to accept smallBodyBytes of a larger response.
	stallTimeout   = 10 * time.Second
	smallBodyBytes = exchange.SmallBodyBytes
)

const contentType = "application/vnd.schemaregistry.v1+json"

// HTTPOptions are the security settings of an HTTP listener.
type HTTPOptions struct {
	Policy *access.Policy
	// Plain allows requests without TLS.
	Plain bool
	// BeginLogin limits the rate of logins, like gateway.LoginRates.Begin.
	BeginLogin func(ctx context.Context, address string) (end func(failed bool), err error)
}

// httpHandler authenticates HTTP requests and passes them to the registry.
type httpHandler struct {
	*Registry
	logins      httpport.Logins
	crossOrigin http.CrossOriginProtection
	connections atomic.Int64
}

// NewServer returns an HTTP server for the REST API. Its listener must provide TLS.
func (r *Registry) NewServer(o HTTPOptions) *http.Server {
	h := &httpHandler{Registry: r, logins: httpport.Logins{
		Broker: r.broker, Policy: o.Policy, Plain: o.Plain, BeginLogin: o.BeginLogin, Service: "schema registry",
		Advice: "log in with HTTP Basic authentication (basic.auth.user.info in Confluent's clients) or a client " +
			"certificate",
	}}
	server := httpport.NewServer(h, r.log)
	server.ConnState, server.WriteTimeout = h.countConnection, writeTimeout
	return server
}

func (h *httpHandler) countConnection(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		if h.connections.Add(1) > maxConnections {
			h.meter.Request(otherOperation, http.StatusTooManyRequests, 0)
			go conn.Close() // closing a TLS connection can block
		}
	case http.StateClosed:
		h.connections.Add(-1)
	}
}

// ServeHTTP implements http.Handler.
func (h *httpHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	memory := h.memory.Load().BodyMemory("registry")
	defer memory.Shrink(0)
	status, body := h.respond(w, r, &memory)
	memory.Shrink(cap(body))
	if err := h.reserve(&memory, len(body)); err != nil {
		status, body = h.reject(err)
	}
	header := w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	header.Set("X-Content-Type-Options", "nosniff")
	if status == http.StatusUnauthorized {
		h.logins.Challenge(header)
	}
	if h.connections.Load() > keepAliveConnections {
		header.Set("Connection", "close")
	}
	w.WriteHeader(status)
	writeBody(w, body)
}

// writeBody sends a response, unless the client has gone or stops reading.
func writeBody(w http.ResponseWriter, body []byte) {
	began := time.Now()
	for part := range slices.Chunk(body, smallBodyBytes) {
		if len(body) > smallBodyBytes { // it holds memory of the broker's budget
			timeout := min(stallTimeout, writeTimeout-time.Since(began))
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(timeout)) // a recorder in a test has none
		}
		if _, err := w.Write(part); err != nil {
			return
		}
	}
}

func (h *httpHandler) respond(w http.ResponseWriter, r *http.Request, memory *exchange.BodyMemory) (int, []byte) {
	if refusal := h.logins.CheckTLS(r); refusal != nil {
		return h.reject(refusalError(refusal))
	}
	// A page on another site could otherwise post schemas through a browser on this machine.
	if h.crossOrigin.Check(r) != nil {
		return h.reject(errorf(codeForbidden, "cross-origin requests from browsers are not allowed"))
	}
	client, refusal := h.logins.Authenticate(w.Header(), r)
	if refusal != nil {
		return h.reject(refusalError(refusal))
	}
	body, err := h.readBody(w, r, memory)
	if err != nil {
		return h.reject(err)
	}
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	// A change continues if its client disconnects, so that it reaches the audit log.
	return h.serve(memory, client, method, r.URL, body)
}

// readBody reserves memory for a large body before it reads the rest of it, and the max size if
// the length is unknown.
func (h *httpHandler) readBody(w http.ResponseWriter, r *http.Request, memory *exchange.BodyMemory) ([]byte, error) {
	if r.ContentLength == 0 {
		return nil, nil
	}
	from := http.MaxBytesReader(w, r.Body, maxBodyBytes)
	var body bytes.Buffer
	_, err := body.ReadFrom(io.LimitReader(from, smallBodyBytes))
	if err == nil && body.Len() == smallBodyBytes {
		size := r.ContentLength
		if size < 0 {
			size = maxBodyBytes
		}
		if size > maxBodyBytes {
			return nil, errBodyTooLarge
		}
		if err := h.reserve(memory, int(size)); err != nil {
			return nil, err
		}
		_, err = body.ReadFrom(from)
	}
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, errBodyTooLarge
	case err != nil:
		return nil, errorf(http.StatusBadRequest, "cannot read the request body: %v", err)
	}
	return body.Bytes(), nil
}

// refusalCodes has the registry's codes for the statuses of refusals. Any other status is its own code.
var refusalCodes = map[int]int{
	http.StatusUnauthorized: codeUnauthenticated, http.StatusForbidden: codeForbidden,
	http.StatusTooManyRequests: codeTooManyRequests,
}

func refusalError(r *httpport.Refusal) error {
	return errorf(cmp.Or(refusalCodes[r.Status], r.Status), "%s", r.Message)
}
