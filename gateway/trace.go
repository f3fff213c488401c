package gateway

import (
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// Tracer receives the spans of requests that belong to a trace. Connections call it concurrently.
// It must not block.
type Tracer interface{ Trace(Span) }

// Span holds the timing of one request.
type Span struct {
	Context *protocol.TraceContext
	API     string          // the request's name
	About   string          // the topic, or the partition that completed last; may be empty
	Client  string          // the client's address
	User    string          // "" without a login
	Errors  []protocol.Code // of the whole request, or of single partitions in the response

	Began   time.Time // the request's first byte arrived
	Arrived time.Time // its last byte arrived
	Taken   time.Time // the partition received it; zero if the partition is on another broker, or there is none
	Ready   time.Time // the response was available; for a write, the required replicas had it on disk
	Ended   time.Time // the response was written, or the client was gone
}

// TellSpans sets the tracer for requests that carry a trace context. It may be called once, before
// Serve.
func (s *Server) TellSpans(t Tracer) { s.tracer = t }

// emitSpans passes the spans of written or dropped replies to the tracer.
func (c *connection) emitSpans(replies []exchange.Reply) {
	for i := range replies {
		if r := &replies[i]; r.Trace != nil && c.server.tracer != nil {
			c.server.tracer.Trace(c.span(r, time.Now()))
		}
	}
}

func (c *connection) span(r *exchange.Reply, now time.Time) Span {
	d := r.Request.Describe()
	s := Span{
		Context: r.Trace.TraceContext, API: r.API, About: d.About, Client: c.conn.RemoteAddr().String(), User: c.client.User(), Errors: r.Trace.Errors,
		Began: r.Trace.Began, Arrived: r.Arrived, Taken: c.taken(r, d), Ready: r.Ready, Ended: now,
	}
	if s.Began.IsZero() {
		s.Began = r.Arrived
	}
	return s
}
