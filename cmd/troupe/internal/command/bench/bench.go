package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/partitions/batch"
)

// benchFlags holds the load and the other flags of the bench commands.
type benchFlags struct {
	load                                        bench.Load
	payload, batchBytes, fetchBytes, recordSize string
	data, fsyncDirectory                        string
	sweep, findRate                             bool
	p99                                         time.Duration
}

// sweepPartitions are the partition counts that --sweep measures.
var sweepPartitions = []int32{1, 4, 16, 64}

// Command returns `troupe bench`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("bench", "Benchmark throughput and latency", benchProduceCommand(s), benchConsumeCommand(s),
		benchEndToEndCommand(s), benchFailoverCommand(s), benchOpenCommand(s), benchManyCommand(s))
}

func benchProduceCommand(s *cli.Session) *cobra.Command {
	flags := newBenchFlags()
	command := &cobra.Command{
		Use:   "produce",
		Short: "Measure produce throughput and latency",
		Long: `Produce records at a fixed rate, or as fast as possible, and report throughput and latency percentiles.

Latency is measured from each record's scheduled send time to its acknowledgement, so a broker stall raises the
latency of every record that was due during the stall. Set --rate to measure latency. Without --rate, the client's
buffer fills up, and the reported latency is mostly time spent waiting in that buffer.`,
		Example: `  troupe bench produce --data ./troupe-data             # max throughput
  troupe bench produce --rate 200000 --duration 30s
  troupe bench produce --rate 1000 --linger 0           # latency, compared with fsync latency
  troupe bench produce --sweep                          # at 1, 4, 16 and 64 partitions
  troupe bench produce --find-rate --p99 15ms --duration 5s`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case flags.sweep && flags.findRate:
				return terminal.Usagef("--sweep and --find-rate cannot be used together")
			case flags.sweep && flags.load.Topic != "":
				return terminal.Usagef("--sweep and --topic cannot be used together: --sweep creates its own topics")
			}
			return runLoad(c.Context(), s, flags, func(ctx context.Context, r *bench.Report, report func(*bench.Result)) error {
				return benchProduce(ctx, flags, r, report)
			})
		},
	}
	flags.add(command)
	flags.addRate(command, 0)
	f := command.Flags()
	f.BoolVar(&flags.sweep, "sweep", false, "measure with 1, 4, 16 and 64 partitions, using a new topic for each")
	f.BoolVar(&flags.findRate, "find-rate", false, "find the highest rate at which p99 latency stays within --p99")
	f.DurationVar(&flags.p99, "p99", 15*time.Millisecond, "p99 latency limit for --find-rate")
	return command
}

// benchProduce runs the produce benchmark that the flags select.
func benchProduce(ctx context.Context, flags *benchFlags, r *bench.Report, report func(*bench.Result)) error {
	switch {
	case flags.sweep:
		return bench.Sweep(ctx, flags.load, sweepPartitions, report)
	case flags.findRate:
		best, err := bench.FindRate(ctx, flags.load, flags.p99, report)
		r.Found = &bench.Found{BoundMS: float64(flags.p99) / float64(time.Millisecond)}
		if best != nil {
			r.Found.Rate = best.Offered
		}
		return err
	}
	one, err := bench.Produce(ctx, flags.load)
	if err == nil {
		report(one)
	}
	return err
}

func benchConsumeCommand(s *cli.Session) *cobra.Command {
	flags := newBenchFlags()
	command := &cobra.Command{
		Use:   "consume",
		Short: "Measure consume throughput",
		Long: `Consume a topic from start to end several times and report the throughput of each pass.

If the topic does not exist, the benchmark first creates it and writes the number of records given
by --records. To measure reads with a cold cache, first run with --topic and --keep. Then restart
the broker and run again on the same topic.`,
		Example: `  troupe bench consume --records 5000000
  troupe bench consume --topic t --records 5000000 --passes 1 --keep  # restart the broker, then
  troupe bench consume --topic t --keep`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return runLoad(c.Context(), s, flags, func(ctx context.Context, _ *bench.Report, report func(*bench.Result)) error {
				return bench.Consume(ctx, flags.load, report)
			})
		},
	}
	flags.load.Records = 2_000_000
	flags.add(command)
	f := command.Flags()
	f.IntVar(&flags.load.Passes, "passes", flags.load.Passes, "number of times to read the topic")
	f.StringVar(&flags.fetchBytes, "fetch-bytes", "1MiB", "bytes to prefetch per partition")
	return command
}

