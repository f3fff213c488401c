package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
)

// troupeSystem runs Troupe's binary as both the broker and the load generator.
type troupeSystem struct{ binary string }

func (o *troupeSystem) name() string { return "troupe" }

// troupeSettings describes Troupe's durability, which is not configurable.
const troupeSettings = "fsync before every ack (always)"

func checkBuilt(binary string) error {
	if _, err := os.Stat(binary); err != nil {
		return unavailablef("%s not found; run `make build`", binary)
	}
	return nil
}

// startTroupe starts a single broker that speaks either Kafka's protocol or the native one, and
// returns its address.
func startTroupe(ctx context.Context, binary, directory string, kafka bool) (*server, string, error) {
	if err := checkBuilt(binary); err != nil {
		return nil, "", err
	}
	free, err := launch.FreeAddresses(3, 0)
	if err != nil {
		return nil, "", err
	}
	b := launch.Broker{Data: filepath.Join(directory, "data"), Native: free[0], Peer: free[1], Gossip: free[2]}
	if kafka {
		b.Kafka, b.Native = b.Native, ""
	}
	s, err := startBroker(ctx, launch.Troupe{Binary: binary}, []launch.Broker{b}, 0)
	return s, free[0], err
}

func (o *troupeSystem) measure(ctx context.Context, p plan) (got outcome, err error) {
	got = outcome{System: "Troupe", Client: "troupe bench", Settings: troupeSettings, Durable: true}
	s, address, err := startTroupe(ctx, o.binary, p.directory, false)
	if err != nil {
		return got, err
	}
	defer s.Stop()
	runBench := func(verb string, more ...string) (*bench.Result, error) {
		arguments := append([]string{"bench", verb, "--broker", address, "--output", "json", "--fsync-dir", p.directory,
			"--partitions", strconv.Itoa(p.partitions), "--record-bytes", strconv.Itoa(p.bytes), "--payload", "random",
			"--duration", p.duration.String()}, more...)
		text, _, err := run(ctx, filepath.Join(p.directory, fmt.Sprintf("%s-%d.json", verb, len(more))), o.binary, arguments...)
		if err != nil {
			return nil, err
		}
		var r bench.Report
		if err := json.Unmarshal([]byte(text), &r); err != nil || len(r.Results) == 0 {
			return nil, fmt.Errorf("bench %s printed no report: %v", verb, err)
		}
		return r.Results[len(r.Results)-1], nil
	}
	peak, err := runBench("produce", "--topic", "load", "--keep")
	if err != nil {
		return got, err
	}
	got.Produce = peak.Achieved
	read, err := runBench("consume", "--topic", "load", "--keep", "--passes", "1")
	if err != nil {
		return got, err
	}
	got.Consume = read.Achieved
	timed, err := runBench("produce", "--rate", fmt.Sprint(p.rate))
	if err != nil {
		return got, err
	}
	got.Achieved, got.P50, got.P99 = timed.Achieved, timed.Produce.P50, timed.Produce.P99
	return got, nil
}
