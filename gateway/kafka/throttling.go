package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// codeQuotaExceeded makes admin clients retry after the throttle time.
const codeQuotaExceeded int16 = 89

// The first versions whose clients know codeQuotaExceeded.
const (
	createTopicsQuotaVersion     = 6
	deleteTopicsQuotaVersion     = 5
	createPartitionsQuotaVersion = 3
)

// chargeOnReceipt charges a request of the given size to its client's quotas. Logins and heartbeats
// are exempt.
func (s *Session) chargeOnReceipt(c *call, security *catalog.Security, bytes int) {
	switch key := kmsg.Key(c.api.key); {
	case c.api.beforeLogin:
	case key == kmsg.Heartbeat || key == kmsg.ConsumerGroupHeartbeat || key == kmsg.ShareGroupHeartbeat:
		s.cfg.Quota.Heartbeat(security)
	case key == kmsg.StreamsGroupHeartbeat: // it may create topics, which counts against a quota
		s.cfg.Quota.Heartbeat(security)
		c.quota = s.cfg.Quota.Begin(security, s.cfg.Identity.User(), c.client)
	default:
		c.quota = s.cfg.Quota.Begin(security, s.cfg.Identity.User(), c.client)
		if key == kmsg.Produce {
			c.quota.ChargeProduce(bytes)
		}
	}
}

// admitMutation charges for creating or deleting partitions. It returns an error if the client is over
// its quota, except in versions below strictFrom, which are only delayed.
func (c *call) admitMutation(partitions int, strictFrom int16) error {
	if c.version >= strictFrom {
		return c.quota.AdmitMutation(partitions)
	}
	c.quota.ChargeMutation(partitions)
	return nil
}

// admitCreation is admitMutation for a new topic. Metadata and StreamsGroupHeartbeat do not create one
// while their client is over the quota, and report it as missing, which clients retry.
func (c *call) admitCreation(partitions int) error {
	if key := kmsg.Key(c.api.key); key == kmsg.Metadata || key == kmsg.StreamsGroupHeartbeat {
		return c.quota.AdmitMutation(partitions)
	}
	return c.admitMutation(partitions, createTopicsQuotaVersion)
}

// setThrottle adds the throttle time of the client's quotas to a response.
func (c *call) setThrottle(r kmsg.Response) {
	if millis := c.quota.ThrottleMillis(); millis > 0 {
		if r, ok := r.(kmsg.SetThrottleResponse); ok {
			r.SetThrottle(millis)
		}
	}
}
