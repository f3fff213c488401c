package catalog

import (
	"fmt"
	"maps"
	"math"
	"strconv"
)

// The names of cluster and broker settings that other code refers to.
const (
	NumPartitions            = "num.partitions"
	DefaultReplicationFactor = "default.replication.factor"
	LeaderThrottledRate      = "leader.replication.throttled.rate"
	FollowerThrottledRate    = "follower.replication.throttled.rate"
)

// Why a broker setting is stored without an effect.
const (
	noThreadPools = "not needed: brokers use all CPUs"
	fixedCleaner  = "no effect: a broker runs at most two compaction passes at a time, and their memory does not " +
		"depend on the number of keys"
)

// brokerTable holds the settings that can be set for the cluster or for one broker.
var brokerTable = newTable([]Setting{
	long(LeaderThrottledRate, "bytes", math.MaxInt64, 0, "max bytes per second that a leader sends to throttled replicas"),
	long(FollowerThrottledRate, "bytes", math.MaxInt64, 0, "max bytes per second that throttled replicas receive"),
	long("replica.alter.log.dirs.io.max.bytes.per.second", "bytes", math.MaxInt64, 0, "not needed: a broker has one data directory"),
	integer("background.threads", "count", 10, 1, math.MaxInt32, noThreadPools),
	integer("num.io.threads", "count", 8, 1, math.MaxInt32, noThreadPools),
	integer("num.network.threads", "count", 3, 1, math.MaxInt32, noThreadPools),
	integer("num.recovery.threads.per.data.dir", "count", 2, 1, math.MaxInt32, noThreadPools),
	integer("num.replica.fetchers", "count", 1, 1, math.MaxInt32, noThreadPools),
	integer("log.cleaner.threads", "count", 1, 0, math.MaxInt32, fixedCleaner+"; 0 does not stop compaction"),
	long("log.cleaner.backoff.ms", "ms", 15_000, 0, "not needed: a compaction pass starts as soon as it is due, "+
		"without polling"),
	long("log.cleaner.dedupe.buffer.size", "bytes", 128<<20, 0, fixedCleaner),
	integer("log.cleaner.io.buffer.size", "bytes", 512<<10, 0, math.MaxInt32, fixedCleaner),
})

// clusterTable holds the settings that can be set for the whole cluster.
var clusterTable = newTable(brokerTable, topicDefaults(), expirySettings, CoordinatorTable(), oidcTable, []Setting{
	balanceSetting,
	bucketSetting,
	deletedSetting,
	deleteTopicSetting,
	demotionSetting,
	integer(NumPartitions, "count", 1, 1, MaxPartitions,
		"default partition count of topics created by Kafka clients").common(),
	{
		Name: DefaultReplicationFactor, Type: TypeInt, Unit: "count", Range: "1 to 5",
		Description: "default replication factor of topics created by Kafka clients; " +
			"if unset, it is 3 (1 in a cluster of fewer than 3 brokers)",
		Common: true, min: 1, max: MaxReplicas, since: KafkaParity,
	},
})

// topicDefaults derives a cluster-wide setting from each topic setting that has a synonym.
func topicDefaults() (rows []Setting) {
	for _, s := range topicTable {
		if s.Synonym == "" {
			continue
		}
		about := "default " + s.Name
		if isRetention(s.Name) {
			about += " of topics created by Kafka clients"
		}
		if s.Name == RetentionMillis {
			s.Default = DefaultRetention
		}
		s.Name, s.Synonym, s.Description, s.since = s.Synonym, "", about+"; "+s.Description, KafkaParity
		rows = append(rows, s)
	}
	return rows
}

// isRetention reports whether a topic setting decides which records are deleted.
func isRetention(name string) bool {
	return name == RetentionMillis || name == RetentionBytes || name == CleanupPolicy
}

// checkClusterSettings applies the rules that involve more than one value.
func checkClusterSettings(settings map[string]string) error {
	defaults := &Topic{Inherited: inheritedFrom(settings).kafka}
	if err := checkCompactionLags(defaults.number(minCompactionLag), defaults.number(maxCompactionLag)); err != nil {
		return err
	}
	if err := checkMinInsync(defaults.number(MinInsyncReplicas), 3); err != nil {
		return fmt.Errorf("for topics with replication factor 3, %w", err)
	}
	return nil
}

// inheritance holds the topic settings that the cluster settings supply. Topics share the maps.
type inheritance struct {
	kafka map[string]string // for topics that inherit the default retention
	other map[string]string // for other user topics: the same without the retention settings
}

func inheritedFrom(cluster map[string]string) (in inheritance) {
	put := func(m *map[string]string, name, value string) {
		if *m == nil {
			*m = map[string]string{}
		}
		(*m)[name] = value
	}
	for _, s := range topicTable {
		if value, ok := cluster[s.Synonym]; ok {
			put(&in.kafka, s.Name, value)
			if !isRetention(s.Name) {
				put(&in.other, s.Name, value)
			}
		}
	}
	return in
}

// of returns the settings that a topic inherits. Internal topics inherit nothing.
func (in inheritance) of(t *Topic) map[string]string {
	switch {
	case t.ID < FirstUserTopic:
		return nil
	case t.InheritsRetention:
		return t.withRetentionFloor(in.kafka)
	}
	return in.other
}

// setClusterSettings replaces the cluster settings, and with them what topics and queues inherit.
func (s *State) setClusterSettings(settings map[string]string) {
	affectsQueues := len(QueueOverrides(s.ClusterSettings, settings)) > 0
	s.ClusterSettings = settings
	if affectsQueues {
		for name := range s.Queues.Keys() {
			s.reconfigureQueue(name)
		}
	}
	s.setOIDC()
	in := inheritedFrom(settings)
	for t := range s.Topics.Values() {
		if inherited := in.of(t); len(inherited)+len(t.Inherited) > 0 {
			changed := *t
			changed.Inherited = inherited
			s.Topics = s.Topics.With(t.ID, &changed)
		}
	}
}

// BrokerNumber returns the value of an integer setting for the broker with the given number, and
// reports whether it is set for that broker or for the cluster.
func (s *State) BrokerNumber(number int32, name string) (int64, bool) {
	if v, ok := s.BrokerSettings.At(strconv.Itoa(int(number)))[name]; ok {
		return storedNumber(v), true
	}
	return s.ClusterNumber(name)
}

// ClusterNumber returns the value of a cluster-wide integer setting, and reports whether it is set.
func (s *State) ClusterNumber(name string) (int64, bool) {
	v, ok := s.ClusterSettings[name]
	if !ok {
		return 0, false
	}
	return storedNumber(v), true
}

// InheritedSettings returns a copy of Inherited that includes the default retention, for clients
// that do not know InheritsRetention. It is nil if the topic inherits nothing.
func (t *Topic) InheritedSettings() map[string]string {
	if !t.InheritsRetention || t.Indexed() {
		return t.InheritedValues()
	}
	inherited := map[string]string{RetentionMillis: DefaultRetention}
	maps.Copy(inherited, t.Inherited)
	return inherited
}
