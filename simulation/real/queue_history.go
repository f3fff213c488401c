package real

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/oracle"
)

// queueHistoryName is the file of the queues' histories in a run that was kept.
const queueHistoryName = "queues.json"

// queueHistory records what the producer and the workers do, for the oracle.
type queueHistory struct {
	now func() time.Duration

	mu        sync.Mutex
	queues    map[string][]*oracle.QueueHistory // by queue and partition
	jobs      []*client.Record                  // those that were acknowledged, some without an offset
	lastError string                            // of any client
}

func newQueueHistory(now func() time.Duration, lockDuration time.Duration) *queueHistory {
	h := &queueHistory{now: now, queues: map[string][]*oracle.QueueHistory{}}
	for _, queue := range queueNames {
		for partition := range jobsPartitions {
			h.queues[queue] = append(h.queues[queue], &oracle.QueueHistory{
				Name: fmt.Sprintf("queue %s in partition %d", queue, partition), Slack: 5 * time.Millisecond,
				Settings: []*oracle.QueueSettings{{
					Until: oracle.Never, LockDuration: lockDuration, DeliveryLimit: jobDeliveryLimit,
					Backoff: jobBackoff, MaxBackoff: jobMaxBackoff, KeyOrder: queue == orderedQueue, DeadLetters: true,
				}},
			})
		}
	}
	return h
}

// produced records the result of ProduceSync for jobs that are no longer in flight.
func (h *queueHistory) produced(jobs []*client.Record, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, job := range jobs {
		if err == nil || job.Offset != client.NoOffset {
			h.jobs = append(h.jobs, job)
		}
	}
}

// deliver records a delivery that has just arrived. A Kafka client does not report when it loses its
// session, so its locks may end at any time.
func (h *queueHistory) deliver(queue string, partition int32, d *oracle.Delivery) {
	h.mu.Lock()
	defer h.mu.Unlock()
	d.Completed = h.now()
	q := h.queues[queue][partition]
	q.Deliveries = append(q.Deliveries, d)
	if n := len(q.Releases); d.Lock == 0 && (n == 0 || q.Releases[n-1].Worker != d.Worker) {
		q.Releases = append(q.Releases, &oracle.QueueRelease{Worker: d.Worker, Since: d.Invoked, Until: oracle.Never})
	}
}

// beginAck records an acknowledgement that is about to be sent, and returns it.
func (h *queueHistory) beginAck(queue string, partition int32, a *oracle.QueueAck) *oracle.QueueAck {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.Invoked, a.Completed, a.Outcome = h.now(), oracle.Never, oracle.OutcomeUnknown
	q := h.queues[queue][partition]
	q.Acks = append(q.Acks, a)
	return a
}

func (h *queueHistory) endAck(a *oracle.QueueAck, outcome oracle.Outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.Completed, a.Outcome = h.now(), outcome
}

// noteError keeps a client's error, which may explain why a queue is not drained.
func (h *queueHistory) noteError(client string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil {
		h.lastError = fmt.Sprintf("%s at %v: %v", client, h.now().Round(time.Millisecond), err)
	}
}

func (h *queueHistory) describeLastError() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lastError == "" {
		return "no client has reported an error"
	}
	return "the last error came from " + h.lastError
}

// count adds the history's figures to a report.
func (h *queueHistory) count(report *Queues) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, partitions := range h.queues {
		report.Jobs = 0
		for _, q := range partitions {
			report.Jobs += len(q.Records)
			report.DeadLetters += len(q.Letters)
			for _, d := range q.Deliveries {
				if d.Lock == 0 {
					report.KafkaDeliveries++
				} else {
					report.NativeDeliveries++
				}
			}
			for _, a := range q.Acks {
				switch a.Outcome {
				case oracle.OutcomeAcknowledged:
					report.Confirmed++
				case oracle.OutcomeFailed:
					report.Refused++
				default:
					report.Unknown++
				}
			}
		}
	}
}

func (h *queueHistory) save(path string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	text, err := json.Marshal(h.queues)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
