package nats

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
)

// troupeSystem runs Troupe's binary as both the broker and the load generator.
type troupeSystem struct{ binary string }

func (o *troupeSystem) name() string { return "troupe" }

func (o *troupeSystem) measure(ctx context.Context, p plan) (got outcome, err error) {
	got = outcome{System: "Troupe", Client: "troupe bench", Settings: rig.TroupeSettings, Durable: true}
	s, address, err := rig.StartTroupe(ctx, o.binary, p.directory, false)
	if err != nil {
		return got, err
	}
	defer s.Stop()
	runBench := func(verb string, more ...string) (*bench.Result, error) {
		arguments := append([]string{"bench", verb, "--broker", address, "--output", "json", "--fsync-dir", p.directory,
			"--partitions", strconv.Itoa(p.partitions), "--record-bytes", strconv.Itoa(p.bytes), "--payload", "random",
			"--duration", p.duration.String()}, more...)
		text, _, err := rig.Run(ctx, filepath.Join(p.directory, fmt.Sprintf("%s-%d.json", verb, len(more))), o.binary, arguments...)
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
