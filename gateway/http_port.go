package gateway

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/httpport"
	"troupe/partitions/catalog"
)

// HTTPPort admits the clients of an HTTP listener, whose handler serves them through sessions from native.Begin.
// They share the server's login rates, quotas, memory, connection limit per user and list of clients.
type HTTPPort struct {
	server *Server
	logins httpport.Logins

	mu        sync.Mutex
	rotations exchange.Rotations // of all sessions
}

// NewHTTPPort returns the port for a listener's policy. plain allows requests without TLS.
func (s *Server) NewHTTPPort(policy *access.Policy, plain bool) *HTTPPort {
	return &HTTPPort{server: s, rotations: exchange.Rotations{Scale: 32}, logins: httpport.Logins{
		Broker: s.broker, Policy: policy, Plain: plain, BeginLogin: s.logins.Begin, Service: "REST",
		Advice: "log in with HTTP Basic authentication, a bearer token or a client certificate",
	}}
}

// NewServer returns an HTTP server that bounds the size and duration of requests, but not of responses.
func (p *HTTPPort) NewServer(h http.Handler) *http.Server {
	server := httpport.NewServer(h, p.server.log)
	// A load balancer must close an idle connection first, or it may send a write just as this side does.
	server.IdleTimeout = p.server.limits.IdleTime
	return server
}

// Meter returns the server's meter. The handler reports its connections and requests to it.
func (p *HTTPPort) Meter() Meter { return p.server.meter }

// Memory returns the budget that the port shares with all others.
func (p *HTTPPort) Memory() *exchange.Budget { return p.server.shared.Bytes }

// MemoryShort reports whether a client of any port waits for memory, or has lacked it within the given time.
func (p *HTTPPort) MemoryShort(within time.Duration) bool {
	return p.server.shortage.within(within) || p.Memory().Waiting() > 0
}

// Authenticate returns the identity of a request. If it returns nil, it has added any challenge to the
// response's header, and status and message say why.
func (p *HTTPPort) Authenticate(response http.Header, r *http.Request) (_ *access.Identity, status int, message string) {
	var client *access.Identity
	refusal := p.logins.CheckTLS(r)
	if refusal == nil {
		client, refusal = p.logins.Authenticate(response, r)
	}
	if refusal == nil {
		return client, http.StatusOK, ""
	}
	if refusal.Status == http.StatusUnauthorized {
		p.logins.Challenge(response)
	}
	return nil, refusal.Status, refusal.Message
}

// Connect returns the configuration of a session, without Send and Run, and a function to call when the
// session has ended. The error is an *exchange.LimitError.
func (p *HTTPPort) Connect(client *access.Identity, address string) (_ exchange.ConnConfig, end func(), _ error) {
	s, user := p.server, client.User()
	if limit := s.users.limit(s.broker.Catalog().Security); user != "" && !s.users.add(user, limit) {
		return exchange.ConnConfig{}, nil, &exchange.LimitError{Limit: "connections_per_user",
			Sentence: fmt.Sprintf("user %s has reached the limit of %d connections", exchange.Quote(user), limit)}
	}
	// A client's HTTP requests do not queue behind its frames, which can wait for memory and would always win.
	tracked, account := s.clients.NewConn(address), s.shared.Bytes.Account("HTTP "+accountName(user, address))
	config := exchange.ConnConfig{
		Broker: exchange.Audited(s.broker, client), Limits: s.limits.WithoutSocket(), Shared: s.shared, Client: address,
		Identity: client, Quota: s.quotas.NewConn(), Activity: tracked, Protocol: "http", Rotation: p.rotation,
		Account: account, ReserveLate: true,
	}
	return config, func() {
		account.Close()
		tracked.Close()
		s.users.remove(user)
	}, nil
}

func (p *HTTPPort) rotation(queue string, topics []*catalog.Topic) *exchange.Rotation {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rotations.Of(queue, topics)
}
