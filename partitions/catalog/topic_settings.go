package catalog

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// The names of the topic settings that other code refers to.
const (
	CleanupPolicy     = "cleanup.policy"
	MinInsyncReplicas = "min.insync.replicas"
	RetentionBytes    = "retention.bytes"
	RetentionMillis   = "retention.ms"

	compressionType      = "compression.type"
	deleteRetention      = "delete.retention.ms"
	dirtyRatio           = "min.cleanable.dirty.ratio"
	gzipLevel            = "compression.gzip.level"
	lz4Level             = "compression.lz4.level"
	zstdLevel            = "compression.zstd.level"
	maxCompactionLag     = "max.compaction.lag.ms"
	maxDecompressedBytes = "max.decompressed.message.bytes"
	maxMessageBytes      = "max.message.bytes"
	minCompactionLag     = "min.compaction.lag.ms"
	maxAheadSetting      = "message.timestamp.after.max.ms"
	maxBehindSetting     = "message.timestamp.before.max.ms"
	replicas             = "replicas"
	segmentBytes         = "segment.bytes"
	segmentMillis        = "segment.ms"
	timestampType        = "message.timestamp.type"
)

// Values and defaults of topic settings.
const (
	policyDelete  = "delete"
	policyCompact = "compact"
	createTime    = "CreateTime"
	appendTime    = "LogAppendTime"
	unlimited     = "-1"

	// DefaultRetention is the retention.ms of topics that inherit the default retention: seven days.
	DefaultRetention = "604800000"

	defaultMaxMessageBytes  = 1<<20 + 12 // Kafka's
	releasedMaxMessageBytes = 1 << 20    // of topics created below KafkaParity
	defaultMaxAhead         = 3600 * 1000

	day = 24 * 3600 * 1000
)

// topicTable holds every topic setting of Kafka 4.4, replicas, and those of schema validation,
// deletion protection and the index by key.
var topicTable = newTable(activeTopicSettings, compactionSettings, tieringSettings, storedTopicSettings, schemaSettings,
	protectionSettings, keyIndexSettings)

// activeTopicSettings have an effect.
var activeTopicSettings = []Setting{
	{
		Name: CleanupPolicy, Type: TypeList, Unit: "list", Default: policyDelete,
		Range: `"delete", "compact", "compact,delete" or empty`,
		Description: "with `delete`, the retention limits apply; with `compact`, only the newest record of each key " +
			"is kept, and new records must have a key",
		Synonym: "log.cleanup.policy", Common: true, words: []string{policyCompact, policyDelete}, since: KafkaParity,
	},
	choice(compressionType, "compression codec of stored batches; the value `producer` keeps the producer's codec",
		"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd").from("compression.type").common(),
	integer(gzipLevel, "count", -1, -1, 9, "level for compression.type=gzip; -1 is gzip's default").
		from("compression.gzip.level").checked(checkGzipLevel),
	integer(lz4Level, "count", 9, 1, 17, "level for compression.type=lz4").from("compression.lz4.level"),
	integer(zstdLevel, "count", 3, -1<<17, 22, "level for compression.type=zstd").from("compression.zstd.level"),
	boolean(DeadLettersEnable, false, "whether queues can write their dead letters to this topic"),
	throttledReplicas("follower.replication.throttled.replicas", "follower.replication.throttled.rate"),
	throttledReplicas("leader.replication.throttled.replicas", "leader.replication.throttled.rate"),
	integer(maxDecompressedBytes, "bytes", math.MaxInt32-8, 1, math.MaxInt32-8,
		"max decompressed size of a single record in a compressed batch").from("max.decompressed.message.bytes"),
	{
		Name: maxMessageBytes, Type: TypeInt, Unit: "bytes", Range: "0 to 2147483647", Default: strconv.Itoa(defaultMaxMessageBytes),
		Description: "max size of a record batch, after compression; batches above 64 MiB are always rejected",
		Synonym:     "message.max.bytes", Common: true, max: math.MaxInt32, released: &releasedRange{min: 1 << 10, max: 4 << 20},
		changed: KafkaParity, earlier: strconv.Itoa(releasedMaxMessageBytes),
	},
	{
		Name: maxAheadSetting, Unit: "ms", Range: "0 or more, such as 1h, or -1 for no limit", Default: strconv.Itoa(defaultMaxAhead),
		Description: "how far a record's timestamp may be ahead of the broker's clock; ignored if the timestamp type is " + appendTime,
		Synonym:     "log." + maxAheadSetting, Common: true, min: -1, max: math.MaxInt64, since: RecordTimes, released: positiveOrUnlimited,
		changed: RecordTimes, earlier: unlimited,
	},
	long(maxBehindSetting, "ms", math.MaxInt64, 0,
		"how far a record's timestamp may be behind the broker's clock; ignored if the timestamp type is "+appendTime).
		from("log.message.timestamp.before.max.ms"),
	{
		Name: timestampType, Type: TypeString, Unit: "name", Range: createTime + " or " + appendTime, Default: createTime,
		Description: "whether a record's timestamp is set by the producer (CreateTime) or by the leader " +
			"(LogAppendTime)",
		Synonym: "log." + timestampType, Common: true, words: []string{createTime, appendTime},
	},
	integer(MinInsyncReplicas, "count", 1, 1, math.MaxInt32,
		"min replicas that must store a batch before an acks=all write succeeds; Troupe always waits for a majority, "+
			"so a value below the majority has no effect and a value above it is rejected").
		from(MinInsyncReplicas),
	{
		Name: replicas, Type: TypeInt, Unit: "count", Range: "1, 3 or 5",
		Description: "replication factor; the default is 3, or 1 in a cluster of fewer than 3 brokers",
		Common:      true, min: 1, max: MaxReplicas, check: checkOdd,
	},
	{
		Name: RetentionBytes, Unit: "bytes", Range: "0 or more, or -1 for no limit", Default: unlimited,
		Description: "size above which a partition deletes its oldest records; it deletes about 2 MiB at a time",
		Synonym:     "log." + RetentionBytes, Common: true, min: math.MinInt64, max: math.MaxInt64, since: Retention,
		released: positiveOrUnlimited,
	},
	{
		Name: RetentionMillis, Unit: "ms", Range: "0 or more, such as 3600000 or 7d, or -1 for no limit", Default: unlimited,
		Description: "how long records are kept, measured from their timestamps; a record is deleted only after all " +
			"earlier records have expired. An inherited value also counts from the append, and keeps unfinished jobs",
		Synonym: "log." + RetentionMillis, Common: true, min: -1, max: math.MaxInt64, since: Retention,
		released: positiveOrUnlimited,
	},
}

