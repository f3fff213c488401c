package real

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/oracle"
)

const (
	scheduledName       = "scheduled" // of the topic and of its queue
	scheduledPartitions = 2
	scheduledWorkers    = 2
	// scheduledPace is the time between two bursts, which come to about 15,000 records in an hour.
	scheduledPace, maxScheduledBurst = 600 * time.Millisecond, 4
	// The range of the time from a write until its record is due.
	minScheduleDelay, maxScheduleDelay = 2 * time.Second, time.Minute
	// scheduleOverhang limits how long records stay scheduled after the planned end of the faults.
	scheduleOverhang = 10 * time.Second
)

// Scheduling is the part of a report that covers the scheduled queue.
type Scheduling struct {
	Acknowledged, Delivered int           // records; Delivered includes some with an unknown outcome
	Held                    int           // delivered records that were acknowledged before they were due
	MinDelay, MaxDelay      time.Duration // from the due time of those to their first delivery
}

func (s *Scheduling) print(line func(name, format string, arguments ...any)) {
	line("scheduled", "%d records acknowledged, %d delivered; %d were held back, and arrived %v to %v after "+
		"their due times", s.Acknowledged, s.Delivered, s.Held,
		s.MinDelay.Round(time.Microsecond), s.MaxDelay.Round(time.Millisecond))
}

func (s *Scheduling) checkCoverage() error {
	if s.Held == 0 {
		return fmt.Errorf("scheduling was %w: no record was held back and then delivered", errNotCovered)
	}
	return nil
}

// scheduledQueue is a producer of records with due times, and the workers of their queue.
type scheduledQueue struct {
	ledger
	run              *run
	gateways         gatewayList
	report           Scheduling
	writing, working routines
}

func newScheduledQueue(r *run) *scheduledQueue {
	q := &scheduledQueue{ledger: ledger{topic: scheduledName}, run: r, gateways: r.gateways()}
	r.report.Scheduling = &q.report
	return q
}

func (q *scheduledQueue) name() string { return scheduledName }

func (q *scheduledQueue) create(ctx context.Context, c *client.Client) error {
	if _, err := c.CreateTopic(ctx, scheduledName, scheduledPartitions, q.run.topicSettings(nil)); err != nil {
		return err
	}
	_, err := c.CreateQueue(ctx, scheduledName, []string{scheduledName}, map[string]string{
		"share.auto.offset.reset": "earliest", "share.schedule": "timestamp", "share.record.lock.duration.ms": "5000",
		"share.delivery.count.limit": "1000", // a lost response uses an attempt
	})
	return err
}

func (q *scheduledQueue) start(ctx, faulting context.Context) {
	q.writing.ctx, q.writing.cancel = context.WithCancel(faulting)
	q.working.ctx, q.working.cancel = context.WithCancel(ctx)
	q.writing.Go(func() { q.produce(q.working.ctx) })
	for range scheduledWorkers {
		q.working.Go(func() {
			for ctx := q.working.ctx; ctx.Err() == nil; sleep(ctx, 100*time.Millisecond) {
				q.work(ctx)
			}
		})
	}
}

// produce writes bursts of records with random due times until the faults end.
func (q *scheduledQueue) produce(ctx context.Context) {
	random := rand.New(rand.NewPCG(q.run.config.Seed, firstScenarioClient+1))
	c := q.gateways.client()
	defer c.Close()
	for ; q.writing.ctx.Err() == nil; sleep(q.writing.ctx, scheduledPace) {
		limit := min(maxScheduleDelay, max(0, q.run.faultsEnd-q.run.chronicle.now())+scheduleOverhang)
		var burst []*client.Record
		for range 1 + random.IntN(maxScheduledBurst) {
			due := time.Now().Add(randomDuration(random, minScheduleDelay, limit)).Truncate(time.Millisecond)
			burst = append(burst, q.add(random.Int32N(scheduledPartitions), due))
		}
		_ = q.write(ctx, c, burst) // the ledger has the outcomes
	}
}

// work accepts all deliveries until a request fails.
func (q *scheduledQueue) work(ctx context.Context) {
	c := q.gateways.client()
	defer c.Close()
	queue, err := c.Queue(ctx, scheduledName, nil)
	for err == nil {
		var deliveries []*client.Delivery
		deliveries, err = queue.Acquire(ctx, 20, 2*time.Second)
		now := time.Now()
		var acks []client.Ack
		for _, d := range deliveries {
			if v := q.deliver(&d.Record, now); v != nil {
				q.run.chronicle.violate(v.Invariant, v.Evidence)
			}
			acks = append(acks, client.Ack{Delivery: d, Type: client.AckAccept})
		}
		queue.Acknowledge(ctx, acks...) // a record whose acknowledgement fails is delivered again
	}
}

// deliver records and checks a delivery. The brokers use the same wall clock, and a worker reads it
// after them, so the check needs no tolerance.
func (q *scheduledQueue) deliver(r *client.Record, at time.Time) *oracle.Violation {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.entryOf(r)
	switch {
	case e == nil:
		return oracle.NewViolation("damage-served", "offset %d of %s/%d was delivered, but never produced",
			r.Offset, q.topic, r.Partition)
	case at.Before(e.Due):
		return oracle.NewViolation("delivered-early", "offset %d of %s/%d was delivered %v before its due time, %v",
			r.Offset, q.topic, r.Partition, e.Due.Sub(at), e.Due)
	case e.Delivered.IsZero():
		e.Delivered = at
	}
	return nil
}

// checkDelivered returns an error if an acknowledged record has not been delivered.
func (q *scheduledQueue) checkDelivered() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range q.entries {
		if e.acknowledged() && e.Delivered.IsZero() {
			return fmt.Errorf("offset %d of partition %d, due at %v, was %w",
				e.Offset, e.Partition, e.Due, errNotDelivered)
		}
	}
	return nil
}

func (q *scheduledQueue) verify(ctx context.Context) error {
	q.writing.stop()
	for deadline := time.Now().Add(scenarioTimeout); ; sleep(ctx, 200*time.Millisecond) {
		err := q.checkDelivered()
		if err == nil {
			break
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
	q.finish()
	var stored []client.Record
	err := q.gateways.retry(ctx, errUnreadable, func(ctx context.Context, c *client.Client) (err error) {
		stored, err = readWhole(ctx, c, scheduledName)
		return err
	})
	if err != nil {
		return err
	}
	if v := q.check(stored); v != nil {
		q.run.chronicle.violate(v.Invariant, v.Evidence)
	}
	return q.report.checkCoverage()
}

func (q *scheduledQueue) finish() {
	q.working.stop() // also interrupts the producer's last write
	q.writing.stop()
	s := Scheduling{Acknowledged: q.count((*ledgerEntry).acknowledged)}
	for _, e := range q.entries {
		if e.Delivered.IsZero() {
			continue
		}
		s.Delivered++
		if e.acknowledged() && e.Acknowledged.Before(e.Due) {
			delay := e.Delivered.Sub(e.Due)
			if s.Held++; s.Held == 1 {
				s.MinDelay = delay
			}
			s.MinDelay, s.MaxDelay = min(s.MinDelay, delay), max(s.MaxDelay, delay)
		}
	}
	q.report = s
}
