package groups

import (
	"time"

	"troupe/partitions/catalog"
)

// A group's settings are in the catalog. The session timeout and the heartbeat interval apply to
// consumers with group.protocol=consumer, from their next heartbeat on. Other members choose their own.

// setting returns a duration that is set for a group, or else fallback.
func (c *Coordinator) setting(group, name string, fallback time.Duration) time.Duration {
	if c.topics != nil {
		if millis, set := c.topics.GroupNumber(group, name); set {
			return time.Duration(millis) * time.Millisecond
		}
	}
	return fallback
}

// sessionTimeout returns the session timeout of incremental members, in milliseconds.
func (c *Coordinator) sessionTimeout(group string) int32 {
	return int32(c.setting(group, catalog.GroupSessionTimeout, c.limits.Session).Milliseconds())
}

// every returns the interval of a member's heartbeats. By default, two may be lost before its
// session ends.
func (c *Coordinator) every(g *attended, a *attendee) time.Duration {
	interval := min(c.limits.Heartbeat, a.session/3)
	if a.reader.incremental || a.reader.inherited {
		return c.setting(g.name, catalog.GroupHeartbeatInterval, interval)
	}
	return interval
}

// pauseAssignment starts the group's assignment interval, if it has one. Until that ends, members
// join and leave but no new targets are computed.
func (c *Coordinator) pauseAssignment(g *attended) {
	if interval := c.setting(g.name, catalog.GroupAssignmentInterval, 0); interval > 0 {
		g.heartbeat.pause.call = func() { c.proceed(g) }
		c.timers.start(&g.heartbeat.pause, c.now.Elapsed+interval)
	}
}
