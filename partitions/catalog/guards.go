package catalog

import (
	"math"
	"slices"
	"strings"
)

// A stored setting is a guard if its default would delete or skip more than its value does, or would run jobs
// that are aborted, not due or out of order. A request that resets every setting that it omits leaves the
// guards alone.
//
// Each setting is judged by itself, even if others make it idle: retention.ms=-1 on a compacted topic
// matters again as soon as the policy changes.

// IsGuard reports whether one of the topic's KafkaSettings is a guard.
func (t *Topic) IsGuard(name string) bool {
	if name == CleanupPolicy && t.LegacyPolicy {
		return true // a reset would also remove the retention.bytes that encodes it
	}
	if name == KeyIndex {
		return t.Indexed()
	}
	fallback, inherited := t.inherited(name)
	if !inherited {
		fallback = t.defaultOf(topicTable.lookup(name))
	}
	return keepsMore(name, t.Settings[name], fallback)
}

// IsGuard reports whether a setting that is stored for the cluster, a broker or a group is a guard.
func (s *State) IsGuard(scope Scope, resource, name string) bool {
	value, fallback := s.Stored(scope, resource)[name], scope.table().lookup(name).Default
	if name == OffsetsRetention {
		fallback = assuredOffsetsRetention
	}
	if v, ok := s.ClusterDefaults()[name]; ok {
		fallback = v
	}
	if v, ok := withGroupDefaults(nil, s.ClusterSettings)[name]; ok {
		fallback = v
	}
	if i := slices.IndexFunc(topicTable, func(row Setting) bool { return row.Synonym == name }); i >= 0 {
		name = topicTable[i].Name
	}
	return keepsMore(strings.TrimPrefix(name, GroupDefaultPrefix), value, fallback)
}

// keepsMore reports whether a setting keeps something with one value that it would lose with the other.
// A cluster-wide default goes by the name of the topic or group setting that it supplies.
func keepsMore(name, value, other string) bool {
	switch name {
	case RetentionMillis, RetentionBytes, deleteRetention, minCompactionLag, maxCompactionLag, DeletedTopicRetention,
		OffsetsRetention, TransactionalIDExpiration, ProducerIDExpiration, QueueDeliveryLimit, QueueBackoff,
		QueueMaxBackoff, QueueDelay:
		return storedLimit(value) > storedLimit(other)
	case CleanupPolicy:
		return slices.ContainsFunc(SplitList(other), func(item string) bool { return !slices.Contains(SplitList(value), item) })
	case DeletionProtection, RemoteStorageEnable, QueueCopyRecords:
		return value == "true"
	case DeleteTopicEnable:
		return value == "false"
	case QueueDeadLetterTopic, DeadLettersEnable: // even false keeps the letters: see Holders
		return value != ""
	case QueueOffsetReset:
		return value != "latest"
	case QueueIsolationLevel:
		return value == "read_committed"
	case QueueOrder, QueueSchedule:
		return value != "none"
	}
	return false
}

// storedLimit parses a limit. A negative value is no limit.
func storedLimit(v string) int64 {
	if n := storedNumber(v); n >= 0 {
		return n
	}
	return math.MaxInt64
}
