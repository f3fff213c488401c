package catalog

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// The names of the settings of consumer groups.
const (
	GroupSessionTimeout     = "consumer.session.timeout.ms"
	GroupHeartbeatInterval  = "consumer.heartbeat.interval.ms"
	GroupAssignmentInterval = "consumer.assignment.interval.ms"
)

// The names of the settings of streams groups.
const (
	StreamsSessionTimeout     = "streams.session.timeout.ms"
	StreamsHeartbeatInterval  = "streams.heartbeat.interval.ms"
	StreamsAssignmentInterval = "streams.assignment.interval.ms"
	StreamsInitialDelay       = "streams.initial.rebalance.delay.ms"
	StreamsStandbyReplicas    = "streams.num.standby.replicas"
	StreamsOffsetInterval     = "streams.task.offset.interval.ms"
	streamsWarmupReplicas     = "streams.num.warmup.replicas"
)

// groupTable holds Kafka's group settings. Kafka's operators can widen the ranges of intervals with
// static settings; here the wide ranges always apply.
var groupTable = newTable(queueSettings, scheduleSettings, []Setting{
	boundedSessionTimeout("consumer", Expiry,
		"a member with group.protocol=consumer is removed after this time without a heartbeat").common(),
	heartbeatInterval("consumer", "heartbeat interval of members with group.protocol=consumer").common(),
	assignmentInterval("consumer", "min time between two computations of the group's partition assignment; "+
		"applies only if it is set explicitly"),

	boundedSessionTimeout("streams", StreamsGroups,
		"a member with group.protocol=streams is removed after this time without a heartbeat"),
	heartbeatInterval("streams", "heartbeat interval of members with group.protocol=streams"),
	assignmentInterval("streams", "min time between two computations of the group's task assignment; "+
		"applies only if it is set explicitly"),
	{
		Name: "streams.assignor.name", Type: TypeString, Unit: "name", Range: "sticky", Default: "sticky",
		Description: "how the tasks of a streams group are assigned", words: []string{"sticky"}, since: KafkaParity,
	},
	integer(StreamsInitialDelay, "ms", 3000, 0, math.MaxInt32,
		"how long an empty streams group waits for more members before it assigns tasks"),
	integer(StreamsStandbyReplicas, "count", 0, 0, math.MaxInt32,
		"how many other instances of a Kafka Streams application keep a copy of each task's state"),
	integer(StreamsOffsetInterval, "ms", 60_000, 100, math.MaxInt32,
		"how often the members of a streams group report the offsets of their tasks").addedAt(SafeDefaults),
	integer(streamsWarmupReplicas, "count", 2, 0, math.MaxInt32, "no effect: there are no warm-up tasks").addedAt(SafeDefaults),
	Setting{
		Name: "streams.rack.aware.assignment.tags", Type: TypeList, Unit: "list", Range: "a list of tags",
		Description: "no effect: standby tasks are placed without regard to client tags", since: KafkaParity,
	}.checked(checkTags).revisedAt(SafeDefaults, func(s *Setting) { s.check = nil }),
})

func checkTags(value string) error {
	if slices.Contains(SplitList(value), "") {
		return errors.New("a tag must not be empty")
	}
	return nil
}

// KafkaHides reports whether Kafka accepts a group setting, but lists it only if it is set.
func KafkaHides(groupSetting string) bool {
	return groupSetting == StreamsOffsetInterval || groupSetting == streamsWarmupReplicas
}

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

// checkStreamsSettings is checkGroupSettings for streams groups. Earlier levels stored any pair of values,
// so it applies only to a command that sets one of them.
func (c AlterSettings) checkStreamsSettings(effective groupValues) error {
	_, setsInterval := c.Set[StreamsHeartbeatInterval]
	_, setsTimeout := c.Set[StreamsSessionTimeout]
	interval, timeout := effective.number(StreamsHeartbeatInterval), effective.number(StreamsSessionTimeout)
	if (setsInterval || setsTimeout) && interval >= timeout {
		return fmt.Errorf("%s=%d must be below %s=%d: %w", StreamsHeartbeatInterval, interval, StreamsSessionTimeout,
			timeout, ErrInvalidSetting)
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
