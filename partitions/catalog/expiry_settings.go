package catalog

import (
	"fmt"
	"math"
	"time"

	"troupe/partitions/id"
)

// The names of the cluster settings that say how long unused state is kept.
const (
	OffsetsRetention          = "offsets.retention.minutes"
	TransactionalIDExpiration = "transactional.id.expiration.ms"
	ProducerIDExpiration      = "producer.id.expiration.ms"
)

// The names of the cluster settings that bound session timeouts.
const (
	GroupMinSessionTimeout    = "group.min.session.timeout.ms"
	GroupMaxSessionTimeout    = "group.max.session.timeout.ms"
	ConsumerMinSessionTimeout = "group.consumer.min.session.timeout.ms"
	ConsumerMaxSessionTimeout = "group.consumer.max.session.timeout.ms"
	ShareMinSessionTimeout    = "group.share.min.session.timeout.ms"
	ShareMaxSessionTimeout    = "group.share.max.session.timeout.ms"
	StreamsMinSessionTimeout  = "group.streams.min.session.timeout.ms"
	StreamsMaxSessionTimeout  = "group.streams.max.session.timeout.ms"
)

// The default bounds of all session timeouts. Kafka's bounds for consumer and share groups are 45 s
// to 60 s, but earlier releases accepted this wider range.
const (
	defaultMinSessionMillis = 6000
	defaultMaxSessionMillis = 1_800_000
)

// assuredOffsetsRetention is the minutes for which every group keeps its offsets if OffsetsRetention is unset.
// The setting's default is reported as its maximum, because most groups keep them for longer.
const assuredOffsetsRetention = "10080"

var expirySettings = []Setting{
	expirySetting(OffsetsRetention, "minutes", math.MaxInt32,
		"how long a group keeps its committed offsets after its last member left or it last committed; if this setting is "+
			"unset, they expire after 7 days only if their records are gone, or at the limit on idle groups").common(),
	expirySetting(TransactionalIDExpiration, "ms", 7*86_400_000,
		"how long an unused transactional id is kept").common(),
	expirySetting(ProducerIDExpiration, "ms", 86_400_000,
		"how long a partition remembers the sequence numbers of an idle producer that has no open transaction"),
	expirySetting(GroupMinSessionTimeout, "ms", defaultMinSessionMillis,
		"min session timeout that a member of a classic group, or a Go client, can request"),
	expirySetting(GroupMaxSessionTimeout, "ms", defaultMaxSessionMillis,
		"max session timeout that a member of a classic group, or a Go client, can request"),
	expirySetting(ConsumerMinSessionTimeout, "ms", defaultMinSessionMillis, "min "+GroupSessionTimeout+" of a group"),
	expirySetting(ConsumerMaxSessionTimeout, "ms", defaultMaxSessionMillis, "max "+GroupSessionTimeout+" of a group"),
	expirySetting(ShareMinSessionTimeout, "ms", defaultMinSessionMillis, "min "+QueueSessionTimeout+" of a queue"),
	expirySetting(ShareMaxSessionTimeout, "ms", defaultMaxSessionMillis, "max "+QueueSessionTimeout+" of a queue"),
	expirySetting(StreamsMinSessionTimeout, "ms", defaultMinSessionMillis,
		"min "+StreamsSessionTimeout+" of a group").addedAt(StreamsGroups),
	expirySetting(StreamsMaxSessionTimeout, "ms", defaultMaxSessionMillis,
		"max "+StreamsSessionTimeout+" of a group").addedAt(StreamsGroups),
}

func expirySetting(name, unit string, defaultValue int64, description string) Setting {
	return integer(name, unit, defaultValue, 1, math.MaxInt32, description).addedAt(Expiry)
}

// ClusterDuration returns the value of a cluster setting whose unit is milliseconds or minutes, and
// reports whether it is set. If it is not, or if s is nil, the value is the setting's default.
func (s *State) ClusterDuration(name string) (d time.Duration, set bool) {
	var stored map[string]string
	if s != nil {
		stored = s.ClusterSettings
	}
	unit := time.Millisecond
	if clusterTable.lookup(name).Unit == "minutes" {
		unit = time.Minute
	}
	_, set = stored[name]
	// The largest number of minutes is 4,000 years, and a Duration holds only 292.
	return time.Duration(min(clusterNumber(stored, name), int64(math.MaxInt64/unit))) * unit, set
}

// clusterNumber returns the stored value of an integer cluster setting, or its default.
func clusterNumber(stored map[string]string, name string) int64 {
	if v, ok := stored[name]; ok {
		return storedNumber(v)
	}
	return storedNumber(clusterTable.lookup(name).Default)
}

