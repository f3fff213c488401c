package gateway

import (
	"fmt"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
)

// rejectionMemory is how long a rejected client keeps a nearly full server's problem reported. Clients
// come and go, so such a server is often just below its limit.
const rejectionMemory = 30 * time.Second

// spareConnections returns by how many connections a listener may exceed the limits. Its own clients
// never earn it any. The caller holds mu.
func (s *Server) spareConnections(p *port) int { return min(p.spare, len(s.connections)-p.open) }

// busiestAddress returns the address with the most connections. The caller holds mu.
func (s *Server) busiestAddress() (busiest string, count int) {
	for address, n := range s.addresses { // any order: ties go to the lowest address
		if n > count || n == count && address < busiest {
			busiest, count = address, n
		}
	}
	return busiest, count
}

// totalUsage returns the usage of Limits.Connections. The caller holds mu.
func (s *Server) totalUsage() partitions.LimitUsage {
	return partitions.LimitUsage{
		Limit: partitions.LimitConnections, Used: int64(len(s.connections)), Max: int64(s.limits.Connections),
	}
}

// LimitUsage returns how much of the limits on connections is used.
func (s *Server) LimitUsage() []partitions.LimitUsage {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := []partitions.LimitUsage{s.totalUsage()}
	if limit := s.limits.ConnectionsPerAddress; limit < s.limits.Connections {
		_, count := s.busiestAddress()
		all = append(all, partitions.LimitUsage{
			Limit: partitions.LimitAddressConnections, Used: int64(count), Max: int64(limit),
		})
	}
	if limit := s.users.configured; limit > 0 && limit < s.limits.Connections { // the total warns of the default
		_, count := s.users.busiest()
		all = append(all, partitions.LimitUsage{
			Limit: partitions.LimitUserConnections, Used: int64(count), Max: int64(limit),
		})
	}
	return all
}

// Problems returns a message for operators while the server refuses new clients from every address,
// or those of one user.
func (s *Server) Problems() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if u := s.totalUsage(); u.Used < u.Max && (!u.Near() || time.Since(s.rejectedAt) > rejectionMemory) {
		return s.users.problems(s.broker.Catalog().Security)
	}
	busiest, fromAddress := s.busiestAddress()
	switch user, count := s.users.busiest(); {
	case count > fromAddress:
		busiest = "user " + exchange.Quote(user)
	case count > 0:
		busiest += " (among users, " + exchange.Quote(user) + ")"
	}
	return []string{fmt.Sprintf("new clients are refused at the limit of %d connections, and %s has the most; %s",
		s.limits.Connections, busiest, exchange.ConnectionAdvice)}
}
