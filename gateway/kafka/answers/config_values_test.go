package answers

import (
	"math"
	"math/big"
	"strconv"
)

// setting is a config key with values to try.
type setting struct {
	name    string
	valid   []string // within the key's range, including its bounds
	invalid []string // outside it
	// special values are unusual spellings, and values that only one of the two brokers accepts.
	// They are tried one at a time: in a random sequence they would make the states diverge.
	special []string
	list    bool
}

// integer returns a numeric setting with an inclusive range.
func integer(name string, low, high int64, typical ...string) setting {
	beyond := func(bound, by int64) string { return new(big.Int).Add(big.NewInt(bound), big.NewInt(by)).String() }
	return setting{
		name:    name,
		valid:   append(typical, strconv.FormatInt(low, 10), strconv.FormatInt(high, 10)),
		invalid: []string{beyond(low, -1), beyond(high, 1)},
	}
}

func boolean(name string) setting {
	return setting{name: name, valid: []string{"true", "false", "TRUE"}, invalid: []string{"1"}}
}

// unbuilt returns a boolean setting that turns on something Troupe does not do.
func unbuilt(name string) setting {
	return setting{name: name, valid: []string{"false", "False"}, invalid: []string{"no"}, special: []string{"true"}}
}

func throttledReplicas(name string) setting {
	return setting{name: name, list: true, valid: []string{"0:0", "0:1,1:0", "2:3"}, invalid: []string{"0", "a:b"},
		special: []string{"", "*", "*,0:0", "0:0, 1:1", "0:0,0:0"}}
}

func (s setting) withInvalid(values ...string) setting {
	s.invalid = append(s.invalid, values...)
	return s
}

func (s setting) withSpecial(values ...string) setting {
	s.special = append(s.special, values...)
	return s
}

// widerHere marks a setting for which Troupe accepts values beyond Kafka's range.
func (s setting) widerHere(invalid ...string) setting {
	s.special, s.invalid = append(s.special, s.invalid...), invalid
	return s
}

func (s setting) named(name string) setting {
	s.name = name
	return s
}

const maxInt, maxLong = math.MaxInt32, math.MaxInt64

var (
	cleanupPolicy = setting{
		name: "cleanup.policy", list: true,
		valid:   []string{"delete", "compact", "compact,delete", "delete,compact"},
		invalid: []string{"keep"}, special: []string{"", "compact, delete", "delete,delete", "delete,", "Compact"},
	}
	compressionType = setting{
		name: "compression.type", valid: []string{"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"},
		invalid: []string{"none"}, special: []string{"GZIP"},
	}
	timestampType = setting{
		name: "message.timestamp.type", valid: []string{"CreateTime", "LogAppendTime"},
		invalid: []string{"Now"}, special: []string{"createtime"},
	}
	retentionBytes = integer("retention.bytes", math.MinInt64, maxLong, "-2", "-1", "0", "1048576")
	retentionMs    = integer("retention.ms", -1, maxLong, "0", "3600000", "604800000")
	segmentBytes   = integer("segment.bytes", 1<<20, maxInt, "104857600").widerHere("1024")
	segmentMs      = integer("segment.ms", 1, maxLong, "600000")
	messageBytes   = integer("max.message.bytes", 0, maxInt, "1048588", "33554432")
)

// topicSettings are the 37 topic settings of Kafka 4.4.
var topicSettings = []setting{
	cleanupPolicy,
	integer("compression.gzip.level", 1, 9, "-1").withInvalid("-2"),
	integer("compression.lz4.level", 1, 17, "9"),
	compressionType,
	integer("compression.zstd.level", -131072, 22, "0"),
	integer("delete.retention.ms", 0, maxLong, "1000"),
	unbuilt("errors.deadletterqueue.group.enable"),
	integer("file.delete.delay.ms", 0, maxLong, "1000"),
	integer("flush.messages", 1, maxLong, "1000"),
	integer("flush.ms", 0, maxLong, "1000"),
	throttledReplicas("follower.replication.throttled.replicas"),
	integer("index.interval.bytes", 0, maxInt, "8192"),
	throttledReplicas("leader.replication.throttled.replicas"),
	integer("local.retention.bytes", -2, maxLong, "-1", "1000"),
	integer("local.retention.ms", -2, maxLong, "-1", "1000"),
	integer("max.compaction.lag.ms", 1, maxLong, "60000"),
	integer("max.decompressed.message.bytes", 1, maxInt-8, "1048576"),
	messageBytes,
	integer("message.timestamp.after.max.ms", 0, maxLong, "1000").widerHere("-2"),
	integer("message.timestamp.before.max.ms", 0, maxLong, "1000"),
	timestampType,
	{name: "min.cleanable.dirty.ratio", valid: []string{"0", "0.01", "1", "1e-4"}, invalid: []string{"-0.1", "1.1", "half"}},
	integer("min.compaction.lag.ms", 0, maxLong, "120000"),
	{name: "min.insync.replicas", valid: []string{"1"}, invalid: []string{"0"}, special: []string{"2", "3", "2147483647"}},
	boolean("preallocate"),
	integer("remote.copy.lag.bytes", -1, maxLong, "1000"),
	integer("remote.copy.lag.ms", -1, maxLong, "1000"),
	boolean("remote.log.copy.disable"),
	boolean("remote.log.delete.on.disable"),
	unbuilt("remote.storage.enable"),
	retentionBytes,
	retentionMs.withInvalid("", "1.5", "0x10").withSpecial(" 1000 ", "+1000", "007"),
	segmentBytes,
	integer("segment.index.bytes", 4, maxInt, "1048576"),
	integer("segment.jitter.ms", 0, maxLong, "1000"),
	segmentMs,
	unbuilt("unclean.leader.election.enable"),
}

// defaultSettings are cluster-wide defaults for topics.
var defaultSettings = []setting{
	cleanupPolicy.named("log.cleanup.policy"),
	compressionType,
	timestampType.named("log.message.timestamp.type"),
	{name: "log.retention.bytes", valid: []string{"-1", "0", "1048576"}, invalid: []string{"1.5"}},
	{name: "log.retention.ms", valid: []string{"-1", "3600000"}, invalid: []string{"long"}},
	segmentBytes.named("log.segment.bytes"),
	{name: "log.roll.ms", valid: []string{"600000"}, invalid: []string{"soon"}},
	{name: "message.max.bytes", valid: []string{"1048588", "2097152", "33554432"}, invalid: []string{"-1"}},
	integer("log.cleaner.delete.retention.ms", 0, maxLong, "1000"),
}

// groupSettings are the settings of consumer groups. Their bounds are the defaults of Kafka's brokers.
var groupSettings = []setting{
	integer("consumer.session.timeout.ms", 45000, 60000, "50000").widerHere("0", "soon"),
	integer("consumer.heartbeat.interval.ms", 5000, 15000, "10000").widerHere("0", "often"),
	integer("consumer.assignment.interval.ms", 0, 15000, "500").widerHere("-1"),
}
