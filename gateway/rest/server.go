package rest

import (
	"context"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway"
	"troupe/gateway/exchange"
)

// Options configure a listener.
type Options struct {
	Broker exchange.Broker
	Port   *gateway.HTTPPort
	// Hosts are the names that plaintext requests may use, besides those that hostcheck allows.
	Hosts []string
	// Origins are the web pages that may send requests, as in the Origin header. "*" allows all.
	Origins []string
	// CreateTopics makes the v2 routes create a missing topic, as a Kafka producer does.
	CreateTopics bool
	// Connections lowers the limit on connections, if it is positive.
	Connections int
	// Rejoining reports whether the broker was readmitted, and its catalog does not show that yet. It may be nil.
	Rejoining func() bool
}

// handler serves the requests of one listener.
type handler struct {
	Options
	stopping context.Context // done when the server shuts down; it ends streams and long polls

	memory     *exchange.Budget // of all ports
	memoryWait time.Duration    // maxMemoryWait, except in tests
	// parsers has a token for each large body or schema that is being converted to records.
	parsers chan struct{}

	open        atomic.Int64 // number of connections
	connections sync.Map     // *connection by net.Conn
}

// connection is the state of one HTTP/1.1 connection, which has one request at a time.
type connection struct {
	rejected bool     // it exceeds the limit on connections
	session  *session // of the last request; may be nil
}

type connectionKey struct{}

// NewServer returns an HTTP server for the REST API. Its listener must provide TLS. Shutdown ends streams
// and long polls, and lets other requests finish.
func NewServer(o Options) *http.Server {
	if o.Connections <= 0 || o.Connections > maxConnections {
		o.Connections = maxConnections
	}
	stopping, stop := context.WithCancel(context.Background())
	h := &handler{Options: o, stopping: stopping, parsers: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)/2))}
	h.memory, h.memoryWait = o.Port.Memory(), maxMemoryWait
	server := o.Port.NewServer(h)
	server.ConnContext, server.ConnState = h.connected, h.connectionChanged
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.RegisterOnShutdown(stop)
	return server
}

// crowdedPause is the time between two connections while the port is half full and requests wait for memory.
const crowdedPause = 10 * time.Millisecond

// awaitRoom holds up the goroutine that accepts connections. Thousands of clients that are refused and come back would
// take the processors from the requests that could free memory, and a connection that waits costs almost nothing.
func (h *handler) awaitRoom() {
	if int(h.open.Load()) > h.Connections/2 && h.memory.Waiting() > 0 {
		time.Sleep(crowdedPause)
	}
}

func (h *handler) connected(ctx context.Context, conn net.Conn) context.Context {
	h.awaitRoom()
	open := int(h.open.Add(1))
	c := &connection{rejected: open > h.Connections}
	h.connections.Store(conn, c)
	if c.rejected {
		h.Port.Meter().TurnedAway()
	} else {
		h.Port.Meter().Connected()
	}
	if open > h.Connections+maxRejecting {
		go conn.Close() // closing a TLS connection can block
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

func (h *handler) connectionChanged(conn net.Conn, state http.ConnState) {
	if state != http.StateClosed {
		return
	}
	value, _ := h.connections.LoadAndDelete(conn)
	c := value.(*connection)
	c.endSession()
	if !c.rejected {
		h.Port.Meter().Disconnected()
	}
	h.open.Add(-1)
}

// ServeHTTP implements http.Handler.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &call{
		handler: h, w: w, r: r, conn: r.Context().Value(connectionKey{}).(*connection), contentType: jsonType,
		body: h.memory.BodyMemory("REST"),
	}
	defer c.finish()
	header := w.Header()
	header["X-Content-Type-Options"], header["Cache-Control"] = []string{"nosniff"}, []string{"no-store"}
	if c.conn.rejected || h.open.Load() > int64(h.Connections*3/4) { // so that idle connections leave room
		header.Set("Connection", "close")
	}
	if err := c.serve(); err != nil {
		c.fail(failureOf(err))
	}
}
