package gateway

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// userConnections counts and limits the connections of each user, on all listeners.
type userConnections struct {
	total      int // Limits.Connections
	configured int // 0 for the default: see limit

	mu        sync.Mutex
	open      map[string]int // by user; no zeros, and no clients without a login
	refused   string         // the user that was last refused, at refusedAt
	refusedAt time.Time
}

// LimitUserConnections sets how many connections one user may have. With 0, the default, a tenth of
// Limits.Connections is kept for other users, if there are any. It must be called before Serve.
func (s *Server) LimitUserConnections(n int) { s.users.configured = n }

// limit returns the number of connections that one user may have.
func (u *userConnections) limit(security *catalog.Security) int {
	switch {
	case u.configured > 0:
		return u.configured
	case hasSeveralUsers(security):
		return u.total - u.total/10
	}
	return u.total
}

// hasSeveralUsers also counts the users of certificates and tokens, which appear only in ACLs.
func hasSeveralUsers(s *catalog.Security) bool {
	first := ""
	return s.Users.Len() > 1 || slices.ContainsFunc(s.Rules, func(r catalog.Rule) bool {
		if r.Permission != catalog.PermissionAllow || r.Principal == catalog.UserPrincipal+"*" {
			return false
		}
		if first == "" {
			first = r.Principal
		}
		return r.Principal != first
	})
}

// add counts a connection, unless its user is at the limit. The operator has no limit.
func (u *userConnections) add(user string, limit int) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.open[user] >= limit && limit < u.total && user != catalog.Operator {
		u.refused, u.refusedAt = user, time.Now()
		return false
	}
	u.open[user]++
	return true
}

// remove undoes add. It does nothing for the user "".
func (u *userConnections) remove(user string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.open[user]--; u.open[user] <= 0 {
		delete(u.open, user)
	}
}

// busiest returns the user with the most connections, other than the operator, or "".
func (u *userConnections) busiest() (busiest string, count int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, n := range u.open { // any order: ties go to the lowest name
		if user != catalog.Operator && (n > count || n == count && user < busiest) {
			busiest, count = user, n
		}
	}
	return busiest, count
}

// problems returns a message for operators while a user's new connections are refused.
func (u *userConnections) problems(security *catalog.Security) []string {
	limit := u.limit(security)
	u.mu.Lock()
	defer u.mu.Unlock()
	usage := partitions.LimitUsage{Used: int64(u.open[u.refused]), Max: int64(limit)}
	if !usage.Near() || time.Since(u.refusedAt) > rejectionMemory {
		return nil
	}
	return []string{fmt.Sprintf("new clients of user %s are refused at the limit of %d connections per user; %s",
		exchange.Quote(u.refused), limit, exchange.UserConnectionAdvice)}
}

// countUser counts the connection for the user that has just logged in, if any. At that user's limit,
// it sends the same retriable rejection as the other connection limits, because clients take a failed
// login for final. After an error, the connection must be closed.
func (c *connection) countUser() error {
	s, user := c.server, c.client.User()
	if user == c.user {
		return nil
	}
	s.users.remove(c.user) // a password may follow a certificate
	c.user = ""
	limit := s.users.limit(s.broker.Catalog().Security)
	if s.users.add(user, limit) {
		c.user = user
		return nil
	}
	err := &exchange.LimitError{Limit: "connections_per_user",
		Sentence: fmt.Sprintf("user %s has reached the limit of %d connections", exchange.Quote(user), limit)}
	s.mu.Lock()
	s.noteRejection(c, err.Limit, limit, "user", user)
	s.mu.Unlock()
	if last := c.port.protocol.TurnedAway(err); last != nil {
		c.queue(exchange.Reply{Arrived: c.countRequest(0), Encode: func() (protocol.Frame, []protocol.Code) {
			return last, []protocol.Code{protocol.CodeThrottled}
		}})
	}
	return err
}
