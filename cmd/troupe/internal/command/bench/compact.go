package bench

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

var benchCompactParts = []string{"rest", "producer", "idle"}

const benchCompactHelp = `Start temporary brokers on this machine and measure log compaction of one partition.
Each PART names one of these tests. By default, all tests run:

  rest      write many one-record batches (--batches) with few keys (--batch-keys); after compaction, report the
            size on disk and the time to read the partition, on the first replica and on replicas added afterwards
  producer  compact a log of 100-byte records (sized by --bytes and --keys) while a producer writes to it; report
            the time, the broker's extra memory, and the producer's p99 latency before, during and after compaction
  idle      compact the same records without a producer, so that compaction is not throttled

Every test checks that the latest record of each key survives. The 'producer' and 'idle' tests need about twice as
much free disk space as --bytes. A full run takes many minutes.`

func benchCompactCommand(s *cli.Session) *cobra.Command {
	measured := experiment.Compaction{Small: bench.KeyedLog{RecordBytes: 100, BatchRecords: 1}, Progress: s.Statusf}
	var size string
	var keys int64
	command := &cobra.Command{
		Use:   "compact [PART...]",
		Short: "Measure the disk use, speed, memory and latency cost of log compaction",
		Long:  benchCompactHelp,
		Example: `  troupe bench compact rest --batches 1000000
  troupe bench compact producer idle --bytes 1GB --keys 5000000 --in /var/lib`,
		ValidArgs: benchCompactParts,
		RunE: func(c *cobra.Command, parts []string) error {
			for _, part := range parts {
				if !slices.Contains(benchCompactParts, part) {
					return terminal.Usagef("unknown test %q: must be one of %s", part, strings.Join(benchCompactParts, ", "))
				}
			}
			bytes, err := parseSize("--bytes", size, maxFillBytes)
			if err != nil {
				return err
			}
			measured.Large = bench.LargeKeyedLog(bytes, keys)
			if err := measured.Large.Check(); err != nil {
				return terminal.Usagef("invalid --bytes or --keys: %v", err)
			}
			if err := measured.Small.Check(); err != nil {
				return terminal.Usagef("invalid --batches or --batch-keys: %v", err)
			}
			if measured.Rate <= 0 || measured.Baseline <= 0 || measured.Rest <= 0 {
				return terminal.Usagef("--rate, --baseline and --rest must be above 0")
			}
			if len(parts) == 0 {
				parts = benchCompactParts
			}
			return benchCompact(c.Context(), s, &measured, parts)
		},
	}
	f := command.Flags()
	f.Int64Var(&measured.Small.Records, "batches", 10_000_000, "number of one-record batches in the 'rest' test")
	f.Int64Var(&measured.Small.Keys, "batch-keys", 1000, "number of keys in the 'rest' test")
	f.DurationVar(&measured.Rest, "rest", 10*time.Second, "report a replica's size once it has not changed for this "+
		"long")
	f.StringVar(&size, "bytes", "10GB", "total size of keys and values in the 'producer' and 'idle' tests")
	f.Int64Var(&keys, "keys", 50_000_000, "number of keys in the 'producer' and 'idle' tests")
	f.Float64Var(&measured.Rate, "rate", 10_000, "produce rate in the 'producer' test, in 100-byte records per second")
	f.DurationVar(&measured.Baseline, "baseline", 15*time.Second, "how long to measure latency before and after compaction")
	f.StringVar(&measured.In, "in", "", "parent directory for the temporary data (default: the system temporary directory)")
	return command
}

func benchCompact(ctx context.Context, s *cli.Session, measured *experiment.Compaction, parts []string) error {
	out, results := s.Out, map[string]any{}
	if s.Output == "json" {
		out = io.Discard
	}
	for _, part := range parts {
		seen := bench.Watch()
		if part == "rest" {
			r, err := measured.MeasureAtRest(ctx)
			if err != nil {
				return err
			}
			results[part] = r
			writeAtRest(out, r)
		} else {
			r, err := measured.MeasurePass(ctx, part == "producer")
			if err != nil {
				return err
			}
			results[part] = r
			writePass(out, part, r)
		}
		fmt.Fprintf(out, "  %v\n", seen())
	}
	if s.Output == "json" {
		return s.JSON(results)
	}
	return nil
}

func writeAtRest(out io.Writer, r experiment.AtRest) {
	fmt.Fprintf(out, "size at rest: %s one-record batches with %s\n", humanize.Comma(r.Log.Records), display.Plural(r.Log.Keys, "key"))
	fmt.Fprintf(out, "  first replica: %s on disk; read %s in %.1f ms\n",
		display.BytesText(r.Bytes), display.Plural(r.Restore.Records, "record"), 1000*r.Restore.Seconds)
	fmt.Fprintf(out, "  new replica: %s on disk; read %s in %.1f ms; in sync after %.1f s\n",
		display.BytesText(r.NewReplicaBytes), display.Plural(r.NewReplicaRestore.Records, "record"),
		1000*r.NewReplicaRestore.Seconds, r.CatchUpSeconds)
}

func writePass(out io.Writer, part string, r experiment.Pass) {
	fmt.Fprintf(out, "%s: %s with %s\n", part, display.Plural(r.Log.Records, "record"), display.Plural(r.Log.Keys, "key"))
	fmt.Fprintf(out, "  compacted from %s to %s in %.1f s, using %.1f s of CPU; then read %s in %.1f s\n",
		display.BytesText(r.BytesBefore), display.BytesText(r.BytesAfter), r.Seconds, r.CPUSeconds,
		display.Plural(r.Restore.Records, "record"), r.Restore.Seconds)
	fmt.Fprintf(out, "  extra memory: %s (%s before, %s at the peak)\n", display.BytesText(r.PeakResidentBytes-r.ResidentBytes),
		display.BytesText(r.ResidentBytes), display.BytesText(r.PeakResidentBytes))
	if r.During != nil {
		fmt.Fprintf(out, "  produce latency: p99 %.1f ms before, %.1f ms during, %.1f ms after "+
			"(p99 during compaction is %.2f times the lower of the other two)\n",
			r.Before.P99, r.During.P99, r.After.P99, r.Slowdown())
		fmt.Fprintf(out, "  max latency: %.0f ms before, %.0f ms during, %.0f ms after\n", r.Before.Max, r.During.Max, r.After.Max)
	}
}
