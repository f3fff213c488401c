package experiment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/client"
)

// Protocols compares the broker's CPU cost per record for the native protocol and Kafka's.
type Protocols struct {
	RecordBytes int
	Pairs       int // rounds
	InFlight    int // requests, on one connection
	Duration    time.Duration
}

// ProtocolCost is the broker's CPU time per record for one kind of request, as medians of all
// pairs.
type ProtocolCost struct {
	Operation string  `json:"operation"`
	Records   int     `json:"records_per_batch"`
	Msgpack   float64 `json:"msgpack_cpu_us_per_record"`
	Kafka     float64 `json:"kafka_cpu_us_per_record"`
	Ratio     float64 `json:"kafka_to_msgpack"` // the median of the pairs' ratios
	Least     float64 `json:"least_ratio"`
	Most      float64 `json:"most_ratio"`
}

// ProtocolOperations are the kinds of requests whose cost is compared.
var ProtocolOperations = []struct {
	Name     string
	maxBytes int32 // of a fetch; 0 means produce
}{
	{"produce a batch", 0}, {"fetch a batch", 1}, {"fetch up to 1 MiB", 1 << 20},
}

// CompareProtocols measures each kind of request, with the given number of records per batch.
func (b *Broker) CompareProtocols(ctx context.Context, p Protocols, records int) ([]ProtocolCost, error) {
	batch, err := bench.BatchOf(bench.NewPayload(p.RecordBytes, true, 0), records)
	if err != nil {
		return nil, err
	}
	var costs []ProtocolCost
	for _, operation := range ProtocolOperations {
		cost, err := b.compareProtocols(ctx, p, operation.maxBytes, batch, records)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", operation.Name, err)
		}
		cost.Operation = operation.Name
		costs = append(costs, cost)
	}
	return costs, nil
}

// compareProtocols measures one kind of request in a new topic.
func (b *Broker) compareProtocols(ctx context.Context, p Protocols, maxBytes int32, batch []byte, records int) (cost ProtocolCost, err error) {
	broker, err := client.New(client.WithBroker(b.Gateway))
	if err != nil {
		return cost, err
	}
	defer broker.Close()
	if _, err := broker.CreateTopic(ctx, measuredTopic, 1, nil); err != nil {
		return cost, err
	}
	defer func() { err = errors.Join(err, broker.PurgeTopic(context.WithoutCancel(ctx), measuredTopic)) }()

	protocols, addresses := bench.Protocols(), [2]string{b.Gateway, b.Kafka}
	repeat := bench.Repeat{Address: b.Gateway, Protocol: protocols[0], Topic: measuredTopic, Batch: batch, InFlight: p.InFlight,
		Requests: int(maxBytes)/len(batch) + 1}
	if _, err := repeat.Run(ctx); err != nil { // writes the batches to be fetched
		return cost, err
	}
	repeat.MostBytes, repeat.Requests = maxBytes, 0
	var spent [2][]float64 // microseconds per record
	err = interleave(1, p.Pairs, func(round, which int) error {
		repeat.Protocol, repeat.Address, repeat.Duration = protocols[which], addresses[which], p.Duration
		if round < 0 {
			repeat.Duration /= 4
		}
		each, err := b.costOf(ctx, func() (int64, error) {
			got, err := repeat.Run(ctx)
			return got.Batches, err
		})
		if round >= 0 {
			spent[which] = append(spent[which], each/float64(records))
		}
		return err
	})
	if err != nil {
		return cost, err
	}
	all := ratios(spent[1], spent[0], 1e-9)
	return ProtocolCost{Records: records, Msgpack: stats.Median(spent[0]), Kafka: stats.Median(spent[1]),
		Ratio: stats.Median(all), Least: slices.Min(all), Most: slices.Max(all)}, nil
}
