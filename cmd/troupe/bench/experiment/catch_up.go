package experiment

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// CatchUp measures the effect of a lagging follower on produce latency. Each pair of runs measures
// it with all replicas in sync, and while a killed broker catches up.
type CatchUp struct {
	Pairs    int
	Rate     float64       // records per second of the measured load
	Bulk     time.Duration // how long to produce at full speed while the broker is down
	Duration time.Duration // of each measurement
	Tell     func(number int, pair CatchUpPair)
}

// CatchUpPair is the result of one pair of runs.
type CatchUpPair struct {
	Missed     int64          `json:"missed_bytes"` // produced while the broker was down
	Alone      *bench.Latency `json:"alone"`
	CatchingUp *bench.Latency `json:"catching_up"`
	Level      float64        `json:"level_seconds"` // from the broker's start until it had caught up
}

// Ratio returns the p99 latency during catch-up as a multiple of the normal p99.
func (p CatchUpPair) Ratio() float64 { return p.CatchingUp.P99 / max(p.Alone.P99, 0.001) }

// Run measures all pairs on a new three-broker cluster.
func (c CatchUp) Run(ctx context.Context) (pairs []CatchUpPair, err error) {
	b, err := startCluster(ctx, "", 3, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	for number := 1; number <= c.Pairs; number++ {
		pair, err := c.measure(ctx, b.cluster, fmt.Sprintf("catch-up-%d", number))
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, pair)
		c.Tell(number, pair)
	}
	return pairs, nil
}

// measure runs one pair in a new topic.
func (c CatchUp) measure(ctx context.Context, cluster *local.Cluster, topic string) (pair CatchUpPair, err error) {
	load := bench.DefaultLoad()
	load.Broker, load.Topic, load.Keep = strings.Join(cluster.Gateways(), ","), topic, true
	load.Rate, load.Duration = c.Rate, c.Duration
	awaitInSync := func() error {
		return cluster.Await(ctx, func(broker *client.Client) (bool, error) {
			for _, name := range []string{topic, "__catalog"} {
				if t, err := broker.DescribeTopic(ctx, name); err != nil || !local.FullyReplicated(t) {
					return false, err
				}
			}
			return true, nil
		})
	}
	broker, err := client.New(client.WithBroker(cluster.Gateways()...), client.WithClientName("troupe "+terminal.Version()))
	if err != nil {
		return pair, err
	}
	defer broker.Close()
	if _, err := broker.CreateTopic(ctx, topic, load.Partitions, map[string]string{"replicas": "3"}); err != nil {
		return pair, err
	}
	if err := awaitInSync(); err != nil {
		return pair, err
	}
	alone, err := bench.Produce(ctx, load)
	if err != nil {
		return pair, err
	}
	victim, bulk := cluster.Brokers[len(cluster.Brokers)-1], load
	victim.Process.Kill()
	bulk.Rate, bulk.Duration = 0, c.Bulk
	missed, err := bench.Produce(ctx, bulk)
	if err != nil {
		return pair, err
	}
	began := time.Now()
	if err := victim.Start(ctx); err != nil {
		return pair, err
	}
	catching, err := bench.Produce(ctx, load)
	if err != nil {
		return pair, err
	}
	err = awaitInSync()
	pair = CatchUpPair{Missed: missed.Bytes, Alone: alone.Produce, CatchingUp: catching.Produce, Level: time.Since(began).Seconds()}
	return pair, errors.Join(err, broker.PurgeTopic(ctx, topic))
}