// compactionSettings have an effect if cleanup.policy includes compact. The last two also apply to
// tiered storage.
var compactionSettings = []Setting{
	long(deleteRetention, "ms", day, 0, "how long a tombstone is kept after compaction has removed the key's older "+
		"records; a consumer that reads the whole partition within this time sees every deletion").
		from("log.cleaner.delete.retention.ms"),
	long(maxCompactionLag, "ms", math.MaxInt64, 1,
		"age at which a record is compacted even if min.cleanable.dirty.ratio is not reached").
		from("log.cleaner." + maxCompactionLag),
	long(minCompactionLag, "ms", 0, 0, "min age that a record must reach before it can be compacted").
		from("log.cleaner." + minCompactionLag),
	{
		Name: dirtyRatio, Type: TypeDouble, Unit: "ratio", Range: "0 to 1", Default: "0.5",
		Description: "compaction starts when the uncompacted share of a partition's eligible bytes exceeds this ratio",
		Synonym:     "log.cleaner.min.cleanable.ratio", max: 1, since: KafkaParity,
	},
	{
		Name: segmentBytes, Type: TypeInt, Unit: "bytes", Range: "1MiB or more", Default: strconv.Itoa(1 << 30),
		Description: "a record becomes eligible for compaction once this many bytes have been written after it; also " +
			"the size of a tiered segment, up to 64 MiB; no effect on retention",
		Synonym: "log.segment.bytes", Common: true, min: 1 << 20, max: math.MaxInt64, since: Retention,
		released: &releasedRange{min: 4 << 20, max: math.MaxInt64},
	},
	{
		Name: segmentMillis, Unit: "ms", Range: "1 or more, such as 1h", Default: strconv.Itoa(7 * day),
		Description: "longest time between the appends to one log segment (at least 15 s), which bounds how long " +
			"expired records stay on disk; also the age at which a record becomes eligible for compaction (at most 5 " +
			"minutes), and how long a tiered segment waits to fill (at most a day)",
		Synonym: "log.roll.ms", Common: true, min: 1, max: math.MaxInt64, since: Retention,
		released: &releasedRange{min: 60_000, max: math.MaxInt64},
	},
}

