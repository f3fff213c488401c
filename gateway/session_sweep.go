package gateway

import "time"

// sweepInterval is how long a waiting request, such as a fetch, can outlast its session.
const sweepInterval = time.Second

// startSweeping schedules sweepSessions, unless that has been done. The caller holds mu.
func (s *Server) startSweeping() {
	if s.sweeper == nil {
		s.sweeper = time.AfterFunc(sweepInterval, s.sweepSessions)
	}
}

// sweepSessions drains the connections whose session has ended while a request waits, so that the request
// gets no later records. Each still gets its response, also the one that changed the password. Other
// connections learn the reason from their next request.
func (s *Server) sweepSessions() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.connections) == 0 {
		s.sweeper = nil
		return
	}
	for c := range s.connections {
		if c.outlastsSession() {
			c.drain()
		}
	}
	s.sweeper.Reset(sweepInterval)
}

// outlastsSession reports whether a request is outstanding, although the session has ended. A token's end
// does not count: it is routine, and Kafka's clients renew a token only before their next request.
func (c *connection) outlastsSession() bool {
	c.mu.Lock()
	client, waits := c.client, c.requests > 0 && !c.draining
	c.mu.Unlock()
	if !waits || !client.HasCredential() {
		return false
	}
	security := c.server.broker.Catalog().Security
	if client.HasToken() && client.Revoked(security) == nil {
		return false
	}
	return client.CheckSession(security, c.server.broker.Now().Elapsed) != nil
}
