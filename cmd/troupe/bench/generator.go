package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

// generator sends one client's share of a run. One goroutine calls send, and the client's
// goroutines call onAck.
//
// A record's Timestamp is the time at which it was due. That is all the callback needs, so no
// closure is allocated. Acknowledged records return through free, a chunk at a time.
type generator struct {
	client  *client.Client
	topic   string
	payload *Payload
	began   time.Time
	// If epoch is not zero, the first stampBytes of every value hold the nanoseconds from epoch to
	// the due time.
	epoch      time.Time
	scratch    []byte           // the value being stamped
	partitions []partitionStats // indexed by partition
	late       *hdrhistogram.Histogram
	free       chan []*client.Record
	held       []*client.Record            // taken from free and ready to send
	callback   func(*client.Record, error) // onAck, bound once instead of per record
	// strict reads the clock for every acknowledgement. Without a rate, latency is mostly time in
	// the client's full buffer and need not be precise, so several acknowledgements share one clock
	// read.
	strict bool
	// Closing over ends the run early, once all due records are sent. It may be nil.
	over <-chan struct{}
}

// partitionStats holds one partition's results. Only that partition's callbacks access it, one at a
// time, until Flush returns.
type partitionStats struct {
	latency *hdrhistogram.Histogram
	failed  int64
	first   error     // the first failure
	last    time.Time // of the latest acknowledgement
	freed   []*client.Record
	acks    int      // counted to space out clock reads
	_       [64]byte // prevents false sharing
}

const (
	// chunk is how many records move between callbacks and the sender at once.
	chunk = 256
	// burst is how many records are sent per clock read when there is no rate.
	burst = 64
	// acksPerClockRead is the same for acknowledgements.
	acksPerClockRead = 16
	// napFrom is the minimum interval between records at which the generator uses nap. At higher
	// rates the process is busy enough for Go's cheaper timers to be accurate.
	napFrom = 200 * time.Microsecond
	// stampBytes is the size of the due time in a value.
	stampBytes = 8
)

func newGenerator(c *client.Client, topic string, l *Load, epoch time.Time) *generator {
	g := &generator{client: c, topic: topic, payload: NewPayload(l.RecordBytes, l.Random, l.Keys), epoch: epoch,
		partitions: make([]partitionStats, l.Partitions), late: newHistogram(), free: make(chan []*client.Record, 1<<16)}
	for i := range g.partitions {
		g.partitions[i].latency = newPartitionHistogram(len(g.partitions))
	}
	g.callback, g.strict = g.onAck, l.Rate > 0
	if !epoch.IsZero() {
		g.scratch = make([]byte, max(l.RecordBytes, stampBytes))
	}
	return g
}

// run sends a schedule's records at their due times and waits for all results. It returns how many
// records the client accepted, and the error if it rejected one.
func (g *generator) run(ctx context.Context, s Schedule, began time.Time) (sent int64, err error) {
	g.began = began
	wait := time.Sleep
	if s.At(1) >= napFrom {
		defer punctual()()
		wait = nap
	}
	for err == nil {
		elapsed := time.Since(began)
		if s.Ended(sent, elapsed) {
			break
		}
		if err = ctx.Err(); err != nil {
			break // Produce checks ctx only when its buffer is full
		}
		due := s.Due(elapsed)
		if due <= sent && g.isOver() {
			break
		}
		if due <= sent {
			err = sleep(ctx, s.At(sent)-elapsed, wait)
			continue
		}
		if s.Rate <= 0 {
			due = min(due, sent+burst)
		} else {
			record(g.late, elapsed-s.At(sent))
		}
		for ; sent < due && err == nil; sent++ {
			at := elapsed
			if s.Rate > 0 {
				at = s.At(sent)
			}
			err = g.send(ctx, at)
		}
		if err != nil {
			sent-- // the last record was rejected
		}
	}
	return sent, errors.Join(err, g.client.Flush(ctx))
}

