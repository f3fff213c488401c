package native

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/activity"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/queues"
)

// errHelloRequired closes a connection whose first request was not Hello.
var errHelloRequired = errors.New("gateway: the first request was not Hello")

// Session handles the requests of one client: frames go in, replies come out. It has no socket,
// goroutine or clock.
//
// One goroutine at a time may call Receive and Take. Close, and the broker's completions, may run
// on any other.
type Session struct {
	apis         []*api // a field, to avoid an initialization cycle between the table and its handlers
	broker       exchange.Broker
	limits       exchange.Limits
	shared       *exchange.Shared
	parking      *exchange.Parking
	queues       *exchange.Queues
	address      string // the client's, without its port
	coordination exchange.Waits
	send         func(exchange.Reply)
	run          func(func())     // runs work that would block a broker completion
	began        func() time.Time // when the first byte of the current frame arrived; may be nil

	identity    *access.Identity
	quota       *quota.Conn    // may be nil
	activity    *activity.Conn // may be nil
	protocol    string         // its name in the list of clients
	reserveLate bool           // see exchange.ConnConfig

	closed       atomic.Bool
	disconnected func() bool // as in exchange.ConnConfig

	// The rest is used by Take, and by the goroutine that reads the connection.
	greeted  bool   // Hello has succeeded
	admitted bool   // Hello has succeeded, and the login, if one is needed
	client   string // the client's name for itself
	closeErr error  // set by a request after which the connection must end

	// Only the goroutine that executes requests uses these: see exchange.Backlog.
	fetches   int                   // counts fetches, so that each begins with another partition
	pattern   exchange.GroupPattern // of the group's member that uses this connection
	rotations exchange.Rotations

	sharedRotation func(string, []*catalog.Topic) *exchange.Rotation // replaces rotations, if it is not nil

	backlog  *exchange.Backlog
	pipeline *exchange.Pipeline
}

// NewSession returns a session that requires no login. Zero limits take their defaults. It calls
// send once for every frame received, on any goroutine, possibly before Receive returns. send must
// not block or call the session, and every Reply's Done must be called.
//
// Requests that wait for the catalog are executed within the broker's completion. A gateway.Server gives
// them a goroutine instead.
func NewSession(broker exchange.Broker, limits exchange.Limits, send func(exchange.Reply)) *Session {
	limits = limits.WithDefaults()
	return Begin(exchange.ConnConfig{
		Broker: broker, Limits: limits, Shared: exchange.NewShared(limits, 1), Send: send, Run: func(f func()) { f() },
		Identity: access.Anybody(),
	})
}

// Begin returns a session for a connection, or for a client without a socket, which runs in the broker's own
// process. The same logins, ACLs and limits apply to both.
func Begin(t exchange.ConnConfig) *Session {
	return &Session{
		apis: apis, broker: t.Broker, limits: t.Limits, shared: t.Shared, send: t.Send, run: t.Run, began: t.Began, address: t.Client, identity: t.Identity,
		parking: exchange.NewParking(t.Shared, t.Limits), backlog: exchange.NewBacklog(t.Broker, t.Run),
		disconnected: t.Disconnected, quota: t.Quota, activity: t.Activity,
		protocol: cmp.Or(t.Protocol, "native"), sharedRotation: t.Rotation, reserveLate: t.ReserveLate,
		pipeline: exchange.NewPipeline(t.Broker), queues: exchange.NewQueues(t.Broker, queues.StartEarliest).WithRetries(),
	}
}

// Greeted reports whether Hello has succeeded, and the login too if one is required.
func (s *Session) Greeted() bool {
	s.admitted = s.admitted || s.greeted && s.identity.Admitted(s.broker.Catalog().Security)
	return s.admitted
}

// reserve reserves the bytes that a response may take before any work is done for it. If memory is
// short, it rejects the request and returns false.
func (c *call) reserve(bytes int) bool {
	if c.hold.TryResponse(bytes) {
		c.reserved += bytes
		return true
	}
	c.reject(c.session.throttled(exchange.ErrBytesInAll))
	return false
}

// throttled returns the error for a request that hit a limit on what clients hold or wait for.
func (s *Session) throttled(limit *exchange.LimitError) *protocol.Error {
	return throttled(s.shared.ThrottleMillis(), limit)
}

