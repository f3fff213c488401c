package idle

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
)

// turnTime is how long one system is under load before the next one's turn. A virtual machine's speed
// changes by more within a minute than two builds differ, so their turns have to be close together.
const turnTime = 200 * time.Millisecond

// pairedWorkloads maps the rows of the stage paired to workloads of `peers kafka`.
var pairedWorkloads = map[string]string{"single-paired": "single-6", "bulk-paired": "write-1k"}

// A contender is one system's cluster and load in a paired row.
type contender struct {
	*run
	load         workload.Load
	records, cpu float64 // in the current round
}

// measurePaired keeps a cluster of every build of Troupe running, and loads them in turns.
func (p *plan) measurePaired(ctx context.Context, row string, like run) (err error) {
	var all []*contender
	for _, s := range p.systems {
		if s.isKafka() {
			continue
		}
		r := like
		r.system, r.row = s, row
		r.cluster = &rig.Cluster{Directory: filepath.Join(p.directory, s.name+"-"+row)}
		defer func() { err = errors.Join(err, r.close()) }()
		if err := r.start(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		load, _, err := r.open(ctx, pairedWorkloads[row])
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		defer load.Close()
		all = append(all, &contender{run: &r, load: load})
	}
	// Round 0 is the warm-up.
	for round := range p.rounds + 1 {
		if err := takeTurns(ctx, all, int(p.duration/turnTime)); err != nil {
			return err
		}
		for _, c := range all {
			if c.round = round; round > 0 {
				c.add("CPU per record, µs", 1e6*c.cpu/c.records)
			}
			c.records, c.cpu = 0, 0
		}
	}
	for _, c := range all {
		err = errors.Join(err, c.load.Verify(ctx))
	}
	return err
}

func takeTurns(ctx context.Context, all []*contender, turns int) error {
	for _, order := range rig.Rounds(turns, all) {
		for _, c := range order {
			if err := rig.CheckFreeSpace(c.plan.directory); err != nil {
				return err
			}
			sizes, before := c.cluster.FileSizes(), c.cluster.CPU()
			result, err := c.load.Run(ctx, turnTime)
			if err != nil {
				return fmt.Errorf("%s: %w", c.system.name, err)
			}
			c.cpu += c.cluster.CPU() - before
			c.records += float64(result.Records)
			c.cluster.EvictAppended(sizes) // so that the next turn reuses these pages
		}
	}
	return nil
}