// sessionBound names the two cluster settings that bound a session timeout.
type sessionBound struct {
	min, max string
	// timeout is the group setting that they bound, and heartbeat its heartbeat interval. Both are
	// empty if each member requests its own timeout.
	timeout, heartbeat string
}

var sessionBounds = [...]sessionBound{
	{min: GroupMinSessionTimeout, max: GroupMaxSessionTimeout},
	{ConsumerMinSessionTimeout, ConsumerMaxSessionTimeout, GroupSessionTimeout, GroupHeartbeatInterval},
	{ShareMinSessionTimeout, ShareMaxSessionTimeout, QueueSessionTimeout, QueueHeartbeatInterval},
	{StreamsMinSessionTimeout, StreamsMaxSessionTimeout, StreamsSessionTimeout, StreamsHeartbeatInterval},
}

// in returns the bounds in milliseconds under the given cluster settings.
func (b sessionBound) in(cluster map[string]string) (low, high int64) {
	return clusterNumber(cluster, b.min), clusterNumber(cluster, b.max)
}

// boundedSessionTimeout describes a session timeout whose range is set by cluster settings, from
// the given feature level on.
func boundedSessionTimeout(protocol string, since id.Level, description string) Setting {
	fixed := sessionTimeout(protocol, description)
	s := fixed
	s.min, s.max = 1, math.MaxInt32
	s.Range = fmt.Sprintf("%s, unless group.%s.{min,max}.session.timeout.ms are changed", fixed.Range, protocol)
	return s.revisedAt(since, func(old *Setting) { *old = fixed })
}

// checkSessionBounds rejects cluster settings that allow no session timeout.
func checkSessionBounds(cluster map[string]string) error {
	for _, b := range sessionBounds {
		if low, high := b.in(cluster); low > high {
			return fmt.Errorf("%s=%d must not be above %s=%d: %w", b.min, low, b.max, high, ErrInvalidSetting)
		}
	}
	return nil
}

// checkSessionTimeouts rejects a session timeout that the command sets outside the cluster's
// bounds. settings are those after the command. A value that was stored under other bounds does not
// block other changes; the coordinator clamps it.
func (c AlterSettings) checkSessionTimeouts(s *State, settings map[string]string) error {
	for _, b := range sessionBounds {
		if _, set := c.Set[b.timeout]; !set {
			continue
		}
		low, high := b.in(s.ClusterSettings)
		if n := storedNumber(settings[b.timeout]); n < low || n > high {
			return fmt.Errorf("invalid value %q for %s: must be %d to %d (the cluster settings %s and %s): %w",
				c.Set[b.timeout], b.timeout, low, high, b.min, b.max, ErrInvalidSetting)
		}
	}
	return nil
}

// ClampSessionTimeouts moves the session timeouts among a group's settings into this cluster's
// bounds, and shortens a heartbeat interval that is no longer below its timeout. A restore needs
// this, because the cluster that was backed up may have had other bounds and defaults.
func (s *State) ClampSessionTimeouts(settings map[string]string) {
	for _, b := range sessionBounds {
		value, hasTimeout := settings[b.timeout]
		_, hasHeartbeat := settings[b.heartbeat]
		if b.timeout == "" || !hasTimeout && !hasHeartbeat {
			continue
		}
		// Below level StreamsGroups, the two settings of a streams group were not compared.
		dependsOnCluster := !hasTimeout || !hasHeartbeat || b.timeout == StreamsSessionTimeout
		n, valid := parseCount(value, "ms")
		low, high := b.in(s.ClusterSettings)
		if clamped := min(max(n, low), high); valid && clamped != n {
			settings[b.timeout], dependsOnCluster = fmt.Sprint(clamped), true
		}
		if dependsOnCluster && b.timesOut(settings, s.ClusterSettings) {
			timeout := withGroupDefaults(settings, s.ClusterSettings).number(b.timeout)
			settings[b.heartbeat] = fmt.Sprint(max(timeout/3, groupTable.lookup(b.heartbeat).min))
		}
	}
}

// CheckValues returns the error with which every cluster would reject the command, or nil. Clients
// use it before they know the cluster's feature level and other settings.
func (c AlterSettings) CheckValues() error {
	settings, err := c.Scope.table().altered(nil, c.Set, c.Unset, NewestLevel)
	if err == nil && c.Scope == ScopeCluster {
		err = checkClusterSettings(settings)
	}
	return err
}
