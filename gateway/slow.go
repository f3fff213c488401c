package gateway

import (
	"log/slog"
	"sync"
	"time"

	"troupe/gateway/exchange"
)

// slowRequests logs requests that take long, and where their time went. The zero value logs none.
type slowRequests struct {
	threshold time.Duration // 0: never

	mu         sync.Mutex
	lastLogged time.Time // when the last line was logged
	others     int       // slow requests since then that were not logged
}

// slowEvery is the minimum time between two log lines, because a stalled disk makes all requests
// slow.
const slowEvery = time.Second

// TellSlow makes the server log requests that take longer than after, from their last byte until
// the response is written. Zero disables it. The time that the client allowed for waiting on
// records or group members does not count. It may be called once, before Serve.
func (s *Server) TellSlow(after time.Duration) { s.slow.threshold = after }

// logSlow logs those of the written or dropped replies that were slow.
func (c *connection) logSlow(replies []exchange.Reply) {
	slow := &c.server.slow
	if slow.threshold <= 0 {
		return
	}
	now := time.Now()
	for i := range replies {
		if r := &replies[i]; !r.Arrived.IsZero() && r.Request != nil && now.Sub(r.Arrived) > slow.threshold {
			c.describeSlow(r, now)
		}
	}
}

func (c *connection) describeSlow(r *exchange.Reply, now time.Time) {
	slow, d := &c.server.slow, r.Request.Describe()
	took := now.Sub(r.Arrived)
	if took-d.MayWait-r.Wait <= slow.threshold {
		return
	}
	slow.mu.Lock()
	if now.Sub(slow.lastLogged) < slowEvery {
		slow.others++
		slow.mu.Unlock()
		return
	}
	others := slow.others
	slow.lastLogged, slow.others = now, 0
	slow.mu.Unlock()
	stages := []any{"broker", r.Ready.Sub(r.Arrived).String()}
	if taken := c.taken(r, d); !taken.IsZero() {
		stages = []any{"until_taken", taken.Sub(r.Arrived).String(), "until_stored", r.Ready.Sub(taken).String()}
	}
	line := []any{"request", r.API, "about", d.About, "took", took.String(),
		slog.Group("stages", append(stages, "until_the_client_had_it", now.Sub(r.Ready).String())...),
		"client", c.conn.RemoteAddr().String(), "user", c.client.User(), "others", others}
	if r.Trace != nil {
		line = append(line, "trace", r.Trace.TraceID())
	}
	c.server.log.Warn("slow request", line...)
}

// taken returns when a partition received the request, or zero if that is unknown. It compares two
// clocks, and a busy machine may pause between reading them, so the result is clamped to the
// request's lifetime.
func (c *connection) taken(r *exchange.Reply, d exchange.Description) time.Time {
	if d.Taken == 0 {
		return time.Time{}
	}
	at := time.Now().Add(d.Taken - c.server.broker.Now().Elapsed)
	switch {
	case at.Before(r.Arrived):
		return r.Arrived
	case at.After(r.Ready):
		return r.Ready
	}
	return at
}
