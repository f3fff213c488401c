package real

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/queues"
	"troupe/simulation/oracle"
)

// Queues is the part of a report that covers the queues. All but Jobs are sums over both queues.
type Queues struct {
	Jobs                              int // records in the topic
	NativeDeliveries, KafkaDeliveries int
	Confirmed, Refused, Unknown       int // acknowledgements
	DeadLetters                       int
}

func (q *Queues) print(line func(name, format string, arguments ...any)) {
	line("queues", "%d records in each of %d queues; %d deliveries to native workers and %d to Kafka clients; "+
		"acknowledgements: %d confirmed, %d refused, %d with unknown outcome; %d dead letters",
		q.Jobs, len(queueNames), q.NativeDeliveries, q.KafkaDeliveries, q.Confirmed, q.Refused, q.Unknown, q.DeadLetters)
}

var errNotDrained = errors.New("not draining a queue")

// createQueues creates the workload's topics and queues. The feature level must allow them.
func (r *run) createQueues(ctx context.Context, c *client.Client) error {
	replicas := r.topicSettings(nil)
	for topic, partitions := range map[string]int32{jobsTopic: jobsPartitions, deadTopic: 1} {
		if _, err := c.CreateTopic(ctx, topic, partitions, replicas); err != nil {
			return err
		}
	}
	r.report.Queues = new(Queues)
	ms := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	for queue, order := range map[string]string{plainQueue: "none", orderedQueue: "key"} {
		_, err := c.CreateQueue(ctx, queue, []string{jobsTopic}, map[string]string{
			"share.auto.offset.reset": "earliest", "share.order": order, "errors.deadletterqueue.topic.name": deadTopic,
			"share.record.lock.duration.ms": ms(jobLockDuration(r.config.Length)),
			"share.delivery.count.limit":    strconv.Itoa(jobDeliveryLimit),
			"share.retry.backoff.ms":        ms(jobBackoff), "share.retry.backoff.max.ms": ms(jobMaxBackoff),
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkQueues ends the queue workload after the last fault. The workers must drain both queues, and the
// oracle must accept what they saw.
func (r *run) checkQueues(ctx context.Context) error {
	l := r.queues
	if l == nil {
		return nil
	}
	l.writing.stop()
	ends := map[string][]protocol.QueuePartition{}
	err := r.until(ctx, txnSettleTimeout, errNotDrained, func(ctx context.Context, c *client.Client) string {
		for _, queue := range queueNames {
			described, err := c.DescribeQueue(ctx, queue)
			if err != nil {
				return err.Error()
			}
			for _, p := range described.Partitions {
				if p.Err != nil || !p.Started || p.Waiting+p.Locked+p.Delayed+p.Dead > 0 {
					return fmt.Sprintf("%s has %+v; %s", queue, p, l.history.describeLastError())
				}
			}
			ends[queue] = described.Partitions
		}
		return ""
	})
	if err != nil {
		return err
	}
	l.working.stop()
	var jobs, letters []client.Record
	err = r.until(ctx, settleTimeout, errUnreadable, func(ctx context.Context, c *client.Client) string {
		var jobsErr, lettersErr error
		jobs, jobsErr = readWhole(ctx, c, jobsTopic)
		letters, lettersErr = readWhole(ctx, c, deadTopic)
		if err := errors.Join(jobsErr, lettersErr); err != nil {
			return err.Error()
		}
		return ""
	})
	if err != nil {
		return err
	}
	if v := l.history.check(jobs, letters, ends); v != nil {
		r.chronicle.violate(v.Invariant, v.Evidence)
	}
	return nil
}

// readWhole returns all records of a topic.
func readWhole(ctx context.Context, c *client.Client, topic string) (records []client.Record, err error) {
	err = readToEnd(ctx, c, topic, func(fetches client.Fetches) {
		for _, f := range fetches.Partitions {
			records = append(records, f.Records...)
		}
	})
	return records, err
}

// check completes the history with the topics' records and the queues' last states, and checks it.
func (h *queueHistory) check(jobs, letters []client.Record, ends map[string][]protocol.QueuePartition) *oracle.Violation {
	h.mu.Lock()
	defer h.mu.Unlock()
	if v := h.checkAcknowledged(jobs); v != nil {
		return v
	}
	var values [jobsPartitions]map[client.Offset]string
	for i := range values {
		values[i] = map[client.Offset]string{}
	}
	for _, job := range jobs {
		values[job.Partition][job.Offset] = string(job.Value)
		value, _ := oracle.DecodeValue(job.Value)
		for _, partitions := range h.queues {
			q := partitions[job.Partition]
			q.Records = append(q.Records, oracle.QueueRecord{Offset: job.Offset, Value: value, Key: string(job.Key), Keyless: job.Key == nil})
		}
	}
	for _, letter := range letters {
		d, _, ok := queues.ParseDeadLetter(letter.Headers)
		if !ok || d.Topic != jobsTopic || int(d.Partition) >= len(h.queues[d.Queue]) || values[d.Partition][d.Offset] != string(letter.Value) {
			return oracle.NewViolation("queue-dead-letter",
				"the dead letter at offset %d matches no produced record: %+v", letter.Offset, d)
		}
		q := h.queues[d.Queue][d.Partition]
		q.Letters = append(q.Letters, oracle.DeadLetter{Offset: d.Offset, Count: int(d.Count)})
	}
	for _, queue := range queueNames {
		for i, q := range h.queues[queue] {
			p := ends[queue][i]
			q.End = &oracle.QueueEnd{Totals: &queues.Totals{
				Delivered: p.Delivered, Accepted: p.Accepted, Released: p.Released, Expired: p.Expired, Rejected: p.Rejected,
				Exhausted: p.Exhausted, DeadLettered: p.DeadLettered, Trimmed: p.Trimmed, Redriven: p.Redriven,
			}}
			if v := q.Check(); v != nil {
				return v
			}
		}
	}
	return nil
}

// checkAcknowledged requires that each acknowledged job is among the stored ones. h.mu must be held.
func (h *queueHistory) checkAcknowledged(stored []client.Record) *oracle.Violation {
	offsets := map[string]client.Offset{}
	for _, job := range stored {
		offsets[string(job.Value)] = job.Offset
	}
	for _, job := range h.jobs {
		value, _ := oracle.DecodeValue(job.Value)
		switch offset, ok := offsets[string(job.Value)]; {
		case !ok:
			return oracle.NewViolation("lost-write", "job %d was acknowledged, but is not in %s", value, jobsTopic)
		case job.Offset != client.NoOffset && job.Offset != offset:
			return oracle.NewViolation("lost-write", "job %d was acknowledged at offset %d of %s/%d, but is at offset %d",
				value, job.Offset, jobsTopic, job.Partition, offset)
		}
	}
	return nil
}

// countQueues stops the queues' clients and completes the report.
func (r *run) countQueues() {
	if r.queues != nil {
		r.queues.stop()
		r.queues.history.count(r.report.Queues)
	}
}