func throttled(waitMillis int, limit *exchange.LimitError) *protocol.Error {
	e := protocol.NewError(protocol.CodeThrottled, "%v; retry in %d ms", limit, waitMillis)
	e.Details.Limit, e.Details.WaitMillis = limit.Limit, int64(waitMillis)
	return e
}

// FrameLimit returns the maximum size of the next frame, without its length field.
func (s *Session) FrameLimit() int {
	switch {
	case s.Greeted():
		return s.limits.FrameBytes
	case s.greeted:
		return min(s.identity.LoginFrameBytes(s.broker.Catalog().Security, protocol.HelloFrameBytes), s.limits.FrameBytes)
	}
	return min(protocol.HelloFrameBytes, s.limits.FrameBytes)
}

// Receive handles a frame without its length field. The session keeps the memory: batches in it go
// to the broker without a copy.
//
// It returns how many bytes the request holds until its reply has been written. After an error the
// connection must be closed once its replies are written; the last one gives the client the reason.
// The error is protocol.ErrMalformed, protocol.ErrFrameTooLarge, errHelloRequired, *access.Failure,
// *access.Revoked or access.ErrSessionExpired.
func (s *Session) Receive(payload []byte) (reserved int, err error) {
	return s.Take(payload, s.shared.Bytes.Hold(), time.Time{})
}

// Take is Receive for a frame whose memory is already accounted for in held.
func (s *Session) Take(payload []byte, held *exchange.Hold, arrived time.Time) (reserved int, err error) {
	c := call{session: s, reserved: len(payload), hold: held, arrived: arrived}
	if limit := s.FrameLimit(); len(payload) > limit {
		c.hold.Release()
		return c.reserved, s.TooLarge(fmt.Errorf("%w: %d bytes exceeds the limit of %d", protocol.ErrFrameTooLarge,
			len(payload), limit), arrived)
	}
	header, body, err := protocol.ParseRequest(payload)
	c.correlation, c.api = header.Correlation, header.API
	if err != nil {
		c.reject(protocol.NewError(protocol.CodeMalformed, "%v", err))
		return c.reserved, err
	}
	if !s.greeted && header.API != protocol.APIHello {
		c.reject(protocol.NewError(protocol.CodeHelloRequired, "received %v before Hello; send Hello first",
			header.API))
		return c.reserved, errHelloRequired
	}
	row := s.row(header.API)
	s.identify(row)
	state := s.broker.Catalog()
	if revoked := s.identity.Revoked(state.Security); revoked != nil && header.API != protocol.APIHello {
		s.identity.AuditRevoked(s.broker.Now().Elapsed, revoked)
		c.reject(protocol.NewError(protocol.CodeLoginFailed, "%v", revoked))
		return c.reserved, revoked
	}
	if err := s.checkSession(&c, row, state.Security); err != nil {
		return c.reserved, err
	}
	if (row == nil || !row.beforeLogin) && !s.identity.Admitted(state.Security) {
		c.reject(protocol.NewError(protocol.CodeLoginRequired, "%v: %s", header.API, s.missingLogin(header.API)))
		return c.reserved, nil
	}
	request := header.API.NewRequest()
	c.row = row
	if request == nil || c.row == nil {
		c.reject(protocol.NewError(protocol.CodeUnknownAPI,
			"%v is not supported by this broker; the Hello response lists the supported APIs", header.API))
		return c.reserved, nil
	}
	if newest := header.API.MaxVersion(); header.Version < 1 || header.Version > newest {
		c.reject(protocol.NewError(protocol.CodeUnsupportedVersion,
			"%v version %d is not supported: this broker supports versions 1 to %d",
			header.API, header.Version, newest))
		return c.reserved, nil
	}
	s.chargeOnReceipt(&c, state.Security, len(payload))
	c.version = header.Version
	trace, err := body.DecodeRequest(request)
	if trace != nil {
		c.trace = s.trace(trace)
	}
	if err != nil {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest, "%v: %v", header.API, err))
		return c.reserved, nil
	}
	c.request = request
	s.dispatch(&c, request, state)
	return c.reserved, s.closeErr
}

