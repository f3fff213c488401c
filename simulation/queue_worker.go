package simulation

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// queueWorker is what native workers and members of share groups have in common: how they record
// deliveries, and what they do with them.
type queueWorker struct {
	workload     *queueWorkload
	queue        *simulatedQueue
	name         string // in histories; a member gets a new one when it restarts
	random       *rand.Rand
	decompressor batch.Decompressor
	renewed      bool         // whether the locks of held were renewed
	held         []heldRecord // delivered, and not acknowledged yet
}

// heldRecord is a delivery to a worker.
type heldRecord struct {
	*oracle.Delivery
	log *queueLog
}

// pendingAck is an acknowledgement that was sent.
type pendingAck struct {
	*oracle.QueueAck
	log *queueLog
}

// Every delivery of a value that is a multiple of poisonEvery fails.
const poisonEvery = 16

// receive records the deliveries of a span of offsets, whose records must be in batches. template has
// the fields that the deliveries share.
func (k *queueWorker) receive(log *queueLog, template oracle.Delivery, span queues.Span, batches [][]byte) {
	w := k.workload.world
	template.Worker, template.Completed = k.name, w.scheduler.Now()
	w.trace.Event(k.name, "acquired", "%s, offsets %d to %d, delivery %d, lock %d",
		log.Name, span.First, span.Next-1, template.Count, template.Lock)
	found := 0
	for _, b := range batches {
		header, err := batch.ParseHeader(b)
		if err == nil && (header.NextOffset() <= span.First || header.BaseOffset >= span.Next) {
			continue
		}
		records, err := k.decompressor.Decode(nil, b, 1<<20)
		if err != nil {
			w.violate(oracle.NewViolation("damage-served", "%s received an invalid batch from %s: %v", k.name, log.Name, err))
		}
		for i := range records {
			if r := &records[i]; span.First <= r.Offset && r.Offset < span.Next {
				d := template
				d.Offset = r.Offset
				d.Value, _ = w.identify(r) // the oracle compares it with the log
				log.Deliveries, k.held = append(log.Deliveries, &d), append(k.held, heldRecord{&d, log})
				k.workload.checkDue(log, r.Offset, r.Timestamp)
				found++
			}
		}
	}
	if found != span.Len() {
		w.violate(oracle.NewViolation("queue-invented", "%s acquired offsets %d to %d of %s, but received %d records",
			k.name, span.First, span.Next-1, log.Name, found))
	}
	if h := w.transactions.history(log.partition); h != nil && k.queue.requested.readCommitted && span.Next > h.next {
		w.violate(oracle.NewViolation("open-read", "%s acquired offset %d of %s, but a transaction is open at offset %d",
			k.name, span.Next-1, log.Name, h.next))
	}
	if template.Count > 1 {
		w.marks.count(MarkQueueRedelivered)
	}
}

// workTime returns how long the worker needs for its records, and whether it renews their locks then.
// Some workers outlast their locks.
func (k *queueWorker) workTime() (d time.Duration, renew bool) {
	limit := 2 * k.workload.world.options.Pace
	switch draw := k.random.IntN(100); {
	case k.workload.draining || len(k.held) == 0:
	case k.renewed && draw < 50:
		limit = k.queue.requested.LockDuration
	case draw < 3:
		limit = 2 * k.queue.requested.LockDuration
	case draw < 10:
		limit, renew = k.queue.requested.LockDuration, true
	}
	return time.Duration(k.random.Int64N(int64(limit))), renew
}

// decide returns the acknowledgement for a delivery. ok is false if the worker sends none.
func (k *queueWorker) decide(d *oracle.Delivery) (t queues.AckType, delay time.Duration, ok bool) {
	native := d.Lock != 0
	switch draw := k.random.IntN(100); {
	case d.Value%poisonEvery == 0 && k.workload.draining && k.queue.role == briefQueue:
		// A late request may have created the queue again, with a back-off that would take half an hour.
		return queues.AckRelease, time.Millisecond, true
	case d.Value%poisonEvery == 0:
		return queues.AckRelease, 0, true
	case k.workload.draining:
	case draw < 3:
		return 0, 0, false
	case draw < 9:
		return queues.AckReject, 0, true
	case draw < 17:
		return queues.AckRelease, 0, true
	case draw < 21 && native:
		return queues.AckRelease, time.Duration(engine.Between(k.random, 1, 1000)) * time.Millisecond, true
	case draw < 25 && native:
		return queues.AckReturn, 0, true
	}
	return queues.AckAccept, 0, true
}

// acknowledgements records and returns what the worker sends for its records, ordered by partition and
// offset. Unless it renews their locks, it no longer holds the records.
func (k *queueWorker) acknowledgements(renew bool) (acks []pendingAck) {
	slices.SortStableFunc(k.held, func(a, b heldRecord) int {
		return cmp.Or(a.log.partition.Compare(b.log.partition), cmp.Compare(a.Offset, b.Offset))
	})
	for _, h := range k.held {
		a := oracle.QueueAck{Worker: k.name, Offset: h.Offset, Lock: h.Lock, Type: queues.AckRenew}
		ok := true
		if !renew {
			a.Type, a.Delay, ok = k.decide(h.Delivery)
		}
		if ok {
			acks = append(acks, k.sending(h.log, a))
		}
	}
	k.renewed = renew
	if !renew {
		k.held = nil
	}
	return acks
}

// sending records an acknowledgement that is about to be sent.
func (k *queueWorker) sending(log *queueLog, a oracle.QueueAck) pendingAck {
	a.Invoked, a.Completed, a.Outcome = k.workload.world.scheduler.Now(), oracle.Never, oracle.OutcomeUnknown
	log.Acks = append(log.Acks, &a)
	return pendingAck{&a, log}
}

var ackMarks = map[queues.AckType]Mark{
	queues.AckAccept: MarkQueueAccepted, queues.AckRelease: MarkQueueReleased, queues.AckReject: MarkQueueRejected,
	queues.AckRenew: MarkQueueRenewed, queues.AckReturn: MarkQueueReturned,
}

// complete records the outcome of an acknowledgement. result describes it for the trace.
func (k *queueWorker) complete(a pendingAck, outcome oracle.Outcome, result any) {
	w := k.workload.world
	a.Outcome, a.Completed = outcome, w.scheduler.Now()
	if outcome == oracle.OutcomeAcknowledged {
		w.marks.count(ackMarks[a.Type])
	}
	w.trace.Event(k.name, "acknowledges", "%s, offset %d: %v: %v", a.log.Name, a.Offset, a.QueueAck, result)
}

// continues reports whether b directly follows a in the same partition.
func (a pendingAck) continues(b pendingAck) bool {
	return a.log == b.log && a.Offset+id.Offset(1) == b.Offset
}

// runs splits acknowledgements wherever two neighbors do not belong together.
func runs(acks []pendingAck, together func(a, b pendingAck) bool) (all [][]pendingAck) {
	for start, i := 0, 1; i <= len(acks); i++ {
		if i == len(acks) || !together(acks[i-1], acks[i]) {
			all, start = append(all, acks[start:i]), i
		}
	}
	return all
}
