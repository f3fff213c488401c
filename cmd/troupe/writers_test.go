package main

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/position"
	"troupe/gateway/client"
)

const (
	crashProducers  = 4
	crashKeys       = 25 // of each producer
	crashPartitions = 3
	headerProducer  = "producer"
)

// writers are producers that write as fast as they can until told to finish.
type writers struct {
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	checks   []*deliveryCheck // by producer
	answered int
	last     time.Time     // when the last answer came
	gap      time.Duration // the longest time without one since slowest began
	changed  *sync.Cond    // broadcast when answered grows or a producer ends
	ended    int
}

func startWriters(t *testing.T, gateway string) *writers {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	w := &writers{stop: stop}
	var clients []*client.Client
	w.changed = sync.NewCond(&w.mu)
	for number := range crashProducers {
		check := newDeliveryCheck()
		w.checks = append(w.checks, check)
		c, err := client.New(client.WithBroker(gateway), client.WithLinger(time.Millisecond))
		if err != nil {
			t.Fatal(err)
		}
		clients = append(clients, c)
		w.running.Go(func() {
			if err := w.write(ctx, c, number, check); err != nil {
				t.Errorf("producer %d: %v", number, err)
			}
			w.mu.Lock()
			w.ended++
			w.changed.Broadcast()
			w.mu.Unlock()
		})
	}
	t.Cleanup(func() { // after a failure, do not wait for responses that cannot come
		for _, c := range clients {
			c.Close()
		}
		w.finish()
	})
	return w
}

// write sends records until the context ends, at most as many at a time as keeps the log small, and waits for all answers.
func (w *writers) write(ctx context.Context, c *client.Client, producer int, check *deliveryCheck) error {
	flying := make(chan struct{}, 500)
	for ctx.Err() == nil {
		flying <- struct{}{}
		w.mu.Lock()
		number := check.send()
		w.mu.Unlock()
		err := c.Produce(context.WithoutCancel(ctx), crashRecord(producer, number), func(_ *client.Record, err error) {
			w.mu.Lock()
			check.result(number, err)
			w.answered++
			now := time.Now()
			w.gap, w.last = max(w.gap, now.Sub(w.last)), now
			w.changed.Broadcast()
			w.mu.Unlock()
			<-flying
		})
		if err != nil {
			return err
		}
	}
	return c.Flush(context.WithoutCancel(ctx))
}

// awaitAcknowledged returns when n more records were answered.
func (w *writers) awaitAcknowledged(t *testing.T, n int) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for target := w.answered + n; w.answered < target; w.changed.Wait() {
		if w.ended > 0 {
			t.Fatal("a producer gave up")
		}
	}
}

// slowest returns for how long at most no answer came while something happened.
func (w *writers) slowest(happens func()) time.Duration {
	w.mu.Lock()
	w.gap, w.last = 0, time.Now()
	w.mu.Unlock()
	happens()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.gap
}

// finish lets the producers end, with all their answers.
func (w *writers) finish() {
	w.stop()
	w.running.Wait()
}

// judge reads all back and demands that nothing acknowledged is missing, doubled or out of order. It returns what became of each producer's.
func (w *writers) judge(t *testing.T, gateway string) (all []deliverySummary) {
	t.Helper()
	readBack(t, gateway, w.checks)
	for number, check := range w.checks {
		s := check.summary()
		t.Logf("producer %d: %d sent, %d acknowledged, %d read", number, s.sent, s.acknowledged, s.read)
		if err := s.err(); err != nil {
			t.Errorf("producer %d: %v", number, err)
		}
		all = append(all, s)
	}
	return all
}

// crashRecord makes the record of a number: its bytes follow from producer and number, so that a reader can check them.
func crashRecord(producer, number int) *client.Record {
	return &client.Record{
		Topic: "crash",
		Key:   fmt.Appendf(nil, "%d/%d", producer, number%crashKeys),
		Value: fmt.Appendf(nil, "record %d of producer %d", number, producer),
		Headers: []client.Header{
			{Key: headerProducer, Value: strconv.AppendInt(nil, int64(producer), 10)},
			{Key: headerNumber, Value: strconv.AppendInt(nil, int64(number), 10)},
		},
	}
}

// readBack reads the topic to its end and counts every record in its producer's deliveryCheck.
func readBack(t *testing.T, gateway string, checks []*deliveryCheck) {
	t.Helper()
	c, err := client.New(client.WithBroker(gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = readAll(t.Context(), c, "crash", func(r *client.Record) {
		producer, number := numberOf(r, headerProducer), numberOf(r, headerNumber)
		if producer < 0 || producer >= len(checks) || number < 0 {
			t.Errorf("a record nobody sent: partition %d, offset %d, key %q, value %q", r.Partition, r.Offset, r.Key, r.Value)
			return
		}
		sent := crashRecord(producer, number)
		checks[producer].read(string(r.Key), number, string(r.Key) == string(sent.Key) && string(r.Value) == string(sent.Value))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// readAll hands every record that a topic holds now to each.
func readAll(ctx context.Context, broker *client.Client, topic string, each func(*client.Record)) error {
	scan := newTopicScan(each)
	if err := scan.begin(ctx, broker, topic, position.Position{Kind: position.Start}, bound{end: true}, nil); err != nil {
		return err
	}
	return scan.run(ctx, broker)
}

// writeNumbered has the numbers from one to below another acknowledged, each a record.
func writeNumbered(t *testing.T, gateway string, from, to int) {
	t.Helper()
	c, err := client.New(client.WithBroker(gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for n := from; n < to; n++ {
		if err := c.ProduceSync(t.Context(), &client.Record{Topic: "acked", Value: fmt.Append(nil, n)}); err != nil {
			t.Fatal(err)
		}
	}
}
