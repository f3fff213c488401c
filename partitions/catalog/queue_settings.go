package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// The names of the group settings of queues.
const (
	QueueSessionTimeout    = "share.session.timeout.ms"
	QueueHeartbeatInterval = "share.heartbeat.interval.ms"
	QueueOffsetReset       = "share.auto.offset.reset"
	QueueIsolationLevel    = "share.isolation.level"
	QueueDeliveryLimit     = "share.delivery.count.limit"
	QueueMaxLocks          = "share.partition.max.record.locks"
	QueueLockDuration      = "share.record.lock.duration.ms"
	QueueRenew             = "share.renew.acknowledge.enable"
	QueueBackoff           = "share.retry.backoff.ms"
	QueueMaxBackoff        = "share.retry.backoff.max.ms"
	QueueOrder             = "share.order"
	QueueDeadLetterTopic   = "errors.deadletterqueue.topic.name"
	QueueCopyRecords       = "errors.deadletterqueue.copy.record.enable"
)

// DeadLettersEnable is the topic setting that allows queues to write dead letters to the topic.
const DeadLettersEnable = "errors.deadletterqueue.group.enable"

const maxDelayMillis = int64(queues.MaxDelay / time.Millisecond)

// queueSettings are the group settings of queues. Kafka's were stored from KafkaParity on, without an
// effect and with other ranges.
var queueSettings = []Setting{
	boundedSessionTimeout("share", Expiry, "a Kafka share consumer is removed after this time without a heartbeat, "+
		"and the records that it holds are released"),
	heartbeatInterval("share", "heartbeat interval of Kafka share consumers"),
	assignmentInterval("share", "not needed: a share consumer gets its partitions with its first heartbeat"),
	Setting{
		Name: QueueOffsetReset, Type: TypeString, Unit: "name", Range: offsetResets, Default: "earliest",
		Description: "where a queue starts in a partition that it has not read yet",
		check:       checkStartPolicy, since: KafkaParity,
	}.revisedAt(Queues, func(old *Setting) { old.check = checkOffsetReset }),
	choice(QueueIsolationLevel, "with `read_committed`, a queue skips aborted records and waits for open transactions; "+
		"a queue that is created without this setting gets that value",
		"read_uncommitted", "read_committed"),
	integer(QueueDeliveryLimit, "count", 5, 1, queues.MaxDeliveries,
		"max delivery attempts per record; if all of them fail, the record goes to the dead-letter topic, "+
			"or else the queue keeps it for a redrive; unless the cluster has a value, a queue that Troupe's own "+
			"protocol or HTTP creates gets 12").
		revisedAt(Queues, atLeast(2)),
	integer(QueueMaxLocks, "count", 2000, 1, queues.MaxLocks,
		"max records per partition that a queue's workers can have locked at once").revisedAt(Queues, atLeast(100)),
	integer(QueueLockDuration, "ms", 30_000, 1000, maxDelayMillis,
		"how long a worker can hold a record without acknowledging or renewing it").revisedAt(Queues, atLeast(1000)),
	boolean(QueueRenew, true, "whether workers can renew their locks"),
	integer(QueueBackoff, "ms", 0, 0, maxDelayMillis,
		"delay before a record is redelivered after it was released or its lock expired; "+
			"the delay doubles with each failed attempt; a queue that Troupe's own protocol or HTTP creates gets 1000").
		addedAt(Queues),
	integer(QueueMaxBackoff, "ms", 15*60_000, 0, maxDelayMillis,
		"max delay before a record is redelivered; if this setting is unset and "+QueueBackoff+
			" is above the default, that value is the max").addedAt(Queues),
	choice(QueueOrder, "with `key`, a record is delivered only after all earlier records with the same key in its "+
		"partition are finished", "none", "key").addedAt(Queues),
	Setting{
		Name: QueueDeadLetterTopic, Type: TypeString, Unit: "name", Range: "a topic name, or empty",
		Description: "topic for records that were rejected or reached the delivery limit; that topic must have " +
			DeadLettersEnable + "=true",
		check: checkDeadLetterTopic, since: KafkaParity,
	}.revisedAt(Queues, func(old *Setting) { old.check = nil }),
	boolean(QueueCopyRecords, false, "whether a dead letter includes the record's key, value and headers; "+
		"setting the dead-letter topic turns this on, unless it has a value"),
	sharedTopicsSetting,
}

