package queues

import (
	"time"

	"troupe/partitions/id"
)

// ID identifies a pair of a queue and a topic. The catalog never reuses one, so a queue that is
// deleted and created again inherits nothing. Zero is no ID.
type ID uint64

// Limits of a queue in one partition. At a limit the queue admits no new records, but it still
// delivers the admitted ones and accepts acknowledgements.
const (
	// MaxUnfinished bounds the records below State.Next that are not finished.
	MaxUnfinished = 20_000
	// MaxLocks bounds Config.MaxLocks, and the locks that Request.WholeBatches may add to that.
	MaxLocks = 10_000
	// MaxStateBytes is the size of all queues' state in a partition at which they admit no more.
	// Admitted records can still add to it, up to one range each. Kept records count toward it.
	MaxStateBytes = 8 << 20
	// MaxPerTopic bounds the queues of a topic. The catalog enforces it.
	MaxPerTopic = 100
	// MaxWaiters bounds the requests that wait for records.
	MaxWaiters = 10_000
	// MaxReasonBytes is the length to which Ack.Reason is truncated.
	MaxReasonBytes = 256
	// MaxDelay bounds Ack.Delay, Config.MaxBackoff and Config.LockDuration.
	MaxDelay = 12 * time.Hour
	// MaxDeliveries bounds Config.DeliveryLimit.
	MaxDeliveries = 1000
	// MaxScheduleDelay bounds Config.Delay.
	MaxScheduleDelay = 366 * 24 * time.Hour
)

// Config holds a queue's group settings, with defaults filled in. It is immutable.
type Config struct {
	Name  string
	Topic id.TopicID

	// Start and StartAge are share.auto.offset.reset. The gateway applies them: see ErrNotStarted.
	Start    StartPolicy
	StartAge time.Duration

	LockDuration  time.Duration
	DeliveryLimit int
	MaxLocks      int
	Renew         bool
	ReadCommitted bool
	KeyOrder      bool
	// StoreKeys allows Range.Key, which needs feature level 10. It is not a setting.
	StoreKeys bool
	// Internal marks a queue that only stores a set of offsets, and has no workers. Its ranges count
	// toward MaxUnfinished instead of its records. It is not a setting.
	Internal bool
	// Backoff is the delay after the first failed delivery. It doubles with each further one, up to
	// MaxBackoff. With 0, a record is available again at once.
	Backoff, MaxBackoff time.Duration

	// DeadLetterTopic receives rejected and exhausted records. If it is empty, see KeepExhausted.
	DeadLetterTopic id.Topic
	// CopyRecords puts a record's key, value and headers into its dead letter.
	CopyRecords bool

	// IsolateSuspects allows Answer.Suspect, which needs feature level 26. It is not a setting.
	IsolateSuspects bool

	// With Scheduled, a record is delivered no earlier than Delay after its timestamp. It needs feature
	// level 29, and excludes KeyOrder.
	Scheduled bool
	Delay     time.Duration

	// KeepExhausted allows State.Kept, which needs feature level 31. It is not a setting. Without it and a
	// DeadLetterTopic, exhausted records are only counted.
	KeepExhausted bool
}

// StartPolicy selects where a queue starts in a partition that it has not read yet.
type StartPolicy uint8

// The start policies.
const (
	// StartDefault is the policy that the catalog stored when the queue was opened for the topic.
	StartDefault StartPolicy = iota
	StartEarliest
	StartLatest
	// StartByAge starts at the first record that is at most Config.StartAge old.
	StartByAge
)

// Lookup returns a queue's settings from the broker's catalog. Without a Config, deleted reports
// whether the catalog has assigned the ID and removed it; otherwise the catalog is out of date.
type Lookup func(ID) (config *Config, deleted bool)

// backoff returns the delay after a record's delivery with the given count has failed.
func (c *Config) backoff(count int16) time.Duration {
	delay := c.Backoff
	for ; count > 1 && 0 < delay && delay < c.MaxBackoff; count-- {
		delay *= 2
	}
	return min(delay, c.MaxBackoff, MaxDelay)
}
