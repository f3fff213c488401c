package real

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/queues"
	"troupe/simulation/oracle"
)

const (
	jobsTopic, deadTopic = "torture-jobs", "torture-jobs-dead"
	jobsPartitions       = 2
	// Both queues read the same topic, and share the dead-letter topic.
	plainQueue, orderedQueue = "torture-plain", "torture-ordered"

	// maxJobs limits the records, and with them memory and disk space.
	maxJobs = 30_000
	// jobKeys is small, so that a failing record often delays others.
	jobKeys                      = 40
	jobDeliveryLimit             = 4
	jobBackoff, jobMaxBackoff    = 50 * time.Millisecond, 150 * time.Millisecond
	nativeWorkers, kafkaWorkers  = 2, 1 // of each queue
	firstQueueClient             = 300  // numbers these clients apart from the others
	workerTimeout, workerMaxWait = 10 * time.Second, 500 * time.Millisecond
)

var queueNames = []string{plainQueue, orderedQueue}

// queueLoad is a producer of jobs and the workers of two queues, of which one has key order. Each queue
// has native workers and franz-go share consumers.
type queueLoad struct {
	gateways, listeners []string // the addresses for native and Kafka clients
	history             *queueHistory

	writing, working routines
}

// jobLockDuration is short in a short run, which must wait for abandoned locks at its end.
func jobLockDuration(length time.Duration) time.Duration {
	return min(3*time.Second, max(time.Second, length/20)).Truncate(time.Millisecond)
}

func startQueueLoad(ctx context.Context, base *workload, listeners []string, length time.Duration) *queueLoad {
	l := &queueLoad{
		gateways: base.gateways, listeners: listeners, history: newQueueHistory(base.chronicle.now, jobLockDuration(length)),
	}
	for _, r := range []*routines{&l.writing, &l.working} {
		r.ctx, r.cancel = context.WithCancel(ctx)
	}
	n := uint64(firstQueueClient)
	random := rand.New(rand.NewPCG(base.seed, n))
	l.writing.Go(func() { l.write(l.working.ctx, random, max(20*time.Millisecond, length/maxJobs)) })
	for _, queue := range queueNames {
		for i := range nativeWorkers + kafkaWorkers {
			n++
			w := &queueWorker{load: l, queue: queue, random: rand.New(rand.NewPCG(base.seed, n))}
			kind, session := "native", w.workNative
			if i >= nativeWorkers {
				kind, session = "kafka", w.workKafka
			}
			l.working.Go(func() {
				for generation := 0; l.working.ctx.Err() == nil; generation++ {
					w.name = fmt.Sprintf("%s-worker-%d.%d", kind, i, generation)
					l.history.noteError(w.name, session(l.working.ctx))
					sleep(l.working.ctx, 100*time.Millisecond)
				}
			})
		}
	}
	return l
}

// stop ends all clients and waits for them.
func (l *queueLoad) stop() {
	l.working.stop() // also interrupts the producer's last write
	l.writing.stop()
}

func (l *queueLoad) nativeClient(options ...client.Option) *client.Client {
	c, err := client.New(append(options, client.WithBroker(l.gateways...), client.WithClientName("torture"),
		client.WithRequestTimeout(workerTimeout/2))...)
	if err != nil {
		panic(err) // the options are constant
	}
	return c
}

// write produces bursts of jobs with a mean interval of pace. One job in ten has no key.
func (l *queueLoad) write(ctx context.Context, random *rand.Rand, pace time.Duration) {
	c := l.nativeClient(client.WithDeliveryTimeout(settleTimeout))
	defer c.Close()
	for value := oracle.Value(0); l.writing.ctx.Err() == nil && ctx.Err() == nil && value < maxJobs; {
		var burst []*client.Record
		for range 1 + random.IntN(10) {
			value++
			r := &client.Record{Topic: jobsTopic, Value: value.Encode(random.IntN(100))}
			if random.IntN(10) > 0 {
				r.Key = fmt.Append(nil, random.IntN(jobKeys))
			}
			burst = append(burst, r.ToPartition(random.Int32N(jobsPartitions)))
		}
		err := c.ProduceSync(ctx, burst...)
		l.history.noteError("the producer of jobs", err)
		if ctx.Err() == nil { // otherwise the records may still be in flight
			l.history.produced(burst, err)
		}
		sleep(l.writing.ctx, time.Duration(len(burst))*pace)
	}
}

