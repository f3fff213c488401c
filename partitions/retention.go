package partitions

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Retention limits the records that a partition keeps. The zero value keeps everything.
//
// The leader finds the first offset to keep and proposes it as the log start, like DeleteRecords.
// So all replicas start at the same record, and free whole segments later. A follower that still
// needs the deleted entries gets a snapshot and continues from there. Retention stops at the stable
// offset, so it deletes no record of an open transaction.
type Retention struct {
	// With ByAge, a record is deleted once its timestamp is more than Millis (retention.ms) in the
	// past and min(RetentionGrace, Millis) has passed since its append. A record that stays keeps
	// all records after it.
	ByAge  bool
	Millis int64
	// Inherited is set if that limit is a default rather than the topic's own. A record then also stays for
	// Millis after its append, and while a queue needs it: see replica/retention_inherited.go.
	Inherited bool
	// With BySize, the oldest segment is deleted while the batches in the others take at least
	// Bytes (retention.bytes). The segment that is written to always stays. Queue entries do not
	// count, or else acknowledging a backlog would delete its unread part. Tiered segments count.
	BySize bool
	Bytes  int64
}

// RetentionGrace gives consumers time to read records that arrive with expired timestamps, such as
// a backfill. Kafka applies retention at this interval.
const RetentionGrace = 5 * time.Minute

// Grace returns how long after its append a record is safe from deletion by age.
func (k Retention) Grace() time.Duration {
	return time.Duration(min(k.Millis, RetentionGrace.Milliseconds())) * time.Millisecond
}

// RetentionTime returns the time by which a batch expires: its largest timestamp or, as in Kafka,
// the time of its append if its records have no timestamps.
func RetentionTime(h *batch.Header, appended id.Timestamp) id.Timestamp {
	if h.MaxTimestamp < 0 {
		return appended
	}
	return h.MaxTimestamp
}

// Holder is a queue that may need the records of a partition.
type Holder struct {
	Name  string
	Queue queues.ID // 0 if it has none yet
}
