package simulation

import (
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// nativeWorker takes records of a queue with the native protocol.
type nativeWorker struct {
	queueWorker
	client *Client
}

var nativeAckTypes = map[queues.AckType]protocol.AckType{
	queues.AckAccept: protocol.AckAccept, queues.AckRelease: protocol.AckRelease, queues.AckReject: protocol.AckReject,
	queues.AckRenew: protocol.AckRenew, queues.AckReturn: protocol.AckReturn,
}

func (x *queueWorkload) newNativeWorker(q *simulatedQueue, name string) *nativeWorker {
	return &nativeWorker{
		queueWorker: queueWorker{workload: x, queue: q, name: name, random: x.world.streams.Named(name)},
		client:      x.world.newClient(name),
	}
}

// work processes the records that the worker holds, and then takes more.
func (k *nativeWorker) work() {
	x, w := k.workload, k.workload.world
	duration, renew := k.workTime()
	w.scheduler.At(k.client.instance, duration, func() {
		switch {
		case x.stopped:
		case renew:
			k.acknowledge(k.acknowledgements(true))
		case len(k.held) > 0 && (k.queue.paused || engine.Chance(k.random, 40)):
			k.acknowledge(k.acknowledgements(false))
		case k.queue.paused || !x.draining && !(w.load && w.plan.Turn(k.name)):
			x.after(200*time.Millisecond, k.work)
		default:
			k.acquire(k.acknowledgements(false))
		}
	})
}

// encodeAcks returns one protocol.Ack for each run of equal acknowledgements, and the runs.
func encodeAcks(acks []pendingAck) (encoded []protocol.Ack, groups [][]pendingAck) {
	groups = runs(acks, func(a, b pendingAck) bool {
		return a.continues(b) && a.Lock == b.Lock && a.Type == b.Type && a.Delay == b.Delay
	})
	for _, g := range groups {
		a := g[0]
		encoded = append(encoded, protocol.Ack{
			Topic: a.log.topic.Name, Partition: a.log.partition.Number, QueueID: uint64(a.log.id), Lock: uint64(a.Lock),
			Offset: a.Offset, Count: int32(len(g)), Type: nativeAckTypes[a.Type], DelayMillis: a.Delay.Milliseconds(),
		})
	}
	return encoded, groups
}

// acknowledge sends acknowledgements on their own, and at times repeats those with an unknown outcome.
func (k *nativeWorker) acknowledge(acks []pendingAck) {
	if len(acks) == 0 {
		k.work()
		return
	}
	encoded, groups := encodeAcks(acks)
	req := &protocol.AcknowledgeRequest{Queue: k.queue.name, Acks: encoded}
	k.client.Call(req, k.workload.timeout(), func(m protocol.Message, err error) {
		var again []pendingAck
		if err == nil {
			k.acknowledged(groups, m.(*protocol.AcknowledgeResponse).Acks)
		} else {
			k.failed(acks, err)
		}
		for _, a := range acks {
			if a.Outcome == oracle.OutcomeUnknown && engine.Chance(k.random, 60) {
				again = append(again, k.sending(a.log, *a.QueueAck))
			}
		}
		k.acknowledge(again)
	})
}

// failed records the error of a whole request.
func (k *nativeWorker) failed(acks []pendingAck, err error) {
	k.workload.world.checkError(k.workload.jobs, err)
	outcome := oracle.OutcomeUnknown
	if outcomeOf(err) == protocol.NotDone {
		outcome = oracle.OutcomeFailed
	}
	for _, a := range acks {
		k.complete(a, outcome, err)
	}
}

func (k *nativeWorker) acknowledged(groups [][]pendingAck, results []protocol.AckResult) {
	w := k.workload.world
	for i, g := range groups {
		outcome, err := oracle.OutcomeAcknowledged, results[i].Err
		if err != nil {
			outcome = oracle.OutcomeUnknown
			if err.Outcome() == protocol.NotDone {
				outcome = oracle.OutcomeFailed
			}
			w.checkPartitionError(g[0].log.partition, g[0].log.topic, err)
		}
		lost := err != nil && errors.Is(err, protocol.CodeLockLost)
		if lost {
			w.marks.count(MarkQueueLockLost)
		}
		for _, a := range g {
			// Any one record of a run may have caused its error.
			a.LockLost, a.LockDuration = lost && len(g) == 1, time.Duration(results[i].LockMillis)*time.Millisecond
			k.complete(a, outcome, err)
		}
	}
}

// acquire sends acknowledgements, and takes more records.
func (k *nativeWorker) acquire(acks []pendingAck) {
	x, invoked := k.workload, k.workload.world.scheduler.Now()
	encoded, groups := encodeAcks(acks)
	req := &protocol.AcquireRequest{
		Queue: k.queue.name, Topics: k.queue.topicNames(), Acks: encoded, MaxRecords: int32(engine.Between(k.random, 1, 12)),
		MaxBytes: 1 << engine.Between(k.random, 7, 14), WaitMillis: k.random.Int32N(400),
	}
	k.client.Call(req, x.timeout()+time.Duration(req.WaitMillis)*time.Millisecond, func(m protocol.Message, err error) {
		if err != nil {
			k.failed(acks, err)
			x.after(200*time.Millisecond, k.work)
			return
		}
		resp := m.(*protocol.AcquireResponse)
		k.acknowledged(groups, resp.Acks)
		for i := range resp.Deliveries {
			k.delivered(&resp.Deliveries[i], invoked)
		}
		if len(k.held) > int(req.MaxRecords) {
			x.world.violate(oracle.NewViolation("malformed-answer", "%s asked for %d records and received %d",
				k.name, req.MaxRecords, len(k.held)))
		}
		if len(k.held) == 0 && engine.Chance(k.random, 20) {
			k.client.moveOn() // a broker that is cut off has no records
		}
		k.work()
	})
}

func (k *nativeWorker) delivered(d *protocol.Delivery, invoked time.Duration) {
	x, p := k.workload, id.Partition{Topic: d.TopicID, Number: d.Partition}
	if d.Err != nil {
		x.world.checkPartitionError(p, x.jobs, d.Err)
		k.client.moveOn()
	}
	for _, a := range d.Acquired {
		log := x.log(k.queue, queues.ID(d.QueueID), p)
		k.receive(log, oracle.Delivery{
			Count: int(a.Deliveries), Lock: queues.Lock(d.Lock), Term: log.terms[queues.Lock(d.Lock)], Invoked: invoked,
			LockDuration: time.Duration(d.LockMillis) * time.Millisecond,
		}, queues.Span{First: a.Offset, Next: a.Offset + id.Offset(a.Count)}, d.Batches)
	}
}
