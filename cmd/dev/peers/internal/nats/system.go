package nats

import (
	"context"
	"time"

	"troupe/cmd/troupe/bench"
)

// system is a server to be measured.
type system interface {
	// name identifies the system and its settings.
	name() string
	// measure starts a server on an empty directory, measures it and stops it. With an error, it
	// also returns the partial results.
	measure(ctx context.Context, p plan) (outcome, error)
}

// plan is the load that every system gets.
type plan struct {
	directory  string        // of this system: data, logs and raw results
	duration   time.Duration // of one run
	partitions int
	bytes      int     // of a value
	rate       float64 // records per second, for latencies
}

// outcome holds one system's results. Rates are records per second, or 0 if not measured.
type outcome struct {
	System   string  `json:"system"`
	Client   string  `json:"client"` // rates from different clients are barely comparable
	Settings string  `json:"settings"`
	Durable  bool    `json:"durable"` // an acknowledged record survives a power failure
	Produce  float64 `json:"produce_per_second"`
	Consume  float64 `json:"consume_per_second"`
	// The achieved rate and produce latency at the plan's rate.
	Achieved float64       `json:"achieved_per_second"`
	P50      float64       `json:"p50_ms"`
	P99      float64       `json:"p99_ms"`
	Problem  string        `json:"problem,omitempty"` // why something is missing
	Machine  bench.Machine `json:"machine"`
}
