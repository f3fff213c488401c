package transactions

import (
	"cmp"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Fixed limits.
const (
	// MaxTimeout is the default of catalog.TransactionMaxTimeout. It is Flink's default timeout.
	MaxTimeout = time.Hour
	// MaxIDBytes limits the length of a transactional id.
	MaxIDBytes = 1024
	// TemporaryPrefix begins the random ids of clients that never reuse an id. They expire after
	// TemporaryExpiry, so that short-lived programs do not use up Limits.IDs.
	TemporaryPrefix = "__temporary-"
	TemporaryExpiry = 15 * time.Minute
	// DefaultExpiry is the default of Limits.Expiry.
	DefaultExpiry = 7 * 24 * time.Hour
	// maxTotalIDBytes limits the total length of one coordinator's ids, and so its snapshot.
	maxTotalIDBytes = 16 << 20
	// pageBytes limits the ids in one Listed.
	pageBytes = 512 << 10
)

// Limits bound one coordinator. A zero field has its default.
type Limits struct {
	IDs     int           // transactional ids; 100,000
	Waiting int           // pending requests; 10,000
	Expiry  time.Duration // after which an unused id is forgotten, unless the cluster sets that; DefaultExpiry
	// FirstEpoch is passed to NewStateMachine. Only tests set it, and then on every broker.
	FirstEpoch int16
}

func (l Limits) orDefaults() Limits {
	l.IDs = cmp.Or(l.IDs, 100_000)
	l.Waiting = cmp.Or(l.Waiting, 10_000)
	l.Expiry = cmp.Or(l.Expiry, DefaultExpiry)
	return l
}

// expiry returns how long an unused id is kept, and reports whether the cluster sets that.
func (c *Coordinator) expiry() (time.Duration, bool) {
	if d, set := c.catalog.ClusterDuration(catalog.TransactionalIDExpiration); set {
		return d, true
	}
	return c.limits.Expiry, false
}

// CheckID returns ErrInvalidID unless a transactional id has 1 to MaxIDBytes bytes.
func CheckID(transactionalID string) error {
	if n := len(transactionalID); n == 0 || n > MaxIDBytes {
		return fmt.Errorf("a transactional id must have 1 to %d bytes, not %d: %w", MaxIDBytes, n, ErrInvalidID)
	}
	return nil
}

// admit checks an Init against the limits. Commands in flight can exceed Limits.IDs by at most
// Limits.Waiting.
func (c *Coordinator) admit(q *Init) error {
	longest, _ := c.catalog.ClusterDuration(catalog.TransactionMaxTimeout)
	if q.TimeoutMillis <= 0 || millis(q.TimeoutMillis) > longest {
		return fmt.Errorf("transaction.timeout.ms is %d, but must be from 1 to %d (the cluster setting %s): %w",
			q.TimeoutMillis, longest.Milliseconds(), catalog.TransactionMaxTimeout, ErrInvalidTimeout)
	}
	if c.machine.records[q.ID] != nil {
		return nil
	}
	return c.ensureCapacity(q.ID)
}

// AppendLimitUsage appends the usage of the coordinator's limits, without their Partition.
func (c *Coordinator) AppendLimitUsage(all []partitions.LimitUsage) []partitions.LimitUsage {
	if c.term == 0 {
		return all
	}
	return append(all,
		partitions.LimitUsage{
			Limit: partitions.LimitTransactionalIDs, Used: int64(len(c.machine.records)), Max: int64(c.limits.IDs),
		},
		partitions.LimitUsage{
			Limit: partitions.LimitTransactionalIDBytes, Used: int64(c.machine.idBytes), Max: maxTotalIDBytes,
		})
}

func millis[T ~int32 | ~int64](n T) time.Duration { return time.Duration(n) * time.Millisecond }
