package main

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	democmd "troupe/cmd/troupe/internal/command/demo"
	recordscmd "troupe/cmd/troupe/internal/command/records"
	"troupe/cmd/troupe/internal/delivery"
	"troupe/gateway/client"
	"troupe/gateway/tools/position"
)

const (
	crashProducers  = 4
	crashKeys       = 25 // of each producer
	crashPartitions = 3
	headerProducer  = "producer"
)

// writers are producers that write as fast as they can until finish is called.
type writers struct {
	stop    context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	checks    []*delivery.Check // by producer
	completed int
	last      time.Time     // when the last response arrived
	gap       time.Duration // the longest time without one since longestGap began
	changed   *sync.Cond    // broadcast when answered grows or a producer ends
	ended     int
}

func startWriters(t *testing.T, gateway string) *writers {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	w := &writers{stop: stop}
	var clients []*client.Client
	w.changed = sync.NewCond(&w.mu)
	for number := range crashProducers {
		check := delivery.NewCheck()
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

// write sends records until the context ends, and waits for all results. It limits the records in
// flight to keep the log small.
func (w *writers) write(ctx context.Context, c *client.Client, producer int, check *delivery.Check) error {
	inFlight := make(chan struct{}, 500)
	for ctx.Err() == nil {
		inFlight <- struct{}{}
		w.mu.Lock()
		number := check.Send()
		w.mu.Unlock()
		err := c.Produce(context.WithoutCancel(ctx), crashRecord(producer, number), func(_ *client.Record, err error) {
			w.mu.Lock()
			check.Result(number, err)
			w.completed++
			now := time.Now()
			w.gap, w.last = max(w.gap, now.Sub(w.last)), now
			w.changed.Broadcast()
			w.mu.Unlock()
			<-inFlight
		})
		if err != nil {
			return err
		}
	}
	return c.Flush(context.WithoutCancel(ctx))
}

// awaitAcknowledged returns when n more records have completed.
func (w *writers) awaitAcknowledged(t *testing.T, n int) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for target := w.completed + n; w.completed < target; w.changed.Wait() {
		if w.ended > 0 {
			t.Fatal("a producer gave up")
		}
	}
}

// longestGap returns the longest time without a completed record while action ran.
func (w *writers) longestGap(action func()) time.Duration {
	w.mu.Lock()
	w.gap, w.last = 0, time.Now()
	w.mu.Unlock()
	action()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.gap
}

// finish stops the producers and waits for their pending records.
func (w *writers) finish() {
	w.stop()
	w.running.Wait()
}

// verify reads everything back and checks that no acknowledged record is missing, duplicated or out
// of order. It returns each producer's summary.
func (w *writers) verify(t *testing.T, gateway string) (all []delivery.Summary) {
	t.Helper()
	readBack(t, gateway, w.checks)
	for number, check := range w.checks {
		s := check.Summary()
		t.Logf("producer %d: %d sent, %d acknowledged, %d read", number, s.Sent, s.Acknowledged, s.Read)
		if err := s.Err(); err != nil {
			t.Errorf("producer %d: %v", number, err)
		}
		all = append(all, s)
	}
	return all
}

// crashRecord returns a record whose bytes are derived from producer and number, so that a reader
// can check them.
func crashRecord(producer, number int) *client.Record {
	return &client.Record{
		Topic: "crash",
		Key:   fmt.Appendf(nil, "%d/%d", producer, number%crashKeys),
		Value: fmt.Appendf(nil, "record %d of producer %d", number, producer),
		Headers: []client.Header{
			{Key: headerProducer, Value: strconv.AppendInt(nil, int64(producer), 10)},
			{Key: democmd.HeaderNumber, Value: strconv.AppendInt(nil, int64(number), 10)},
		},
	}
}

// readBack reads the topic to its end and counts every record in its producer's Check.
func readBack(t *testing.T, gateway string, checks []*delivery.Check) {
	t.Helper()
	c, err := client.New(client.WithBroker(gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = readAll(t.Context(), c, "crash", func(r *client.Record) {
		producer, number := democmd.NumberOf(r, headerProducer), democmd.NumberOf(r, democmd.HeaderNumber)
		if producer < 0 || producer >= len(checks) || number < 0 {
			t.Errorf("a record nobody sent: partition %d, offset %d, key %q, value %q", r.Partition, r.Offset, r.Key, r.Value)
			return
		}
		sent := crashRecord(producer, number)
		checks[producer].Read(string(r.Key), number, string(r.Key) == string(sent.Key) && string(r.Value) == string(sent.Value))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// readAll passes every record that is currently in a topic to each.
func readAll(ctx context.Context, broker *client.Client, topic string, each func(*client.Record)) error {
	scan := recordscmd.NewTopicScan(each)
	if err := scan.Begin(ctx, broker, topic, position.Position{Kind: position.Start}, recordscmd.Bound{End: true}, nil); err != nil {
		return err
	}
	return scan.Run(ctx, broker)
}

// writeNumbered produces one record for each number in [from, to), and waits for the
// acknowledgements.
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