func (s *Session) trace(context *protocol.TraceContext) *exchange.Trace {
	t := &exchange.Trace{TraceContext: context}
	if s.began != nil {
		t.Began = s.began()
	}
	return t
}

// TooLarge responds to a frame that is too large to read, and returns err.
func (s *Session) TooLarge(err error, arrived time.Time) error {
	e := protocol.NewError(protocol.CodeFrameTooLarge, "%v", err)
	e.Details.Limit = "frame_bytes"
	if !s.Greeted() {
		e.Details.Limit = "hello_frame_bytes"
	}
	call{session: s, arrived: arrived}.reject(e)
	return err
}

// TimedOut responds with the time limit that the client has exceeded. Its connection is closed
// next.
func (s *Session) TimedOut(limit string, after time.Duration, arrived time.Time) {
	e := protocol.NewError(protocol.CodeTimedOut, "connection timed out after %v (%s)", after, limit)
	e.Details.Limit = limit
	call{session: s, arrived: arrived}.reject(e)
}

// Bounds for the parts of a response other than batches, in memory and in the frame.
const (
	partBytes    = 1 << 10 // for one partition or topic, its error included
	routeBytes   = 128     // for one partition in Metadata, and
	replicaBytes = 32      // for each of its replicas
	memberBytes  = 256     // for each replica of a partition in DescribeTopic
)

// dispatch reserves memory for the response, and then executes the request or adds it to the
// backlog.
func (s *Session) dispatch(c *call, request protocol.Message, state *catalog.State) {
	bytes := s.responseSize(*c, request, state)
	if bytes > 0 && !c.reserve(bytes) {
		return
	}
	if seen := s.view(*c, state, nil); !s.enqueueIfBlocked(c, bytes, request, seen) {
		s.execute(*c, request, seen)
	}
}

// view returns the catalog as this client may see it. staleErr is why the state may be outdated, or
// nil.
func (s *Session) view(c call, state *catalog.State, staleErr error) exchange.CatalogView {
	return exchange.CatalogView{State: state, Identity: s.identity, Needs: c.row.needs, Doubt: staleErr}
}

func (s *Session) execute(c call, request protocol.Message, seen exchange.CatalogView) {
	if err := s.identity.Check(seen.Security, c.row.needsOf(request)); err != nil {
		c.reject(s.clientError(c.api.String(), err))
		return
	}
	c.row.run(s, c, request, seen)
}

// responseSize returns an upper bound on the size of a response with many parts, and 0 for other
// responses.
func (s *Session) responseSize(c call, request protocol.Message, state *catalog.State) int {
	if c.row.size == nil {
		return 0
	}
	return c.row.size(s, request, state)
}

var helloAPI = api{
	number: protocol.APIHello, beforeLogin: true,
	needs: access.Needs{Anyone: true}, run: by((*Session).hello),
}

// hello handles the first request of a connection.
func (s *Session) hello(c call, r *protocol.HelloRequest, _ exchange.CatalogView) {
	s.greeted, s.client = true, r.Client
	s.activity.SetSoftware(r.Software, r.Version)
	view := s.broker.Brokers()
	resp := &protocol.HelloResponse{
		Cluster: view.Cluster, Node: view.Self, APIs: protocol.Versions(), Limits: s.limits.Told(),
	}
	for _, n := range view.Nodes {
		if n.Node == view.Self {
			resp.Version = n.Version
		}
	}
	c.reply(resp)
}

var pingAPI = api{
	number: protocol.APIPing, beforeLogin: true,
	needs: access.Needs{Anyone: true}, run: by((*Session).ping),
}

// ping responds with the broker's time.
func (s *Session) ping(c call, _ *protocol.PingRequest, _ exchange.CatalogView) {
	c.send(&response{call: c, message: &protocol.PingResponse{Now: s.broker.Now().Time}, brief: true})
}

// Close ends every wait. Parked requests complete with what is available, and those that wait for
// the catalog use its current state. Later requests do not wait. It may be called at any time, more
// than once.
func (s *Session) Close() {
	s.closed.Store(true)
	s.pipeline.Close()
	s.backlog.Close()
	s.coordination.Close()
	s.parking.Close()
}
