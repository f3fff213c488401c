package experiment

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// Failover measures how long writes to a partition with three replicas stall when its leader stops.
type Failover struct {
	Brokers, Kills, Stops int
	// Tell receives progress messages.
	Tell func(format string, values ...any)
}

const failoverTopic = "failover"

// Run starts a cluster and stops leaders, first with SIGKILL and then gracefully. It returns the
// longest gap between acknowledgements for each stop. Each broker is restarted and in sync before
// the next stop.
func (f Failover) Run(ctx context.Context) (kills, stops []time.Duration, err error) {
	b, err := startCluster(ctx, "", f.Brokers, 1)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	broker, err := client.New(client.WithBroker(b.cluster.Gateways()...), client.WithLinger(0), client.WithClientName("troupe "+terminal.Version()))
	if err != nil {
		return nil, nil, err
	}
	defer broker.Close()
	if _, err := broker.CreateTopic(ctx, failoverTopic, 1, map[string]string{"replicas": "3"}); err != nil {
		return nil, nil, err
	}
	w := startWriters(ctx, broker)
	defer w.stop()
	kills, err = f.endLeaders(ctx, b.cluster, w, "killed", f.Kills, func(b *local.Broker) error { b.Process.Kill(); return nil })
	if err != nil {
		return nil, nil, err
	}
	stops, err = f.endLeaders(ctx, b.cluster, w, "stopped gracefully",
		f.Stops, func(b *local.Broker) error { return b.Drain() })
	return kills, stops, err
}

// endLeaders stops n leaders in turn, and returns how long writes stalled each time.
func (f Failover) endLeaders(ctx context.Context, cluster *local.Cluster, w *steadyWriters, how string, n int, end func(*local.Broker) error) ([]time.Duration, error) {
	var all []time.Duration
	for i := range n {
		leader, err := settledLeader(ctx, cluster)
		if err != nil {
			return all, err
		}
		waited, err := w.measure(func() error { return end(leader) })
		if err != nil {
			return all, err
		}
		all = append(all, waited)
		f.Tell("%2d: broker %s %s, writes stalled for %v", i+1, leader.Node, how, waited.Round(time.Millisecond))
		if err := leader.Start(ctx); err != nil {
			return all, err
		}
	}
	return all, nil
}

// settledLeader waits until the partition and the catalog are fully replicated, and returns the
// partition's leader.
func settledLeader(ctx context.Context, cluster *local.Cluster) (leader *local.Broker, err error) {
	err = cluster.Await(ctx, func(broker *client.Client) (bool, error) {
		topic, err := broker.DescribeTopic(ctx, failoverTopic)
		if err != nil || !local.FullyReplicated(topic) {
			return false, err
		}
		catalog, err := broker.DescribeTopic(ctx, "__catalog")
		leader = cluster.ByNode(topic.Partitions[0].Leader.String())
		return err == nil && local.FullyReplicated(catalog) && leader != nil, err
	})
	return leader, err
}

// steadyWriters each produce one record at a time, and track the latest acknowledgement.
type steadyWriters struct {
	stop func() // stops the writers and waits for them

	mu           sync.Mutex // guards what follows
	last         time.Time
	gap          time.Duration // the longest time without an acknowledgement since measure began
	acknowledged *sync.Cond    // broadcast with every acknowledgement
	failure      error         // a failed write ends the measurement
}

const steadyWriterCount = 4

func startWriters(ctx context.Context, broker *client.Client) *steadyWriters {
	w := &steadyWriters{}
	w.acknowledged = sync.NewCond(&w.mu)
	writing, cancel := context.WithCancel(ctx)
	var writers sync.WaitGroup
	for writer := range steadyWriterCount {
		writers.Go(func() { w.write(writing, broker, writer) })
	}
	w.stop = func() {
		cancel()
		writers.Wait()
	}
	return w
}

// write writes until the context ends.
func (w *steadyWriters) write(ctx context.Context, broker *client.Client, writer int) {
	for number := 0; ctx.Err() == nil; number++ {
		record := &client.Record{Topic: failoverTopic, Value: fmt.Appendf(nil, "record %d of writer %d", number, writer)}
		err := broker.ProduceSync(ctx, record)
		w.mu.Lock()
		switch now := time.Now(); {
		case err == nil:
			w.gap, w.last = max(w.gap, now.Sub(w.last)), now
		case ctx.Err() == nil:
			w.failure = errors.Join(w.failure, err)
		}
		w.acknowledged.Broadcast()
		w.mu.Unlock()
	}
}

// measure calls end, and returns the longest gap between acknowledgements until writes have
// resumed.
func (w *steadyWriters) measure(end func() error) (time.Duration, error) {
	w.mu.Lock()
	w.gap, w.last = 0, time.Now()
	w.mu.Unlock()
	if err := end(); err != nil {
		return 0, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	// Each writer may still have a record in flight from before the stop.
	for after, seen := time.Now(), 0; seen < 2*steadyWriterCount && w.failure == nil; {
		w.acknowledged.Wait()
		if w.last.After(after) {
			after, seen = w.last, seen+1
		}
	}
	return w.gap, w.failure
}
