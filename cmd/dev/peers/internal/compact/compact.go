package compact

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
)

// compacted is one system's result of `peers compact`.
type compacted struct {
	System string `json:"system"`
	bench.Compaction
	// Finished is false if -limit expired. Seconds is then a lower bound.
	Finished bool           `json:"finished"`
	Restore  bench.Restored `json:"restore"`
	Machine  bench.Machine  `json:"machine"`
}

// Run loads the same keyed log into Troupe and Kafka, one after the other, and times how long
// each takes to compact all of it.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	flags := flag.NewFlagSet("peers compact", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars")
	results := flags.String("out", "", "directory for data, raw results and logs (default: a new temporary directory)")
	megabytes := flags.Int64("mb", 10_000, "total size of keys and values, in MB")
	keys := flags.Int64("keys", 50_000_000, "number of keys")
	limit := flags.Duration("limit", time.Hour, "max time to wait for each system to finish compacting")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	log := bench.LargeKeyedLog(*megabytes*1e6, *keys)
	if err := log.Check(); err != nil {
		return err
	}
	directory, err := rig.ResultsDirectory(*results)
	if err != nil {
		return err
	}
	environment := bench.Observe(directory)
	environment.Write(out)
	fmt.Fprintf(out, "%d records of %d bytes with %d distinct keys, in one partition\n",
		log.Records, log.RecordBytes, log.Keys)
	var rows []compacted
	// The cleaner has its default settings, except that it looks for work every 100 ms instead of
	// every 15 s. Otherwise that wait would count against it.
	for i, system := range []rig.FramesServer{
		&rig.TroupeServer{Binary: *troupe}, &rig.KafkaServer{Kafka: rig.Kafka{Cache: *cache, Extra: "log.cleaner.backoff.ms=100\n"}},
	} {
		row, err := measureCompaction(ctx, system, filepath.Join(directory, fmt.Sprint("compact-", i+1)), log, *limit)
		if err != nil {
			return fmt.Errorf("%s: %w", system.Label().System, err)
		}
		rows = append(rows, row)
		row.write(out)
	}
	if rows[0].Finished {
		bound := ""
		if !rows[1].Finished {
			bound = "more than "
		}
		fmt.Fprintf(out, "Kafka takes %s%.2f times as long as Troupe\n", bound, rows[1].Seconds/rows[0].Seconds)
	}
	return rig.WriteJSON(directory, "compact.json", map[string]any{"environment": environment, "log": log, "rows": rows})
}

func (c compacted) write(out io.Writer) {
	state := "fully compacted"
	if !c.Finished {
		state = "not finished"
	}
	fmt.Fprintf(out, "%s: %s after %.1f s, using %.1f s of CPU; %d records remain, read in %.1f s (%v)\n",
		c.System, state, c.Seconds, c.CPUSeconds, c.Restore.Records, c.Restore.Seconds, c.Machine)
}

// measureCompaction measures one system and deletes its data.
func measureCompaction(ctx context.Context, system rig.FramesServer, directory string, log bench.KeyedLog,
	limit time.Duration) (row compacted, err error) {
	row.System = system.Label().System
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return row, err
	}
	frames := &rig.Frames{Server: system}
	s, err := frames.Start(ctx, directory)
	defer func() {
		if s != nil {
			s.Stop()
		}
		err = errors.Join(err, os.RemoveAll(filepath.Join(directory, "data")))
	}()
	if err != nil {
		return row, err
	}
	if err := frames.Create(ctx, bench.KeyedTopic, 1); err != nil {
		return row, err
	}
	if err := log.Write(ctx, frames.Address); err != nil {
		return row, err
	}
	if err := log.WriteMarkers(ctx, frames.Address); err != nil {
		return row, err
	}
	syscall.Sync() // Kafka does not fsync, and the write-back of the load must not slow its cleaner
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	seen := bench.Watch()
	row.Compaction, err = log.TimeCompaction(limited, frames.Address, s.PID())
	row.Finished, row.Machine = err == nil, seen()
	if err != nil && !errors.Is(limited.Err(), context.DeadlineExceeded) {
		return row, err
	}
	row.Restore, err = log.Restore(ctx, frames.Address)
	if err == nil && row.Finished && row.Restore.Records != log.Keys {
		err = fmt.Errorf("%d records remain after compaction, expected %d", row.Restore.Records, log.Keys)
	}
	return row, err
}