func benchEndToEndCommand(s *cli.Session) *cobra.Command {
	flags := newBenchFlags()
	command := &cobra.Command{
		Use:   "end-to-end",
		Short: "Measure end-to-end latency from producer to consumer",
		Example: `  troupe bench end-to-end --rate 10000
  troupe bench end-to-end --rate 1000 --linger 0 --duration 1m --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return runLoad(c.Context(), s, flags, func(ctx context.Context, _ *bench.Report, report func(*bench.Result)) error {
				one, err := bench.EndToEnd(ctx, flags.load)
				if err == nil {
					report(one)
				}
				return err
			})
		},
	}
	flags.add(command)
	flags.addRate(command, 10_000)
	return command
}

func newBenchFlags() *benchFlags { return &benchFlags{load: bench.DefaultLoad()} }

// add defines the flags that all loads share.
func (flags *benchFlags) add(command *cobra.Command) {
	l, f := &flags.load, command.Flags()
	f.StringVar(&l.Topic, "topic", "", "topic to use, created if it does not exist (default: a generated name)")
	f.Int32Var(&l.Partitions, "partitions", l.Partitions, "partition count if the topic is created")
	f.Int64Var(&l.Records, "records", l.Records, "stop after this many records; overrides --duration")
	f.DurationVar(&l.Duration, "duration", l.Duration, "how long to run")
	f.StringVar(&flags.recordSize, "record-bytes", "100", "record value size, such as 100 or 1KiB")
	f.StringVar(&flags.payload, "payload", "random", "record values: random (incompressible) or zero")
	f.IntVar(&l.Keys, "keys", l.Keys, "number of distinct keys, used round-robin; 0 for no keys")
	f.IntVar(&l.Clients, "clients", l.Clients, "number of clients, each with its own connections; --rate is divided "+
		"among them")
	f.StringVar(&flags.batchBytes, "batch-bytes", "256KiB",
		"send a batch as soon as it reaches this size, without waiting for --linger")
	f.DurationVar(&l.Linger, "linger", l.Linger, "max time a batch waits for more records")
	f.StringVar(&l.Compression, "compression", l.Compression, "compression codec: none, gzip, snappy, lz4 or zstd")
	f.StringVar(&l.Acks, "acks", l.Acks, cli.AcksUsage)
	f.BoolVar(&l.Keep, "keep", false, "keep the topic that the benchmark created")
	f.StringVar(&flags.data, "data", "",
		"data directory of a local broker, so that the report can name its file system type")
	f.StringVar(&flags.fsyncDirectory, "fsync-dir", "",
		"directory in which to measure fsync latency (default: the parent of --data if that is set, otherwise the "+
			"temporary directory)")
}

// addRate defines the flags of loads that write at a rate.
func (flags *benchFlags) addRate(command *cobra.Command, rate float64) {
	command.Flags().Float64Var(&flags.load.Rate, "rate", rate, "records per second; 0 for unlimited")
	command.Flags().DurationVar(&flags.load.Warmup, "warmup", flags.load.Warmup,
		"warm-up time before the measurement starts, during which records are produced at --rate")
}

// parse converts the string flags and stores them in the load.
func (flags *benchFlags) parse(broker string) error {
	l := &flags.load
	l.Broker, l.Acks = broker, cli.AcksName(l.Acks)
	for _, size := range []struct {
		name, text string
		into       *int
	}{
		{"--record-bytes", flags.recordSize, &l.RecordBytes}, {"--batch-bytes", flags.batchBytes, &l.BatchBytes},
		{"--fetch-bytes", flags.fetchBytes, &l.FetchBytes},
	} {
		if size.text == "" {
			continue // not a flag of this command
		}
		n, err := parseSize(size.name, size.text, 1<<30)
		if err != nil {
			return err
		}
		*size.into = int(n)
	}
	switch flags.payload {
	case "random", "zero":
		l.Random = flags.payload == "random"
	default:
		return terminal.Usagef("invalid value %q for --payload: must be random or zero", flags.payload)
	}
	if _, err := batch.ParseCodec(l.Compression); err != nil {
		return terminal.Usagef("--compression: %v", err)
	}
	return nil
}

// parseSize parses a flag's value as a size of at most limit bytes.
func parseSize(flag, text string, limit int64) (int64, error) {
	n, err := config.ParseBytes(text)
	if err != nil || n > uint64(limit) {
		return 0, terminal.Usagef("invalid value %q for %s: must be a size up to %s, such as 100, 64KiB or 1MiB",
			text, flag, display.BytesText(limit))
	}
	return int64(n), nil
}

// runLoad describes the machine, runs measure, and prints a report. After an error it still reports
// the results so far.
func runLoad(ctx context.Context, s *cli.Session, flags *benchFlags,
	measure func(context.Context, *bench.Report, func(*bench.Result)) error) error {
	user, err := s.Identify(ctx)
	if err != nil {
		return err
	}
	if err := flags.parse(s.Broker); err != nil {
		return err
	}
	flags.load.Login = user.Options()
	if err := flags.load.Check(); err != nil {
		return terminal.Usagef("%v", err)
	}
	r := &bench.Report{Version: terminal.Version(), Environment: bench.Observe(flags.data), Load: flags.load}
	probe, err := flags.load.ProbeFsync(flags.probeDirectory())
	if err != nil {
		return fmt.Errorf("%w; choose another directory with --fsync-dir", err)
	}
	r.Environment.Fsync = probe
	if s.Output != "json" {
		r.WriteHead(s.Out)
	}
	err = measure(ctx, r, func(one *bench.Result) {
		r.Results = append(r.Results, one)
		if terminal.IsTerminal(s.Problems) {
			fmt.Fprintf(s.Problems, "%s at %s: %s records/s\n", one.Kind, display.Plural(int64(one.Partitions), "partition"),
				humanize.Comma(int64(one.Achieved)))
		}
	})
	if len(r.Results) == 0 && err != nil {
		return err
	}
	r.Finish()
	if s.Output == "json" {
		return errors.Join(err, s.JSON(r))
	}
	return errors.Join(err, r.WriteResults(s.Out))
}

// probeDirectory returns where to measure fsync: on the broker's disk if it is known, but outside
// its data directory.
func (flags *benchFlags) probeDirectory() string {
	switch {
	case flags.fsyncDirectory != "":
		return flags.fsyncDirectory
	case flags.data != "":
		return filepath.Dir(filepath.Clean(flags.data))
	}
	return os.TempDir()
}