// isOver reports whether the run was ended early.
func (g *generator) isOver() bool {
	select {
	case <-g.over:
		return true
	default:
		return false
	}
}

// send produces the record that is due at the given time.
func (g *generator) send(ctx context.Context, at time.Duration) error {
	return g.client.Produce(ctx, g.fill(at), g.callback)
}

// fill builds the record that is due at the given time.
func (g *generator) fill(at time.Duration) *client.Record {
	r := g.take()
	r.Topic, r.Timestamp = g.topic, g.began.Add(at)
	r.Key, r.Value = g.payload.Next()
	if g.scratch != nil {
		copy(g.scratch, r.Value)
		r.Value = g.scratch
		binary.LittleEndian.PutUint64(r.Value, uint64(r.Timestamp.Sub(g.epoch)))
	}
	return r
}

// take returns an unused record.
func (g *generator) take() *client.Record {
	if len(g.held) == 0 {
		select {
		case g.held = <-g.free:
		default:
			records := make([]client.Record, chunk)
			g.held = make([]*client.Record, chunk)
			for i := range records {
				g.held[i] = &records[i]
			}
		}
	}
	r := g.held[len(g.held)-1]
	g.held = g.held[:len(g.held)-1]
	return r
}

// onAck is the callback of every record.
func (g *generator) onAck(r *client.Record, err error) {
	l := &g.partitions[r.Partition]
	if g.strict || l.acks%acksPerClockRead == 0 {
		l.last = time.Now()
	}
	l.acks++
	if err == nil {
		record(l.latency, l.last.Sub(r.Timestamp))
	} else {
		l.failed++
		if l.first == nil {
			l.first = err
		}
	}
	l.freed = append(l.freed, r)
	if len(l.freed) == chunk {
		select {
		case g.free <- l.freed:
		default: // the free list is full; leave these to the garbage collector
		}
		l.freed = make([]*client.Record, 0, chunk)
	}
}

// reset discards the measurements so far.
func (g *generator) reset() {
	g.late.Reset()
	for i := range g.partitions {
		l := &g.partitions[i]
		l.latency.Reset()
		l.failed, l.first, l.last, l.acks = 0, nil, time.Time{}, 0
	}
}

// outcome is the combined result of several generators.
type outcome struct {
	latency, late *hdrhistogram.Histogram
	sent, failed  int64
	first         error // the first failure
	took          time.Duration
	machine       Machine
}

// runAll runs the generators concurrently, each with its share of the schedule, and combines the
// results.
func runAll(ctx context.Context, generators []*generator, part func(i int) Schedule) (outcome, error) {
	var (
		wait   sync.WaitGroup
		sent   = make([]int64, len(generators))
		failed = make([]error, len(generators))
		began  = time.Now()
	)
	for i, g := range generators {
		wait.Go(func() { sent[i], failed[i] = g.run(ctx, part(i), began) })
	}
	wait.Wait()
	if err := errors.Join(failed...); err != nil {
		return outcome{}, err // callbacks of records in flight still own the statistics
	}
	o := tally(generators, began)
	for _, n := range sent {
		o.sent += n
	}
	return o, nil
}

// tally combines the generators' statistics. No record may be in flight.
func tally(generators []*generator, began time.Time) outcome {
	o := outcome{latency: newHistogram(), late: newHistogram()}
	last := began
	for _, g := range generators {
		o.late.Merge(g.late)
		for k := range g.partitions {
			l := &g.partitions[k]
			o.latency.Merge(l.latency)
			o.failed += l.failed
			if o.first == nil {
				o.first = l.first
			}
			if l.last.After(last) {
				last = l.last
			}
		}
	}
	o.took = last.Sub(began)
	return o
}

// sleep waits for d or until ctx ends. It uses short for waits too brief to delay an interrupt
// noticeably.
func sleep(ctx context.Context, d time.Duration, short func(time.Duration)) error {
	if d < 20*time.Millisecond {
		short(d)
		return ctx.Err()
	}
	return task.Sleep(ctx, d)
}
