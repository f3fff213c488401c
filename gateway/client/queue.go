package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
)

// A Queue takes records from a work queue, which Kafka calls a share group. Any number of workers
// share the records of the queue's topics, even within one partition, and acknowledge each record
// separately. Delivery is at least once.
//
// Most programs only call [Queue.Work]. A Queue is safe for concurrent use. It has no session with
// the cluster, so it needs no closing.
type Queue struct {
	client *Client
	name   string
	topics []string
	// discovery is one of the queue's topics, or nil. Refreshing its metadata discovers the
	// brokers' addresses.
	discovery *topic

	mu sync.Mutex // also guards Delivery.lease
	// lanes holds the acknowledgements that wait to be sent. A partition has an entry exactly while a
	// goroutine sends its acknowledgements.
	lanes map[topicPartition][]*pendingAck
}

// A Delivery is a record that a queue has locked for this client. No other worker gets the record
// until it is acknowledged or its lock expires.
type Delivery struct {
	Record
	// Count is how often the queue has delivered the record, including this time.
	Count int
	// LockDuration is how long the lock lasts from the delivery, unless it is renewed.
	LockDuration time.Duration

	lock    deliveryLock
	lease   lease
	suspect bool // see protocol.Delivery
}

// A deliveryLock names a lock in an acknowledgement.
type deliveryLock struct {
	topicPartition
	queueID, number uint64
	offset          Offset
}

// A lease bounds when a lock expires. The leader starts its timer at some moment between the request
// and the response.
type lease struct {
	duration         time.Duration
	earliest, latest time.Time
}

func newLease(sent time.Time, millis int64) lease {
	duration := time.Duration(millis) * time.Millisecond
	return lease{duration: duration, earliest: sent.Add(duration), latest: time.Now().Add(duration)}
}

func (q *Queue) leaseOf(d *Delivery) lease {
	q.mu.Lock()
	defer q.mu.Unlock()
	return d.lease
}

// Queue returns a handle for taking records of the given topics from a queue. It creates the queue
// and adds the topics to it if necessary. A new queue starts at the oldest record and delivers only
// committed records, unless its settings share.auto.offset.reset and share.isolation.level say
// otherwise. Without topics, the queue must exist, and the handle takes records of all its topics.
// If the queue is deleted later, the handle does not create it again.
//
// Error codes: UNKNOWN_QUEUE, UNKNOWN_TOPIC_OR_PARTITION, QUEUE_LIMIT, OTHER_GROUP_KIND if a consumer
// group has the name, and INVALID_SETTING if the call would add a topic that has a scheduled queue to an
// unscheduled one. Use [Client.CreateQueue] or [Client.AlterQueue] for that.
func (c *Client) Queue(ctx context.Context, name string, topics []string) (*Queue, error) {
	q := &Queue{client: c, name: name, topics: slices.Clone(topics), lanes: map[topicPartition][]*pendingAck{}}
	if err := q.open(ctx); err != nil {
		return nil, err
	}
	return q, nil
}

