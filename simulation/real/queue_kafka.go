package real

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/oracle"
)

// shareOverhead is how long franz-go waits for a response, beyond the wait that it has asked for.
const shareOverhead = 2 * time.Second

var kafkaAckTypes = map[queues.AckType]kgo.AckStatus{
	queues.AckAccept: kgo.AckAccept, queues.AckRelease: kgo.AckRelease, queues.AckReject: kgo.AckReject,
}

// workKafka is a session of a franz-go share consumer. It sometimes leaves without acknowledging.
func (w *queueWorker) workKafka(ctx context.Context) error {
	h := w.load.history
	results := &shareAcks{confirmed: map[int32]bool{}}
	options := []kgo.Opt{
		kgo.WithContext(ctx), kgo.SeedBrokers(w.load.listeners...), kgo.ClientID("torture"),
		kgo.MetadataMinAge(250 * time.Millisecond), kgo.DialTimeout(2 * time.Second), kgo.RequestTimeoutOverhead(shareOverhead),
		kgo.FetchMaxWait(workerMaxWait), kgo.ConsumeTopics(jobsTopic), kgo.ShareGroup(w.queue),
		kgo.ShareMaxRecords(1 + w.random.Int32N(10)), kgo.ShareAckCallback(results.add),
	}
	if w.random.IntN(2) == 0 {
		options = append(options, kgo.ShareMaxRecordsStrict())
	}
	kafka, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer kafka.Close()
	for polled := h.now(); ctx.Err() == nil; {
		// The client fetches in the background. A response that the previous poll has not returned was
		// still outstanding then, so its request cannot be older than the client's timeout.
		invoked := max(0, polled-2*(workerMaxWait+shareOverhead))
		polled = h.now()
		fetches := kafka.PollFetches(ctx)
		records, leaves := fetches.Records(), w.misbehaves(100)
		if len(records) == 0 {
			h.noteError(w.name, fetches.Err())
			continue
		}
		results.take()
		var acks []*oracle.QueueAck
		for _, r := range records {
			value, _ := oracle.DecodeValue(r.Value) // The oracle reports a wrong one.
			h.deliver(w.queue, r.Partition, &oracle.Delivery{
				Worker: w.name, Offset: id.Offset(r.Offset), Value: value, Count: int(r.DeliveryCount()), Invoked: invoked,
			})
			if !leaves {
				ack := &oracle.QueueAck{Worker: w.name, Offset: id.Offset(r.Offset), Type: w.decide(value)}
				acks = append(acks, h.beginAck(w.queue, r.Partition, ack))
				r.Ack(kafkaAckTypes[ack.Type])
			}
		}
		if leaves {
			return nil // Close releases the records.
		}
		flushing, cancel := context.WithTimeout(ctx, workerTimeout)
		err := kafka.FlushAcks(flushing)
		cancel()
		if err != nil {
			return err
		}
		confirmed := results.take()
		for i, r := range records {
			outcome := oracle.OutcomeUnknown // franz-go may have retried it
			if confirmed[r.Partition] {
				outcome = oracle.OutcomeAcknowledged
			}
			h.endAck(acks[i], outcome)
		}
	}
	return nil
}

// shareAcks collects the results of a franz-go client's acknowledgements.
type shareAcks struct {
	mu        sync.Mutex
	confirmed map[int32]bool // by partition: all results since take were successes
}

func (s *shareAcks) add(_ *kgo.Client, results kgo.ShareAckResults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range results {
		ok, seen := s.confirmed[r.Partition]
		s.confirmed[r.Partition] = r.Err == nil && (ok || !seen)
	}
}

// take returns and resets s.confirmed.
func (s *shareAcks) take() map[int32]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	confirmed := s.confirmed
	s.confirmed = map[int32]bool{}
	return confirmed
}
