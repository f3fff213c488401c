package catalog

import (
	"errors"
	"fmt"
	"math"
	"strings"
)

// The names of the settings of consumer groups.
const (
	GroupSessionTimeout     = "consumer.session.timeout.ms"
	GroupHeartbeatInterval  = "consumer.heartbeat.interval.ms"
	GroupAssignmentInterval = "consumer.assignment.interval.ms"
)

// noStreamsGroups is why the settings of streams groups are stored without an effect.
const noStreamsGroups = "no effect: with Troupe, Kafka Streams uses the classic group protocol"

// groupTable holds Kafka's group settings. Kafka's operators can widen the ranges of intervals with
// static settings; here the wide ranges always apply.
var groupTable = newTable(queueSettings, []Setting{
	boundedSessionTimeout("consumer",
		"a member with group.protocol=consumer is removed after this time without a heartbeat").common(),
	heartbeatInterval("consumer", "heartbeat interval of members with group.protocol=consumer").common(),
	assignmentInterval("consumer", "min time between two computations of the group's partition assignment; "+
		"applies only if it is set explicitly"),

	sessionTimeout("streams", noStreamsGroups),
	heartbeatInterval("streams", noStreamsGroups),
	assignmentInterval("streams", noStreamsGroups),
	{
		Name: "streams.assignor.name", Type: TypeString, Unit: "name", Range: "sticky", Default: "sticky",
		Description: noStreamsGroups, words: []string{"sticky"}, since: KafkaParity,
	},
	integer("streams.initial.rebalance.delay.ms", "ms", 3000, 0, math.MaxInt32, noStreamsGroups),
	integer("streams.num.standby.replicas", "count", 0, 0, math.MaxInt32, noStreamsGroups),
	{
		Name: "streams.rack.aware.assignment.tags", Type: TypeList, Unit: "list", Range: "a list of tags",
		Description: noStreamsGroups, since: KafkaParity,
	},
})

func sessionTimeout(protocol, description string) Setting {
	return integer(protocol+".session.timeout.ms", "ms", 45_000,
		defaultMinSessionMillis, defaultMaxSessionMillis, description)
}

func heartbeatInterval(protocol, description string) Setting {
	return integer(protocol+".heartbeat.interval.ms", "ms", 5000, 100, 600_000, description)
}

func assignmentInterval(protocol, description string) Setting {
	return integer(protocol+".assignment.interval.ms", "ms", 1000, 0, 15_000, description)
}

const offsetResets = "latest, earliest or by_duration:PnDTnHnMn.nS"

// checkOffsetReset is the rule for share.auto.offset.reset below feature level Queues.
func checkOffsetReset(value string) error {
	if value == "latest" || value == "earliest" || strings.HasPrefix(value, "by_duration:P") {
		return nil
	}
	return errors.New("must be " + offsetResets)
}

// checkGroupSettings rejects a heartbeat interval with which members would time out.
func checkGroupSettings(settings map[string]string) error {
	number := func(name string) int64 {
		if v, ok := settings[name]; ok {
			return storedNumber(v)
		}
		return storedNumber(groupTable.lookup(name).Default)
	}
	if interval, timeout := number(GroupHeartbeatInterval), number(GroupSessionTimeout); interval >= timeout {
		return fmt.Errorf("%s=%d must be below %s=%d: %w", GroupHeartbeatInterval, interval, GroupSessionTimeout, timeout, ErrInvalidSetting)
	}
	return nil
}

// GroupNumber returns the value of an integer setting of a group, and reports whether it is set for
// that group or for the cluster.
func (s *State) GroupNumber(group, name string) (int64, bool) {
	v, ok := s.GroupSettings.At(group)[name]
	if !ok {
		return s.ClusterNumber(GroupDefaultPrefix + name)
	}
	return storedNumber(v), true
}
