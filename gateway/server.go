package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/activity"
	"troupe/gateway/internal/quota"
	"troupe/partitions/sizing"
)

// ErrServerClosed is what Serve returns after Close.
var ErrServerClosed = errors.New("gateway: server closed")

// Server accepts client connections. Each has one goroutine that reads. See sending.go for how
// replies are written.
type Server struct {
	broker exchange.Broker
	limits Limits
	shared *exchange.Shared
	quotas *quota.Limiter
	log    *slog.Logger
	meter  Meter

	clients    *activity.Tracker
	handshakes handshakeSlots // of all listeners
	logins     *LoginRates
	users      userConnections
	senders    replySenders
	writers    replyWriters
	slow       slowRequests
	shortage   memoryShortage
	tracer     Tracer // may be nil

	mu           sync.Mutex
	closed       bool // no more connections
	listeners    map[net.Listener]struct{}
	connections  map[*connection]struct{}
	addresses    map[string]int      // number of connections per address; no zeros
	rejecting    int                 // rejected clients that are being sent the reason
	rejectedAt   time.Time           // when a client was last rejected at Limits.Connections
	limitWarning warning             // about rejected connections
	warnings     map[string]*warning // about other client problems; see warnRateLimited
	sweeper      *time.Timer         // not nil while there are connections; see sweepSessions
	ended        sync.WaitGroup      // counts connections, including rejected ones that are still open
}

// NewServer returns a server for a broker. It does nothing until Serve. Zero limits take their
// defaults.
func NewServer(broker exchange.Broker, limits Limits, log *slog.Logger) *Server {
	limits = limits.WithDefaults()
	s := &Server{
		broker: broker, limits: limits, shared: exchange.NewShared(limits, limits.Decompressions), log: log, meter: unmetered{},
		listeners: make(map[net.Listener]struct{}), connections: make(map[*connection]struct{}), addresses: make(map[string]int),
		warnings: make(map[string]*warning), handshakes: newHandshakeSlots(), logins: &LoginRates{},
	}
	s.users.total, s.users.open = limits.Connections, make(map[string]int)
	s.senders.limit = sizing.ForThreads(runtime.GOMAXPROCS(0)).ReplySenders
	now := func() time.Duration { return broker.Now().Elapsed }
	s.quotas, s.clients = quota.NewLimiter(now), activity.NewTracker(now)
	broker.ServeClientReports(s.reportClients)
	s.shared.Bytes.Short = s.shortage.note
	return s
}

// Memory returns the budget for requests and responses. The broker's HTTP ports draw from it too.
func (s *Server) Memory() *exchange.Budget { return s.shared.Bytes }

// Tell sets the meter for the clients of all listeners. It may be called once, before Serve.
func (s *Server) Tell(m Meter) { s.meter = m }

// SetNotices sets a source of further notices, which must not block. It may be called once, before Serve.
func (s *Server) SetNotices(source func() []string) { s.shared.Notices = source }

// ShareLogins makes the server share its login rate limits with others, such as the console. It
// must be called before Serve.
func (s *Server) ShareLogins(l *LoginRates) { s.logins = l }

// acceptPause is how long Serve waits after a failed Accept, for example when file descriptors have
// run out.
const acceptPause = 50 * time.Millisecond

// Serve accepts connections until Close, and then returns ErrServerClosed. If the listener fails or is closed by its owner, it returns that error. It
// closes the listener. Limits and budgets are shared by the clients of all listeners.
func (s *Server) Serve(l Listener) error { return s.ServeUntil(context.Background(), l) }

// ServeUntil is like Serve. When ctx ends, it closes the listener and its connections at once, as if the
// broker had stopped, and returns ctx's error.
func (s *Server) ServeUntil(ctx context.Context, l Listener) error {
	if !s.add(l.Listener) {
		return errors.Join(ErrServerClosed, l.Close())
	}
	defer s.remove(l.Listener)
	defer context.AfterFunc(ctx, func() { l.Close() })()
	from := s.portOf(l)
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				conn.Close()
			}
			s.abortClients(from)
			return ctx.Err()
		case err == nil:
			s.take(conn, from)
		case s.isClosed():
			return ErrServerClosed
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			s.log.Warn("cannot accept client connection; retrying", "error", err, "wait", acceptPause.String(),
				"next", "if the error is `too many open files`, raise the open file limit (ulimit -n)")
			time.Sleep(acceptPause)
		}
	}
}