// atLeast gives a 32-bit setting a range without an upper limit.
func atLeast(minimum int64) func(*Setting) {
	return func(s *Setting) {
		s.min, s.max, s.Range = minimum, math.MaxInt32, fmt.Sprintf("%d to %d", minimum, math.MaxInt32)
	}
}

// KafkaHas reports whether Kafka has a group setting with the given name.
func KafkaHas(groupSetting string) bool {
	switch groupSetting {
	case QueueBackoff, QueueMaxBackoff, QueueOrder, QueueSchedule, QueueDelay, QueueScheduleProtection, QueueSharedTopics:
		return false
	}
	return true
}

// AcceptsDeadLetters reports whether queues may write dead letters to the topic.
func (t *Topic) AcceptsDeadLetters() bool { return t.Settings[DeadLettersEnable] == "true" }

// QueueSettings derives the settings of a queue, which need not exist. Config.Topic is 0. Use
// QueueConfig where speed matters.
func (s *State) QueueSettings(name string) queues.Config {
	stored := groupValues(s.GroupSettings.At(name))
	internal := strings.HasPrefix(name, RedrivePrefix)
	if !internal {
		stored = withGroupDefaults(stored, s.ClusterSettings)
	}
	c := queues.Config{
		Name:            name,
		LockDuration:    stored.duration(QueueLockDuration),
		DeliveryLimit:   int(stored.number(QueueDeliveryLimit)),
		MaxLocks:        int(stored.number(QueueMaxLocks)),
		Renew:           stored[QueueRenew] != "false",
		ReadCommitted:   stored[QueueIsolationLevel] == "read_committed",
		KeyOrder:        stored[QueueOrder] == "key",
		StoreKeys:       s.Level >= QueueKeys,
		IsolateSuspects: s.Level >= SafeDeletion,
		KeepExhausted:   s.Level >= SafeDefaults,
		Internal:        internal,
		Backoff:         stored.duration(QueueBackoff),
		MaxBackoff:      max(stored.duration(QueueBackoff), stored.duration(QueueMaxBackoff)),
		DeadLetterTopic: id.Topic(stored[QueueDeadLetterTopic]),
		CopyRecords:     stored[QueueCopyRecords] == "true",
		Scheduled:       Scheduled(stored),
		Delay:           stored.duration(QueueDelay),
	}
	if value, ok := stored[QueueOffsetReset]; ok {
		c.Start, c.StartAge, _ = parseStartPolicy(value)
	}
	return c
}

// groupValues are the stored settings of a group.
type groupValues map[string]string

// number returns the value of an integer setting, or its default. A value that was stored under an
// earlier range is clamped to today's.
func (v groupValues) number(name string) int64 {
	s := groupTable.lookup(name)
	n, err := strconv.ParseInt(v[name], 10, 64)
	if err != nil {
		return storedNumber(s.Default)
	}
	return min(max(n, s.min), s.max)
}

func (v groupValues) duration(name string) time.Duration {
	return time.Duration(v.number(name)) * time.Millisecond
}