// queueWorker is a worker of one queue. It outlives the instances of its client library.
type queueWorker struct {
	load        *queueLoad
	queue, name string // the name changes with each instance
	random      *rand.Rand
}

// decide chooses how a job ends. One in 50 always fails, one in 50 is rejected, and the others fail now
// and then.
func (w *queueWorker) decide(value oracle.Value) queues.AckType {
	switch {
	case value%50 == 0:
		return queues.AckRelease
	case value%50 == 1:
		return queues.AckReject
	case w.random.IntN(20) == 0:
		return queues.AckRelease
	}
	return queues.AckAccept
}

// misbehaves reports true once in n calls, until the producer stops.
func (w *queueWorker) misbehaves(n int) bool {
	return w.random.IntN(n) == 0 && w.load.writing.ctx.Err() == nil
}

// workNative is a session of a native worker. It abandons some records, renews the locks of others, and
// sometimes acknowledges only at about the time when its locks expire.
func (w *queueWorker) workNative(ctx context.Context) error {
	c := w.load.nativeClient()
	defer c.Close()
	q, err := c.Queue(ctx, w.queue, nil)
	if err != nil {
		return err
	}
	h := w.load.history
	for ctx.Err() == nil {
		invoked := h.now()
		deliveries, err := q.Acquire(ctx, 1+w.random.IntN(10), workerMaxWait)
		if err != nil {
			return err
		}
		var renewals, acks []client.Ack
		for _, d := range deliveries {
			value, _ := oracle.DecodeValue(d.Value) // The oracle reports a wrong one.
			h.deliver(w.queue, d.Partition, &oracle.Delivery{
				Worker: w.name, Offset: d.Offset, Value: value, Count: d.Count, Lock: queues.Lock(d.FencingToken()),
				LockDuration: d.LockDuration, Invoked: invoked,
			})
			ack := client.Ack{Delivery: d, Type: nativeAckTypes[w.decide(value)]}
			switch {
			case w.misbehaves(200):
				continue
			case w.misbehaves(50):
				ack.Type = client.AckReturn
			case w.misbehaves(20):
				renewals = append(renewals, client.Ack{Delivery: d, Type: client.AckRenew})
			case ack.Type == client.AckRelease && w.misbehaves(4):
				ack.Delay = 2 * jobMaxBackoff
			}
			acks = append(acks, ack)
		}
		if len(acks) > 0 && w.misbehaves(100) {
			pause := time.Duration((0.4 + 0.4*w.random.Float64()) * float64(deliveries[0].LockDuration))
			sleep(w.load.writing.ctx, pause)
			w.acknowledgeNative(ctx, q, renewals)
			sleep(w.load.writing.ctx, pause)
		} else {
			w.acknowledgeNative(ctx, q, renewals)
		}
		w.acknowledgeNative(ctx, q, acks)
	}
	return nil
}

var nativeAckTypes = map[queues.AckType]client.AckType{
	queues.AckAccept: client.AckAccept, queues.AckRelease: client.AckRelease, queues.AckReject: client.AckReject,
	queues.AckRenew: client.AckRenew, queues.AckReturn: client.AckReturn,
}

func (w *queueWorker) acknowledgeNative(ctx context.Context, q *client.Queue, acks []client.Ack) {
	ctx, cancel := context.WithTimeout(ctx, workerTimeout)
	defer cancel()
	h := w.load.history
	var recorded []*oracle.QueueAck
	for _, a := range acks {
		ack := &oracle.QueueAck{Worker: w.name, Offset: a.Delivery.Offset, Lock: queues.Lock(a.Delivery.FencingToken()), Delay: a.Delay}
		for kind, native := range nativeAckTypes {
			if native == a.Type {
				ack.Type = kind
			}
		}
		recorded = append(recorded, h.beginAck(w.queue, a.Delivery.Partition, ack))
	}
	for i, err := range q.Acknowledge(ctx, acks...) {
		switch {
		case err == nil:
			h.endAck(recorded[i], oracle.OutcomeAcknowledged)
		case errors.Is(err, client.ErrLockLost) && !errors.Is(err, client.ErrOutcomeUnknown):
			h.endAck(recorded[i], oracle.OutcomeFailed)
		default:
			h.endAck(recorded[i], oracle.OutcomeUnknown)
		}
	}
}