// abortClients closes the connections of one listener.
func (s *Server) abortClients(from *port) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.connections {
		if c.port == from {
			c.abort()
		}
	}
}

// take serves an open connection in the background. It closes it at once if the server is closed,
// and rejects it if there are too many connections, in total or from its address.
func (s *Server) take(conn net.Conn, from *port) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		conn.Close()
		return
	}
	c := newConnection(s, conn, from)
	switch spare := s.spareConnections(from); {
	case len(s.connections)-spare >= s.limits.Connections:
		s.rejectedAt = time.Now()
		s.rejectConnection(c, "connections", s.limits.Connections)
	case s.addresses[c.address]-spare >= s.limits.ConnectionsPerAddress:
		s.rejectConnection(c, "connections_per_address", s.limits.ConnectionsPerAddress)
	default:
		s.connections[c] = struct{}{}
		s.addresses[c.address]++
		from.open++
		s.senders.setParking(true)
		s.writers.setParking(true)
		s.startSweeping()
		s.ended.Add(1)
		from.meter.Connected()
		go c.run()
	}
}

// maxRejecting bounds how many rejected clients are being sent the reason at one time. Further ones
// are only disconnected.
const maxRejecting = 256

// rejectConnection sends a client a retriable error that names the limit, and closes the
// connection. The caller holds mu.
func (s *Server) rejectConnection(c *connection, limit string, value int) {
	s.noteRejection(c, limit, value)
	if s.rejecting >= min(maxRejecting, s.limits.Connections) || !s.logins.allow(c.address) {
		c.conn.Close()
		return
	}
	last := c.port.protocol.TurnedAway(&exchange.LimitError{Limit: limit,
		Sentence: fmt.Sprintf("the limit of %d connections is reached", value)})
	s.rejecting++
	s.ended.Add(1)
	go func() {
		defer s.ended.Done()
		c.port.sendAndClose(c.conn, last, s.limits.LingerTime)
		s.mu.Lock()
		s.rejecting--
		s.mu.Unlock()
	}()
}

// noteRejection counts and logs a rejected connection. The caller holds mu.
func (s *Server) noteRejection(c *connection, limit string, value int, attributes ...any) {
	c.port.meter.TurnedAway()
	s.limitWarning.count(func(clients int) {
		s.log.With(attributes...).Warn("connections rejected: connection limit reached",
			"client", c.conn.RemoteAddr().String(), "limit", limit, "most", value, "clients", clients,
			"next", "raise the setting gateway."+limit+" or close idle connections")
	})
}

// forget removes a closed connection from the server's counts.
func (s *Server) forget(c *connection) {
	s.users.remove(c.user)
	s.mu.Lock()
	delete(s.connections, c)
	c.port.open--
	s.senders.setParking(len(s.connections) > 0)
	s.writers.setParking(len(s.connections) > 0)
	s.addresses[c.address]--
	if s.addresses[c.address] == 0 {
		delete(s.addresses, c.address)
	}
	s.mu.Unlock()
	c.port.meter.Disconnected()
	s.ended.Done()
}

// Close drains the server. It accepts no more connections, reads no more requests and ends the
// waits of parked fetches. It returns when every request that was read has its response and all
// connections are closed. If ctx ends first, it aborts the connections and returns ctx's error.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	for l := range s.listeners {
		l.Close() // Serve sees it and returns
	}
	for c := range s.connections {
		c.drain()
	}
	s.mu.Unlock()

	drained := make(chan struct{})
	go func() {
		s.ended.Wait()
		close(drained)
	}()
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	for c := range s.connections {
		c.abort()
	}
	s.mu.Unlock()
	return ctx.Err()
}

func (s *Server) add(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.listeners[l] = struct{}{}
	}
	return !s.closed
}

func (s *Server) remove(l net.Listener) {
	s.mu.Lock()
	delete(s.listeners, l)
	s.mu.Unlock()
	l.Close()
}

func (s *Server) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}
