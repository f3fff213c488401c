package metrics

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

var (
	queueRecordsDesc = gauge("troupe_partitions_queue_unfinished_records",
		"Unfinished records of the queue, by state. Covers the partitions that this broker leads.",
		"queue", "topic", "state")
	queueAgeDesc = gauge("troupe_partitions_queue_oldest_record_age_seconds",
		"Age of the queue's oldest unfinished record, measured from its timestamp or due time, or 0 if there is none. "+
			"Covers the partitions that this broker leads.", "queue", "topic")
	queueLimitedDesc = gauge("troupe_partitions_queue_limited_partitions",
		"Partitions in which the queue has reached a limit and cannot deliver more records. "+
			"Covers the partitions that this broker leads.",
		"queue", "topic", "limit")
	queueStuckDesc = gauge("troupe_partitions_queue_stuck_dead_letter_partitions",
		"Partitions for which the queue cannot write dead letters. Covers the partitions that this broker leads.",
		"queue", "topic")
	queueKeptDesc = gauge("troupe_partitions_queue_kept_dead_records",
		"Exhausted records that a queue without a dead-letter topic keeps for a redrive. "+
			"Covers the partitions that this broker leads.", "queue", "topic")
	queueEventsDesc = prometheus.NewDesc("troupe_partitions_queue_events_total",
		"Record events in the queue, such as deliveries and rejections. Counted while this broker leads the partition.",
		[]string{"queue", "topic", "event"}, nil)
	queueLostDesc = prometheus.NewDesc("troupe_partitions_queue_lost_records_total",
		"Records that retention or a trim deleted before the queue had finished them.", []string{"queue", "topic"}, nil)
	queueScheduledDesc = gauge("troupe_partitions_queue_scheduled_records",
		"Records of a scheduled queue that are not due yet. Covers the partitions that this broker leads.", "queue", "topic")
	queueNextDueDesc = gauge("troupe_partitions_queue_next_due_timestamp_seconds",
		"Earliest due time among the records that a scheduled queue holds back; absent if there is none. "+
			"Covers the partitions that this broker leads.", "queue", "topic")
	queueOverdueDesc = gauge("troupe_partitions_queue_overdue_seconds",
		"How long ago the first undelivered record of a scheduled queue was due, or 0. "+
			"Covers the partitions that this broker leads.", "queue", "topic")
	queueHeldDesc = gauge("troupe_partitions_queue_held_bytes",
		"Estimated size of the log that cannot expire, because a scheduled record in front of it waits. "+
			"Covers the partitions that this broker leads.", "queue", "topic")
	omittedQueuesDesc = gauge("troupe_cmd_omitted_queues",
		"Number of (queue, topic) pairs beyond the http.group_series limit. "+
			`Their metrics are exported under the label value "(other)".`)

	queueDescs = []*prometheus.Desc{
		queueRecordsDesc, queueAgeDesc, queueLimitedDesc, queueStuckDesc, queueEventsDesc, queueLostDesc, omittedQueuesDesc,
		queueScheduledDesc, queueNextDueDesc, queueOverdueDesc, queueHeldDesc, queueKeptDesc,
	}
)

// queueEvents are the values of the label event.
var queueEvents = [...]string{
	"delivered", "accepted", "released", "expired", "rejected", "exhausted", "dead_lettered", "redriven",
}

// queueCounts holds queues.Totals in the order of queueEvents, and then the lost records.
type queueCounts [len(queueEvents) + 1]int64

func countsOf(t queues.Totals) queueCounts {
	return queueCounts{
		t.Delivered, t.Accepted, t.Released, t.Expired, t.Rejected, t.Exhausted, t.DeadLettered, t.Redriven, t.Trimmed,
	}
}

// otherQueues is the key of the series that sums the omitted queues.
const otherQueues queues.ID = 0

type queuePartition struct {
	queue     queues.ID
	partition id.Partition
}

// queueCollector exports the queues in a broker's partitions.
//
// A partition's totals are replicated, so their sum over the partitions that a broker leads would jump
// with each change of leaders. The counters therefore add what the totals have gained since the
// previous scrape, at which the replica may have been a follower.
type queueCollector struct {
	series int // max pairs of a queue and a topic that have their own series

	mu       sync.Mutex
	previous map[queuePartition]queueCounts // nil before the first scrape
	counters map[queues.ID]*queueCounts
	// lastQueue is the highest ID at the previous scrape. The totals of later queues count from 0.
	lastQueue queues.ID
	stamps    stampCache
}

