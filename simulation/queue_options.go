package simulation

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// QueueMode selects the seeds that have work queues.
type QueueMode string

// The modes. The zero value lets each seed choose.
const (
	QueuesAuto   QueueMode = ""
	QueuesAlways QueueMode = "always"
	QueuesNever  QueueMode = "never"
)

var queueEntry = &Workload{
	name: "queues", subject: "work queues", oneIn: 4, stream: "queues",
	fields: func(c *Config, r *Report) (_, _ *string) { return (*string)(&c.Queues), (*string)(&r.Queues) },
	count:  func(s *Set, o *Options) (*int, bool) { return &s.Queued, o.Queues.Workers > 0 },
	enable: func(w *World, _ Config) { w.options.enableQueues(w.streams.Named("queue options")) },
	attach: func(w *World, h *hooks) {
		w.queues = newQueueWorkload(w)
		h.setUp.add(w.queues.setUp)
		h.ready.add(w.queues.ready)
		h.start.add(w.queues.start)
		h.drain.add(w.queues.finish)
		h.owners.add(topicOwner{w.isQueueTopic, &w.queues.topics})
		h.turned.add(func(l *recordedLog, s replica.RaftStatus) { w.queues.checkReplica(l, s.Applied) })
		h.installed.add(func(_ *recordedLog, s *partitions.Checkpoint) {
			if s.Queues != nil {
				w.marks.count(MarkQueueInstalled)
			}
		})
	},
}

// QueueOptions are what a seed draws for its queues. The zero value means none.
type QueueOptions struct {
	Workers int // native workers of each queue
	Members int // Kafka members of the steady queue
	Keys    int // distinct keys in the jobs topic
}

// enableQueues adapts the options of a run to queues.
func (o *Options) enableQueues(r *rand.Rand) {
	o.Queues = QueueOptions{Workers: engine.Between(r, 1, 3), Members: r.IntN(3), Keys: 1 << engine.Between(r, 2, 5)}
	// The queues' clients replace some of the others, which keeps the cost of a seed down.
	o.Producers, o.Consumers = 2, 1
	if !o.Compaction && o.Transactions.Producers == 0 {
		// Every delivery and acknowledgement is a write, which multiplies the storage steps.
		o.DiskCrash, o.DiskError = o.DiskCrash/3, o.DiskError/3
		o.UpgradeEvery /= 8 // most of the run is at the newest level
	}
}

// The topics of the queues' clients. Other clients do not use them.
const (
	queueTopicPrefix = "queue-"
	// jobsTopic is read by the queues. It may be trimmed, expired and compacted.
	jobsTopic = queueTopicPrefix + "jobs"
	// deadLetterTopic keeps all records, but is at times missing or disabled.
	deadLetterTopic = queueTopicPrefix + "dead"
)

// isQueueTopic is like isTransactionTopic for the queues' clients.
func (w *World) isQueueTopic(name string) bool {
	return w.options.Queues.Workers > 0 && strings.HasPrefix(name, queueTopicPrefix)
}

// shareSessionTimeout is how long a member may be silent before it expires.
const shareSessionTimeout = 6 * time.Second

// queueSettings are the group settings that an administrator requests.
type queueSettings struct {
	oracle.QueueSettings
	maxLocks      int
	readCommitted bool
	schedule      scheduleSettings
}

// defaultQueueSettings returns the settings of a queue that a worker's request has created. They hold at every
// feature level: below 31 there is no back-off, and a limit of 5, which no requested limit exceeds.
func defaultQueueSettings() *oracle.QueueSettings {
	return &oracle.QueueSettings{
		Until: oracle.Never, LockDuration: 30 * time.Second, DeliveryLimit: 12, MaxBackoff: 15 * time.Minute,
	}
}

// redraw returns s with new limits and durations.
func (s queueSettings) redraw(r *rand.Rand) queueSettings {
	millis := func(low, high int) time.Duration {
		return time.Duration(engine.Between(r, low, high)) * time.Millisecond
	}
	s.LockDuration, s.DeliveryLimit, s.maxLocks = millis(1000, 2000), engine.Between(r, 1, 5), 1<<engine.Between(r, 2, 9)
	s.Backoff, s.MaxBackoff = 0, millis(200, 800)
	if engine.Chance(r, 60) {
		s.Backoff = millis(20, 200)
	}
	return s
}

// named returns the settings by their names.
func (s queueSettings) named() map[string]string {
	millis := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	named := map[string]string{
		"share.auto.offset.reset":          "earliest",
		"share.record.lock.duration.ms":    millis(s.LockDuration),
		"share.delivery.count.limit":       strconv.Itoa(s.DeliveryLimit),
		"share.partition.max.record.locks": strconv.Itoa(s.maxLocks),
		"share.retry.backoff.ms":           millis(s.Backoff),
		"share.retry.backoff.max.ms":       millis(s.MaxBackoff),
		"share.heartbeat.interval.ms":      millis(shareSessionTimeout / 6),
		"share.session.timeout.ms":         millis(shareSessionTimeout),
		"share.order":                      "none",
		"share.isolation.level":            "read_uncommitted",
	}
	if s.KeyOrder {
		named["share.order"] = "key"
	}
	if s.readCommitted {
		named["share.isolation.level"] = "read_committed"
	}
	if s.DeadLetters {
		named["errors.deadletterqueue.topic.name"] = deadLetterTopic
		named["errors.deadletterqueue.copy.record.enable"] = "true"
	}
	s.schedule.addTo(named)
	return named
}
