package idle

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/tools/task"
)

// scaleRate is the records per second that the row scale writes.
const scaleRate = 200

type position struct {
	partition
	offset int64
}

// A ledger remembers the values of acknowledged records.
type ledger struct {
	mu      sync.Mutex
	values  map[position]string
	slowest time.Duration // the longest wait for an acknowledgement since takeSlowest
	failure error         // the first one
}

func positionOf(r *kgo.Record) position { return position{partition{r.Topic, r.Partition}, r.Offset} }

// add is the callback for a record's result.
func (l *ledger) add(r *kgo.Record, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, taken := l.values[positionOf(r)]; err == nil && taken {
		err = fmt.Errorf("offset %d was acknowledged twice", r.Offset)
	}
	if err == nil {
		l.values[positionOf(r)], l.slowest = string(r.Value), max(l.slowest, time.Since(r.Timestamp))
	} else if l.failure == nil {
		l.failure = fmt.Errorf("write to partition %d of %s: %w", r.Partition, r.Topic, err)
	}
}

func (l *ledger) takeSlowest() (d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d, l.slowest = l.slowest, 0
	return d
}

// check removes a record that was read. It fails if another value was acknowledged at its offset.
func (l *ledger) check(r *kgo.Record) error {
	if want, ok := l.values[positionOf(r)]; ok && want != string(r.Value) {
		return fmt.Errorf("offset %d of partition %d of %s holds %q instead of %q",
			r.Offset, r.Partition, r.Topic, r.Value, want)
	}
	delete(l.values, positionOf(r))
	return nil
}

// restarts takes a large cluster through a rolling restart and a kill -9 while a client writes.
func (r *run) restarts(ctx context.Context) error {
	began := time.Now()
	if err := r.create(ctx, "scale", r.plan.scale); err != nil {
		return err
	}
	r.add("create, s", time.Since(began).Seconds())
	r.add("peak RSS while creating, MB", float64(r.cluster.PeakRSS())/1e6)
	if err := r.idle(ctx); err != nil {
		return err
	}
	r.cluster.ResetPeakRSS()
	r.add("idle RSS, MB", float64(r.cluster.PeakRSS())/1e6)
	producer, err := r.client(kgo.MetadataMinAge(time.Second), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer producer.Close()
	l := &ledger{values: map[position]string{}}
	writing, stopWriting := context.WithCancel(ctx)
	var writer sync.WaitGroup
	writer.Go(func() { r.writeSteadily(writing, producer, l) })
	err = r.restartAll(ctx, l)
	stopWriting()
	if err != nil {
		return err // closing the producer ends the writer
	}
	ctx, cancel := context.WithTimeout(ctx, 2*rig.SettleTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, producer.Close)()
	writer.Wait()
	if err := producer.Flush(ctx); err != nil || l.failure != nil {
		return errors.Join(err, l.failure)
	}
	return r.verify(ctx, l)
}

// writeSteadily writes to the partitions in turn until ctx ends.
func (r *run) writeSteadily(ctx context.Context, producer *kgo.Client, l *ledger) {
	all, began := partitionsOf(r.topics), time.Now()
	for i := 0; task.Sleep(ctx, time.Duration(i)*time.Second/scaleRate-time.Since(began)) == nil; i++ {
		to := all[i%len(all)]
		producer.Produce(context.WithoutCancel(ctx), &kgo.Record{Topic: to.topic, Partition: to.index,
			Value: strconv.AppendInt(nil, int64(i), 10), Timestamp: time.Now()}, l.add)
	}
}

// restartAll restarts each broker in turn, and then kills and starts one.
func (r *run) restartAll(ctx context.Context, l *ledger) error {
	var peak int64
	var longestStop, longestReturn time.Duration
	began := time.Now()
	for i, b := range r.cluster.Brokers {
		peak = max(peak, r.cluster.PeakRSS())
		signaled := time.Now()
		b.Signal(syscall.SIGTERM)
		select {
		case <-b.Exited():
		case <-time.After(rig.SettleTimeout):
			return fmt.Errorf("broker %d has not stopped after %v", i, rig.SettleTimeout)
		case <-ctx.Done():
			return ctx.Err()
		}
		stopped := time.Now()
		if err := errors.Join(b.Err, r.cluster.StartAgain(ctx, i)); err != nil {
			return fmt.Errorf("restart broker %d: %w", i, err)
		}
		if err := r.settle(ctx, r.topics); err != nil {
			return err
		}
		longestStop, longestReturn = max(longestStop, stopped.Sub(signaled)), max(longestReturn, time.Since(stopped))
		r.logf("restarted broker %d", i)
	}
	r.add("rolling restart, s", time.Since(began).Seconds())
	r.add("longest stop, s", longestStop.Seconds())
	r.add("longest start until settled, s", longestReturn.Seconds())
	r.add("slowest write while rolling, s", l.takeSlowest().Seconds())
	peak = max(peak, r.cluster.PeakRSS())
	if err := downtime(kill, quickClient)(r, ctx); err != nil {
		return err
	}
	r.add("kill -9 until settled, s", time.Since(r.faulted).Seconds())
	r.add("slowest write after kill -9, s", l.takeSlowest().Seconds())
	r.add("peak RSS, MB", float64(max(peak, r.cluster.PeakRSS()))/1e6)
	return nil
}

// verify reads the topics until it has found every acknowledged record.
func (r *run) verify(ctx context.Context, l *ledger) error {
	consumer, err := r.client(kgo.ConsumeTopics(namesOf(r.topics)...))
	if err != nil {
		return err
	}
	defer consumer.Close()
	acked := len(l.values)
	if acked == 0 {
		return errors.New("no record was acknowledged")
	}
	for len(l.values) > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d of %d acknowledged records were not found: %w", len(l.values), acked, err)
		}
		for record := range fetches.RecordsAll() {
			if err := l.check(record); err != nil {
				return err
			}
		}
	}
	r.add("acknowledged, and all found", float64(acked))
	return nil
}
