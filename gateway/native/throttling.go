package native

import (
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// chargeOnReceipt charges a request of the given size to its client's quotas. Logins, pings and
// heartbeats are exempt.
func (s *Session) chargeOnReceipt(c *call, security *catalog.Security, bytes int) {
	switch {
	case c.row.beforeLogin:
	case c.api == protocol.APIGroupHeartbeat:
		s.quota.Heartbeat(security)
	default:
		c.quota = s.quota.Begin(security, s.identity.User(), s.client)
		if c.api == protocol.APIProduce || c.api == protocol.APIAppendKey {
			c.quota.ChargeProduce(bytes)
		}
	}
}