// checkQueueSettings applies the rules that involve more than one value to the settings after the
// command. The heartbeat interval is checked only if the command concerns it, so that a value from
// below Queues does not block other changes.
func (c AlterSettings) checkQueueSettings(s *State, settings groupValues) error {
	names := func(setting string) bool {
		_, set := c.Set[setting]
		return set || slices.Contains(c.Unset, setting)
	}
	interval, timeout := settings.number(QueueHeartbeatInterval), settings.number(QueueSessionTimeout)
	if interval >= timeout && (names(QueueHeartbeatInterval) || names(QueueSessionTimeout)) {
		return fmt.Errorf("%s=%d must be below %s=%d: %w",
			QueueHeartbeatInterval, interval, QueueSessionTimeout, timeout, ErrInvalidSetting)
	}
	backoff, limit := settings.number(QueueBackoff), settings.number(QueueMaxBackoff)
	if _, set := settings[QueueMaxBackoff]; set && backoff > limit {
		return fmt.Errorf("%s=%d must not be above %s=%d: %w",
			QueueBackoff, backoff, QueueMaxBackoff, limit, ErrInvalidSetting)
	}
	if t := s.Topic(id.Topic(settings[QueueDeadLetterTopic])); t != nil && s.QueueID(c.Name, t.ID) != 0 {
		return fmt.Errorf("queue %q reads topic %q, so it cannot use that topic for dead letters: %w",
			c.Name, t.Name, ErrInvalidSetting)
	}
	return cmp.Or(s.checkSchedule(c.Name, settings), c.checkChosenBy(s, settings), s.checkNewLetterReaders(c.Name, settings))
}

// UpgradeGroupSettings returns a copy of the settings of a group in a backup, with the values that
// they have today. It leaves out those that can no longer be set.
func UpgradeGroupSettings(stored map[string]string) map[string]string {
	settings := groupValues(maps.Clone(stored))
	for name, value := range stored { // any order: settings are independent
		s := groupTable.lookup(name)
		if s == nil || s.previous == nil {
			continue
		}
		_, oldErr := s.previous.canonical(value, KafkaParity)
		switch _, newErr := s.canonical(value, NewestLevel); {
		case oldErr != nil || newErr == nil:
		case s.Type == TypeInt:
			settings[name] = strconv.FormatInt(settings.number(name), 10)
		case name == QueueOffsetReset:
			settings[name] = "earliest"
		default:
			delete(settings, name)
		}
	}
	// A timeout that depends on the cluster's settings is left to ClampSessionTimeouts.
	known := settings[QueueSessionTimeout] != ""
	if known && settings.number(QueueHeartbeatInterval) >= settings.number(QueueSessionTimeout) {
		delete(settings, QueueHeartbeatInterval)
	}
	return settings
}

func checkDeadLetterTopic(value string) error {
	if value != "" && validName(id.Topic(value), Queues) != nil {
		return errors.New("must be the name of a topic that is not internal")
	}
	return nil
}

func checkStartPolicy(value string) error {
	if _, _, ok := parseStartPolicy(value); !ok {
		return errors.New("must be " + offsetResets)
	}
	return nil
}

// isoDuration matches an ISO 8601 duration in days, hours, minutes and seconds.
var isoDuration = regexp.MustCompile(`^(?i)P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:[.,](\d{0,9}))?S)?)?$`)

// maxStartAge bounds Config.StartAge, far beyond the age of any record.
const maxStartAge = 50 * 365 * 24 * time.Hour

// parseStartPolicy reads share.auto.offset.reset. For an invalid value, which may have been stored
// below Queues, it returns the policy that skips no record.
func parseStartPolicy(value string) (policy queues.StartPolicy, age time.Duration, ok bool) {
	if value == "latest" {
		return queues.StartLatest, 0, true
	}
	text, byAge := strings.CutPrefix(value, "by_duration:")
	parts := isoDuration.FindStringSubmatch(text)
	if !byAge || parts == nil || strings.ContainsAny(text[len(text)-1:], "PpTt") {
		return queues.StartEarliest, 0, value == "earliest"
	}
	parts[5] = (parts[5] + "000000000")[:9]
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second, time.Nanosecond} {
		n, _ := strconv.ParseInt(parts[i+1], 10, 64) // 0 for an absent part, and the max on overflow
		age += time.Duration(min(n, int64(maxStartAge/unit))) * unit
	}
	return queues.StartByAge, min(age, maxStartAge), true
}