var positiveOrUnlimited = &releasedRange{min: 1, max: math.MaxInt64, unlimited: true}

// Why a setting is stored without an effect.
const (
	uploadedLate = "no effect: records are uploaded when they leave local retention"
	alwaysSynced = "not needed: every append is fsynced"
	noIndexFiles = "not needed: Troupe manages its indexes automatically"
)

// storedTopicSettings are validated, stored and read back, so that Kafka's topic definitions apply.
var storedTopicSettings = []Setting{
	long(copyLagBytes, "bytes", -1, -1, uploadedLate).from("log." + copyLagBytes),
	long(copyLagMillis, "ms", 0, -1, uploadedLate).from("log." + copyLagMillis),

	boolean("unclean.leader.election.enable", false,
		"no effect: an out-of-sync replica becomes the leader only through `troupe partition recover`").
		from("unclean.leader.election.enable"),
	boolean("preallocate", false, "not needed: files are small and grow as they are written").from("log.preallocate"),
	long("file.delete.delay.ms", "ms", 60_000, 0, "not needed: a file is deleted as soon as it is no longer being "+
		"read").from("log.segment.delete.delay.ms"),
	long("flush.messages", "count", math.MaxInt64, 1, alwaysSynced).from("log.flush.interval.messages"),
	long("flush.ms", "ms", math.MaxInt64, 0, alwaysSynced).from("log.flush.interval.ms"),
	integer("index.interval.bytes", "bytes", 4096, 0, math.MaxInt32, noIndexFiles).from("log.index.interval.bytes"),
	integer("segment.index.bytes", "bytes", 10<<20, 4, math.MaxInt32, noIndexFiles).from("log.index.size.max.bytes"),
	long("segment.jitter.ms", "ms", 0, 0, "not needed: segments roll at about 2 MiB, not by age").from("log.roll.jitter.ms"),
}

func throttledReplicas(name, rate string) Setting {
	return Setting{
		Name: name, Type: TypeList, Unit: "list", Range: "* or a list of PARTITION:BROKER",
		Description: "replicas that are throttled by " + rate, check: checkThrottledReplicas, since: KafkaParity,
	}
}

func checkThrottledReplicas(value string) error {
	if value == "*" {
		return nil
	}
	for _, item := range SplitList(value) {
		partition, broker, _ := strings.Cut(item, ":")
		if item != "" && (!isDigits(partition) || !isDigits(broker)) {
			return errors.New("must be * or a list of PARTITION:BROKER")
		}
	}
	return nil
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

func checkGzipLevel(value string) error {
	if value == "0" {
		return errors.New("must be 1 to 9, or -1")
	}
	return nil
}

// checkOdd rejects an even replication factor, which survives no more failures than the odd one
// below it.
func checkOdd(value string) error {
	if value == "2" || value == "4" {
		return errors.New("must be 1, 3 or 5")
	}
	return nil
}

// Settings returns every topic setting, ordered by name.
func Settings() []Setting { return slices.Clone(topicTable) }

// canonical validates topic settings; see settingTable.canonical.
func canonical(given map[string]string, level id.Level) (map[string]string, error) {
	return topicTable.canonical(given, level)
}

// checkCompactionLags rejects a minimum lag above the maximum.
func checkCompactionLags(minLag, maxLag int64) error {
	if minLag > maxLag {
		return fmt.Errorf("%s=%d must not be above %s=%d: %w", minCompactionLag, minLag, maxCompactionLag, maxLag, ErrInvalidSetting)
	}
	return nil
}

// checkMinInsync rejects a min.insync.replicas that a majority of the replicas does not satisfy. As
// in Kafka, a value above the replication factor means all replicas.
func checkMinInsync(wanted int64, replicas int) error {
	if majority := replicas/2 + 1; min(wanted, int64(replicas)) > int64(majority) {
		return fmt.Errorf("%s=%d is too high: Troupe waits for a majority (%d of %d replicas) to fsync a batch, "+
			"and cannot wait for more replicas: %w",
			MinInsyncReplicas, wanted, majority, replicas, ErrInvalidSetting)
	}
	return nil
}

// ReplicasUnset returns the replication factor of a topic that sets none: 1 in a cluster of fewer
// than three brokers, otherwise 3.
func ReplicasUnset(brokers int) int {
	if brokers < 3 {
		return 1
	}
	return 3
}
