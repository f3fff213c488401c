package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"troupe/cmd/troupe/bench"
)

// ours is Troupe, by its own binary, which is both processes.
type ours struct{ binary string }

func (o *ours) name() string { return "troupe" }

// always is Troupe's only setting.
const always = "fsync before every ack (always)"

// startTroupe starts a broker, on ports of its own, and waits until it listens at an address.
func startTroupe(ctx context.Context, binary, directory, address string, listeners ...string) (*server, error) {
	if _, err := os.Stat(binary); err != nil {
		return nil, missingf("%s not found; run `make build`", binary)
	}
	arguments := []string{"serve", "--data", filepath.Join(directory, "data"), "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--http", ""}
	return startServer(ctx, directory, address, binary, append(arguments, listeners...)...)
}

func (o *ours) measure(ctx context.Context, p plan) (got outcome, err error) {
	got = outcome{System: "Troupe", Client: "troupe bench", Settings: always, Durable: true}
	address, err := freeAddress()
	if err != nil {
		return got, err
	}
	s, err := startTroupe(ctx, o.binary, p.directory, address, "--gateway", address, "--kafka", "")
	if err != nil {
		return got, err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	ask := func(verb string, more ...string) (*bench.Result, error) {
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
	most, err := ask("produce", "--topic", "load", "--keep")
	if err != nil {
		return got, err
	}
	got.Produce = most.Achieved
	read, err := ask("consume", "--topic", "load", "--keep", "--passes", "1")
	if err != nil {
		return got, err
	}
	got.Consume = read.Achieved
	timed, err := ask("produce", "--rate", fmt.Sprint(p.rate))
	if err != nil {
		return got, err
	}
	got.Achieved, got.P50, got.P99 = timed.Achieved, timed.Produce.P50, timed.Produce.P99
	return got, nil
}
