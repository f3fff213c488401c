package groups

import (
	"time"

	"troupe/partitions/catalog"
)

// A group's settings are in the catalog. The session timeout and the heartbeat interval apply to
// members with group.protocol=consumer or streams, from their next heartbeat on. Others choose their own.

// timings names the settings of one group protocol.
type timings struct{ session, minSession, maxSession, heartbeat, assignment string }

func (g *activeGroup) timings() timings {
	if g.streams != nil {
		return timings{
			catalog.StreamsSessionTimeout, catalog.StreamsMinSessionTimeout, catalog.StreamsMaxSessionTimeout,
			catalog.StreamsHeartbeatInterval, catalog.StreamsAssignmentInterval,
		}
	}
	return timings{
		catalog.GroupSessionTimeout, catalog.ConsumerMinSessionTimeout, catalog.ConsumerMaxSessionTimeout,
		catalog.GroupHeartbeatInterval, catalog.GroupAssignmentInterval,
	}
}

// setting returns a duration that is set for a group or for all groups, or else fallback.
func (c *Coordinator) setting(group, name string, fallback time.Duration) time.Duration {
	if c.topics != nil {
		if millis, set := c.topics.GroupNumber(group, name); set {
			return time.Duration(millis) * time.Millisecond
		}
	}
	return fallback
}

// initialDelay returns how long an empty classic group waits for one more member, and for all.
func (c *Coordinator) initialDelay() (pause, total time.Duration) {
	if delay, set := c.topics.ClusterDuration(catalog.InitialRebalanceDelay); set {
		return delay, maxInitialDelay
	}
	return joinPause, maxJoinPause
}

// sessionTimeout returns the session timeout of incremental members, in milliseconds.
func (c *Coordinator) sessionTimeout(g *activeGroup) int32 {
	names := g.timings()
	return int32(c.boundedSession(g.name, names.session, names.minSession, names.maxSession).Milliseconds())
}

// boundedSession returns a group's session timeout, clamped to two cluster settings. They may have
// changed since the timeout was set, or may exclude its default.
func (c *Coordinator) boundedSession(group, name, minName, maxName string) time.Duration {
	low, set := c.topics.ClusterDuration(minName)
	if !set {
		low = min(low, c.limits.Session)
	}
	high, _ := c.topics.ClusterDuration(maxName)
	return min(max(c.setting(group, name, c.limits.Session), low), high)
}

// withSettings returns the limits with the values that the cluster settings override.
func (l Limits) withSettings(s *catalog.State) Limits {
	override := func(limit *time.Duration, name string) {
		if d, set := s.ClusterDuration(name); set {
			*limit = d
		}
	}
	override(&l.SessionLeast, catalog.GroupMinSessionTimeout)
	override(&l.SessionMost, catalog.GroupMaxSessionTimeout)
	override(&l.Kept, catalog.OffsetsRetention)
	return l
}

// every returns the interval of a member's heartbeats. By default, two may be lost before its
// session ends.
func (c *Coordinator) every(g *activeGroup, a *memberSession) time.Duration {
	interval := min(c.limits.Heartbeat, a.session/3)
	if a.reader.incremental || a.reader.inherited {
		// The cluster's bounds may have shortened the session since the interval was set.
		set := c.setting(g.name, g.timings().heartbeat, interval)
		if set.Milliseconds() < int64(c.sessionTimeout(g)) {
			return set
		}
	}
	return interval
}

// pauseAssignment starts the group's assignment interval, if it has one. Until that ends, members
// join and leave but no new targets are computed.
func (c *Coordinator) pauseAssignment(g *activeGroup) {
	c.pauseFor(g, c.setting(g.name, g.timings().assignment, 0))
}

func (c *Coordinator) pauseFor(g *activeGroup, interval time.Duration) {
	if interval > 0 {
		g.heartbeat.pause.call = func() { c.proceed(g) }
		c.timers.start(&g.heartbeat.pause, c.now.Elapsed+interval)
	}
}
