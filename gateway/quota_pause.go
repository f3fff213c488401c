package gateway

import (
	"time"

	"troupe/gateway/internal/quota"
)

// QuotaUsage is what the clients of one quota have used on this broker.
type QuotaUsage = quota.Usage

// QuotaUsage returns the usage of the client quotas that were used within the last hour.
func (s *Server) QuotaUsage() []QuotaUsage { return s.quotas.Usage() }

// awaitQuota waits while a client quota pauses the connection. It returns false if no more requests
// are read. The reader calls it when a request has begun to arrive, because a fetch is charged only
// when it completes.
func (c *connection) awaitQuota() bool {
	for pause := c.quota.TakePause(); pause > 0; pause = c.quota.TakePause() {
		select {
		case <-time.After(pause):
		case <-c.stopped:
			return false
		}
	}
	return true
}
