package catalog

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The names of cluster settings for the coordinators of groups and transactions.
const (
	InitialRebalanceDelay = "group.initial.rebalance.delay.ms"
	TransactionMaxTimeout = "transaction.max.timeout.ms"
)

// GroupDefaultPrefix turns the name of a group setting into that of its cluster-wide default.
const GroupDefaultPrefix = "group."

// deliverySettings are the settings in queues.Config that have a cluster-wide default.
var deliverySettings = []string{QueueDeliveryLimit, QueueLockDuration, QueueMaxLocks}

// inheritedByGroups are all group settings that have a cluster-wide default.
var inheritedByGroups = slices.Concat(deliverySettings, []string{
	GroupSessionTimeout, GroupHeartbeatInterval, GroupAssignmentInterval,
	QueueSessionTimeout, QueueHeartbeatInterval, "share.assignment.interval.ms",
}, streamsDefaults)

// streamsDefaults have had a cluster-wide default since feature level StreamsGroups.
var streamsDefaults = []string{
	StreamsSessionTimeout, StreamsHeartbeatInterval, StreamsAssignmentInterval, StreamsInitialDelay, StreamsStandbyReplicas,
}

// CoordinatorTable returns the cluster settings that came with feature level CoordinatorSettings, and the
// defaults of streams groups.
func CoordinatorTable() []Setting {
	rows := []Setting{
		integer(InitialRebalanceDelay, "ms", 50, 0, math.MaxInt32,
			"how long an empty classic group waits for another member after each one that joins; "+
				"if this setting is unset, it waits at most 200 ms in total"),
		integer(TransactionMaxTimeout, "ms", 3_600_000, 1, math.MaxInt32,
			"max transaction timeout that a producer can request"),
	}
	for _, name := range inheritedByGroups {
		s := *groupTable.lookup(name)
		s.Name, s.Description, s.Common = GroupDefaultPrefix+name, "default "+name+"; "+s.Description, false
		s.previous, s.revised = nil, 0
		rows = append(rows, s)
	}
	for i := range rows {
		rows[i].since = CoordinatorSettings
		if slices.Contains(streamsDefaults, strings.TrimPrefix(rows[i].Name, GroupDefaultPrefix)) {
			rows[i].since = StreamsGroups
		}
	}
	return rows
}

// withGroupDefaults returns a group's own settings together with those that it inherits from the
// cluster's. Do not modify the result, which may be own.
func withGroupDefaults(own, cluster map[string]string) groupValues {
	var all groupValues
	for _, name := range inheritedByGroups {
		if value, set := cluster[GroupDefaultPrefix+name]; set {
			if all == nil {
				all = groupValues{}
			}
			all[name] = value
		}
	}
	if all == nil {
		return own
	}
	maps.Copy(all, own)
	return all
}

// QueueOverrides returns the settings that a queue needs to deliver records under the cluster settings
// to as it did under from. Its own settings take precedence over them. The result is never nil.
func QueueOverrides(from, to map[string]string) map[string]string {
	overrides, before, after := map[string]string{}, withGroupDefaults(nil, from), withGroupDefaults(nil, to)
	for _, name := range deliverySettings {
		if n := before.number(name); n != after.number(name) {
			overrides[name] = strconv.FormatInt(n, 10)
		}
	}
	return overrides
}

// checkGroupDefaults rejects new cluster settings if a default session timeout is out of its bounds,
// or if they would leave a group with a heartbeat interval that is not below its session timeout.
func (s *State) checkGroupDefaults(cluster map[string]string) error {
	for _, b := range sessionBounds {
		if b.timeout == "" {
			continue
		}
		timeout, heartbeat := GroupDefaultPrefix+b.timeout, GroupDefaultPrefix+b.heartbeat
		low, high := b.in(cluster)
		switch n := clusterNumber(cluster, timeout); {
		case cluster[timeout] != "" && (n < low || n > high):
			return fmt.Errorf("%s=%d must be from %s=%d to %s=%d: %w", timeout, n, b.min, low, b.max, high,
				ErrInvalidSetting)
		case b.timesOut(nil, cluster):
			return fmt.Errorf("%s=%d must be below %s=%d: %w", heartbeat, clusterNumber(cluster, heartbeat), timeout, n,
				ErrInvalidSetting)
		case cluster[timeout] == s.ClusterSettings[timeout] && cluster[heartbeat] == s.ClusterSettings[heartbeat]:
			continue
		}
		for group, own := range s.GroupSettings.All() {
			if b.timesOut(own, cluster) && !b.timesOut(own, s.ClusterSettings) {
				return fmt.Errorf("with these defaults, %s of group %q would not be below its %s; change that "+
					"group's settings first: %w", b.heartbeat, group, b.timeout, ErrInvalidSetting)
			}
		}
	}
	return nil
}

// timesOut reports whether a group's session timeout would end before its next heartbeat.
func (b sessionBound) timesOut(own, cluster map[string]string) bool {
	all := withGroupDefaults(own, cluster)
	return all.number(b.heartbeat) >= all.number(b.timeout)
}