// queueSeries is what one scrape exports for a pair of a queue and a topic.
type queueSeries struct {
	queue, topic                   string
	counts                         queueCounts
	led                            bool // the remaining fields are valid
	waiting, locked, delayed, dead int64
	kept                           int64
	lockLimited, sizeLimited       int
	stuck                          int
	starts                         []position // of the oldest unfinished record in each partition

	schedules       bool // the remaining fields are valid
	scheduled, held int64
	nextDue         id.Timestamp
}

func (s *queueSeries) add(p id.Partition, q *queues.Status) {
	s.led, s.kept = true, s.kept+q.Kept
	s.waiting, s.locked, s.delayed, s.dead = s.waiting+q.Waiting, s.locked+q.Locked, s.delayed+q.Delayed, s.dead+q.Dead
	if q.Limit == catalog.QueueMaxLocks {
		s.lockLimited++
	} else if q.Limit != "" {
		s.sizeLimited++
	}
	if q.Problem != "" {
		s.stuck++
	}
	if q.Schedule != nil {
		s.addSchedule(p, q)
	} else if q.Lag() > 0 {
		s.starts = append(s.starts, position{partition: p, offset: max(q.Start, q.LogStart)})
	}
}

func (s *queueSeries) addSchedule(p id.Partition, q *queues.Status) {
	d := q.Schedule
	s.schedules, s.scheduled, s.held = true, s.scheduled+d.Scheduled, s.held+d.HeldBytes
	if d.NextDue != 0 && (s.nextDue == 0 || d.NextDue < s.nextDue) {
		s.nextDue = d.NextDue
	}
	if q.Lag() > 0 && d.Head < q.HighWatermark {
		s.starts = append(s.starts, position{p, max(d.Head, q.LogStart), true, d.Delay})
	}
}

// overdue returns how long ago the first record that the queue holds back was due.
func (s *queueSeries) overdue(now time.Time) time.Duration {
	if s.nextDue == 0 {
		return 0
	}
	return max(now.Sub(time.UnixMilli(int64(s.nextDue))), 0)
}

// collect sends the metrics of the queues in the given replicas.
func (c *queueCollector) collect(to chan<- prometheus.Metric, all []partitions.Status, state *catalog.State,
	now time.Time, oldest oldestFunc) {
	series, omitted := c.update(all, state)
	var starts []position
	for _, s := range series {
		starts = append(starts, s.starts...)
	}
	stamps := c.stamps.lookup(starts, oldest)
	to <- prometheus.MustNewConstMetric(omittedQueuesDesc, prometheus.GaugeValue, float64(omitted))
	for _, s := range series {
		send := func(d *prometheus.Desc, kind prometheus.ValueType, v float64, label ...string) {
			to <- prometheus.MustNewConstMetric(d, kind, v, append([]string{s.queue, s.topic}, label...)...)
		}
		for i, event := range queueEvents {
			send(queueEventsDesc, prometheus.CounterValue, float64(s.counts[i]), event)
		}
		send(queueLostDesc, prometheus.CounterValue, float64(s.counts[len(queueEvents)]))
		if !s.led {
			continue
		}
		send(queueRecordsDesc, prometheus.GaugeValue, float64(s.waiting), "waiting")
		send(queueRecordsDesc, prometheus.GaugeValue, float64(s.locked), "in_flight")
		send(queueRecordsDesc, prometheus.GaugeValue, float64(s.delayed), "delayed")
		send(queueRecordsDesc, prometheus.GaugeValue, float64(s.dead), "dead")
		send(queueLimitedDesc, prometheus.GaugeValue, float64(s.lockLimited), "locks")
		send(queueLimitedDesc, prometheus.GaugeValue, float64(s.sizeLimited), "size")
		send(queueKeptDesc, prometheus.GaugeValue, float64(s.kept))
		send(queueStuckDesc, prometheus.GaugeValue, float64(s.stuck))
		if age, ok := oldestAge(s.starts, stamps, now); ok {
			send(queueAgeDesc, prometheus.GaugeValue, max(age, s.overdue(now)).Seconds())
		}
		if s.schedules {
			send(queueScheduledDesc, prometheus.GaugeValue, float64(s.scheduled))
			send(queueOverdueDesc, prometheus.GaugeValue, s.overdue(now).Seconds())
			send(queueHeldDesc, prometheus.GaugeValue, float64(s.held))
		}
		if s.nextDue != 0 {
			send(queueNextDueDesc, prometheus.GaugeValue, float64(s.nextDue)/1000)
		}
	}
}