// open creates and starts the queue, and discovers the other brokers for failover.
func (q *Queue) open(ctx context.Context) error {
	c := q.client
	req := &protocol.AcquireRequest{Queue: q.name, Topics: q.topics}
	if err := c.cluster.callWithRetry(ctx, "open queue "+q.name, req, new(protocol.AcquireResponse), mayRecover); err != nil {
		return err
	}
	topics := q.topics
	if len(topics) == 0 {
		listed, err := c.ListQueues(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(listed, func(info QueueInfo) bool { return info.Queue == q.name }); i >= 0 {
			topics = listed[i].Topics
		}
	}
	if len(topics) == 0 {
		return nil
	}
	var err error
	q.discovery, err = c.topics.get(ctx, topics[0])
	return err
}

// Acquire locks and returns up to maxRecords records, of which the protocol allows 10,000. It returns
// as soon as there is one record, or with none after maxWait. The caller must pass each delivery to
// [Queue.Acknowledge] before its lock expires.
//
// Acquire retries for up to the request timeout. If ctx ends or a response is lost, records may have
// been locked; they are delivered again when their locks expire.
func (q *Queue) Acquire(ctx context.Context, maxRecords int, maxWait time.Duration) ([]*Delivery, error) {
	if maxRecords < 1 {
		return nil, fmt.Errorf("maxRecords must be greater than 0, got %d: %w", maxRecords, ErrOption)
	}
	c := q.client
	until := time.Now().Add(maxWait)
	for failures, failing := 0, time.Now(); ; {
		deliveries, err := q.acquireOnce(ctx, maxRecords, min(max(time.Until(until), 0), q.maxWait()))
		switch {
		case len(deliveries) > 0 || err == nil && !time.Now().Before(until):
			return deliveries, nil
		case err == nil:
			failures, failing = 0, time.Now()
		case !mayRecover(err) || time.Since(failing) > c.settings.requestTimeout ||
			wait(ctx, c.closing, backoff(failures, err)) != nil:
			return nil, err
		default:
			failures++
		}
	}
}

// maxWait returns how long one Acquire request may wait at the broker.
func (q *Queue) maxWait() time.Duration { return max(q.client.settings.fetchWait, emptyPause) }

// A partitionError is an error of one partition in an Acquire response. It never stops a worker, which
// the other partitions still need. If the queue or a topic is gone, the next request fails as a whole.
type partitionError struct{ error }

// Unwrap returns the partition's error.
func (e partitionError) Unwrap() error { return e.error }

// mayRecover reports whether an Acquire or Acknowledge request may succeed after it failed with err.
func mayRecover(err error) bool {
	if permanent(err) || errors.Is(err, ErrClosed) {
		return false
	}
	if _, ok := errors.AsType[partitionError](err); ok {
		return true
	}
	if brokerErr, ok := errors.AsType[*protocol.Error](err); ok {
		return brokerErr.Retriable || brokerErr.Outcome() == protocol.Unknown
	}
	return errors.Is(err, errNotSent) || errors.Is(err, errLost)
}

// acquireOnce sends one Acquire request. It returns the errors of partitions only if there are no
// records: an error that lasts comes back with a later request.
func (q *Queue) acquireOnce(ctx context.Context, maxRecords int, maxWait time.Duration) ([]*Delivery, error) {
	request := &protocol.AcquireRequest{
		Queue: q.name, Topics: q.topics, Existing: true, MaxRecords: int32(min(maxRecords, protocol.MaxAcquireRecords)),
		WaitMillis: ceilMillis(maxWait),
	}
	if q.discovery != nil {
		q.client.topics.noteLeader(q.discovery, 0, 0, nil) // refreshes old metadata
	}
	response, sent := new(protocol.AcquireResponse), time.Now()
	action := "acquire records of queue " + q.name
	if err := q.client.cluster.request(ctx, forAcquire, "", request, response); err != nil {
		return nil, wrapError(action, err)
	}
	var deliveries []*Delivery
	failure := wrapError(action, asError(response.Err))
	for i := range response.Deliveries {
		p := &response.Deliveries[i]
		var err error
		if deliveries, err = appendDeliveries(deliveries, p, newLease(sent, p.LockMillis)); err == nil {
			continue
		}
		failure = partitionError{wrapError(fmt.Sprintf("%s from %s/%d", action, p.Topic, p.Partition), err)}
	}
	if len(deliveries) > 0 {
		return deliveries, nil
	}
	if tryOtherBroker(failure) {
		q.client.cluster.rotate() // this broker may be cut off from the leaders
	}
	return nil, failure
}

func ceilMillis(d time.Duration) int32 { return int32((d + time.Millisecond - 1).Milliseconds()) }

// appendDeliveries appends the acquired records of one partition. Its batches may hold others too.
func appendDeliveries(dst []*Delivery, p *protocol.Delivery, l lease) ([]*Delivery, error) {
	if p.Err != nil {
		return dst, p.Err
	}
	d := queueDecoders.Get().(*decoder)
	defer queueDecoders.Put(d)
	acquired := p.Acquired
	for _, b := range p.Batches {
		records, err := d.Decode(d.scratch[:0], b, maxDecompressed)
		if err != nil {
			return dst, fmt.Errorf("cannot decode a batch: %w", err)
		}
		for i := range records {
			r := &records[i]
			for len(acquired) > 0 && r.Offset >= acquired[0].Offset+Offset(acquired[0].Count) {
				acquired = acquired[1:]
			}
			if len(acquired) == 0 || r.Offset < acquired[0].Offset {
				continue
			}
			dst = append(dst, &Delivery{
				Record: Record{
					Topic: p.Topic, Partition: p.Partition, Offset: r.Offset,
					Timestamp: time.UnixMilli(int64(r.Timestamp)), Key: r.Key, Value: r.Value, Headers: r.Headers,
				},
				Count: int(acquired[0].Deliveries), LockDuration: l.duration, lease: l, suspect: p.Suspect,
				lock: deliveryLock{topicPartition{p.Topic, p.Partition}, p.QueueID, p.Lock, r.Offset},
			})
		}
		clear(records) // or the pool would keep the frame's memory alive
		d.scratch = records
	}
	return dst, nil
}

var queueDecoders = sync.Pool{New: func() any { return new(decoder) }}