// update advances the counters, and returns the series to export.
func (c *queueCollector) update(all []partitions.Status, state *catalog.State) (map[queues.ID]*queueSeries, int) {
	series, keys, omitted := c.selectQueues(all, state)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.previous == nil {
		c.previous, c.counters, c.lastQueue = map[queuePartition]queueCounts{}, map[queues.ID]*queueCounts{}, state.LastQueue
	}
	for i := range all {
		replica := &all[i]
		for k := range replica.Queues {
			q := &replica.Queues[k]
			key, exported := keys[q.Queue]
			if !exported {
				continue
			}
			gained := c.advance(queuePartition{q.Queue, replica.Partition}, countsOf(q.Totals))
			if c.counters[key] == nil {
				c.counters[key] = new(queueCounts)
			}
			if q.Started { // the replica leads
				series[key].add(replica.Partition, q)
				for n := range gained {
					c.counters[key][n] += gained[n]
				}
			}
		}
	}
	for key, s := range series {
		s.counts = *c.counters[key]
	}
	c.forget(all, state)
	c.lastQueue = max(c.lastQueue, state.LastQueue)
	return series, omitted
}

// advance records the totals of a queue in a partition, and returns what they have gained.
func (c *queueCollector) advance(key queuePartition, totals queueCounts) (gained queueCounts) {
	previous, seen := c.previous[key]
	if !seen && key.queue <= c.lastQueue {
		previous = totals
	}
	for n := range totals {
		gained[n] = max(0, totals[n]-previous[n]) // a concurrent scrape may have seen a later state
		previous[n] += gained[n]
	}
	c.previous[key] = previous
	return gained
}

// forget drops the state of deleted queues, and of replicas that have left the broker or did not respond.
func (c *queueCollector) forget(all []partitions.Status, state *catalog.State) {
	deleted := func(q queues.ID) bool { _, deleted := state.QueueConfig(q); return deleted }
	present := make(map[id.Partition]bool, len(all))
	for i := range all {
		present[all[i].Partition] = true
	}
	maps.DeleteFunc(c.counters, func(q queues.ID, _ *queueCounts) bool { return deleted(q) })
	maps.DeleteFunc(c.previous, func(k queuePartition, _ queueCounts) bool { return deleted(k.queue) || !present[k.partition] })
}

// selectQueues chooses the pairs of a queue and a topic that get their own series: the oldest ones, so
// that a pair keeps them. keys maps each exported queue to its series.
func (c *queueCollector) selectQueues(all []partitions.Status, state *catalog.State) (
	series map[queues.ID]*queueSeries, keys map[queues.ID]queues.ID, omitted int) {
	series, keys = map[queues.ID]*queueSeries{}, map[queues.ID]queues.ID{}
	for i := range all {
		for k := range all[i].Queues {
			q := all[i].Queues[k].Queue
			if config, _ := state.QueueConfig(q); config != nil && !strings.HasPrefix(config.Name, catalog.RedrivePrefix) {
				keys[q] = q
			}
		}
	}
	for _, q := range slices.Sorted(maps.Keys(keys)) {
		config, _ := state.QueueConfig(q)
		// Two names that are not UTF-8 could get the same label, which would fail the scrape.
		if len(series) < c.series && utf8.ValidString(config.Name) {
			series[q] = &queueSeries{queue: config.Name, topic: string(state.Topics.At(config.Topic).Name)}
		} else {
			keys[q] = otherQueues
			omitted++
		}
	}
	if omitted > 0 {
		series[otherQueues] = &queueSeries{queue: otherLabel, topic: otherLabel}
	}
	return series, keys, omitted
}
