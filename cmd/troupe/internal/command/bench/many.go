package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/broker"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/catalog"
)

// manyFlags holds the flags of bench many.
type manyFlags struct {
	experiment.Many
	partitions int
	recordSize string
}

// partNames returns the names of the benchmark's parts.
func partNames() (names []string) {
	for _, p := range experiment.Parts {
		names = append(names, p.Name)
	}
	return names
}

const benchManyHelp = `Start temporary brokers on this machine and measure how they scale.
Each PART names one of these tests. By default, all tests run:

  start       time until every partition has a leader and has accepted a record, after topic creation and after
              kill -9; time to the first accepted record after kill -9; idle memory, CPU and open files
  neighbours  produce latency of a small topic while a large topic is created, reopened after kill -9 and
              deleted, compared with the latency just before
  topics      creation rate of single-partition topics, comparing the first thousand with the last
  partitions  produce throughput to many partitions, compared with 16 partitions
  requests    throughput, latency and broker CPU time when each client sends one record and waits for its
              acknowledgement, compared with Ping requests on the same connections

A full run takes several minutes. Compare results only if they come from the same machine, with no other load.
Each test reports the load average and CPU steal during its run.`

func benchManyCommand(s *cli.Session) *cobra.Command {
	var flags manyFlags
	command := &cobra.Command{
		Use:   "many [PART...]",
		Short: "Measure scaling to thousands of partitions and hundreds of clients",
		Long:  benchManyHelp,
		Example: `  troupe bench many
  troupe bench many start --partitions 1000
  troupe bench many topics --topics 1000 --brokers 3
  troupe bench many requests --clients 100 --record-bytes 1KiB --pairs 5 --output json`,
		ValidArgs: partNames(),
		RunE: func(c *cobra.Command, parts []string) error {
			if err := flags.check(parts, broker.FileLimit()); err != nil {
				return err
			}
			return benchMany(c.Context(), s, &flags, parts)
		},
	}
	f := command.Flags()
	f.IntVar(&flags.partitions, "partitions", 0,
		"partition count (default: 10000 for the 'start' test, 8000 for 'neighbours', 1000 for 'partitions', "+
			"6 for 'requests')")
	f.IntVar(&flags.Topics, "topics", catalog.MaxTopics, "number of topics to create in the 'topics' test")
	f.IntVar(&flags.Brokers, "brokers", 1, "number of brokers in the 'topics' test; 3 or more brokers use "+
		"replication factor 3")
	f.IntVar(&flags.Clients, "clients", 500, "number of connections in the 'requests' test")
	f.IntVar(&flags.Pairs, "pairs", 3,
		"number of repetitions of the 'partitions' and 'requests' tests; medians are reported")
	f.Float64Var(&flags.Rate, "rate", 200, "records per second in the 'neighbours' test")
	f.StringVar(&flags.recordSize, "record-bytes", "100", "record value size, such as 100 or 1KiB")
	f.DurationVar(&flags.Duration, "duration", 5*time.Second, "duration of each timed measurement")
	f.DurationVar(&flags.Rest, "rest", 40*time.Second,
		"idle time before memory and CPU are measured in the 'start' test")
	f.DurationVar(&flags.Patience, "patience", 2*time.Minute, "timeout for creating, opening or deleting partitions")
	f.StringVar(&flags.In, "in", "",
		"parent directory for the temporary data (default: the system temporary directory)")
	return command
}

const (
	// maxManyClients is below a broker's default connection limit per address.
	maxManyClients = 1_000
	// extraFiles is a generous estimate of the files that a broker and a load need besides
	// connections.
	extraFiles = 100
)

// check rejects invalid flags, and those that exceed this machine's open file limit.
func (flags *manyFlags) check(parts []string, files int) error {
	for _, part := range parts {
		if !slices.Contains(partNames(), part) {
			return terminal.Usagef("unknown test %q: must be one of %s", part, strings.Join(partNames(), ", "))
		}
	}
	size, err := parseSize("--record-bytes", flags.recordSize, 1<<20)
	if err != nil {
		return err
	}
	flags.RecordBytes, flags.Partitions = int(size), int32(flags.partitions)
	switch {
	case flags.partitions < 0 || flags.partitions > catalog.MaxPartitions:
		return terminal.Usagef("invalid value %d for --partitions: must be from 1 to %d",
			flags.partitions, catalog.MaxPartitions)
	case flags.Topics < 1 || flags.Topics > catalog.MaxTopics:
		return terminal.Usagef("invalid value %d for --topics: must be from 1 to %d", flags.Topics, catalog.MaxTopics)
	case flags.Brokers < 1 || flags.Brokers > local.MostBrokers:
		return terminal.Usagef("invalid value %d for --brokers: must be from 1 to %d", flags.Brokers, local.MostBrokers)
	case flags.Clients < 1 || flags.Clients > maxManyClients:
		return terminal.Usagef("invalid value %d for --clients: must be from 1 to %d", flags.Clients, maxManyClients)
	case flags.Clients+extraFiles > files:
		return terminal.Usagef("--clients %d would exceed the open file limit of %d; raise the limit with ulimit -n",
			flags.Clients, files)
	case flags.Pairs < 1 || flags.Rate <= 0 || flags.Duration <= 0 || flags.Patience <= 0:
		return terminal.Usagef("--pairs, --rate, --duration and --patience must be above 0")
	case flags.Rest < 0:
		return terminal.Usagef("invalid value %v for --rest: must not be negative", flags.Rest)
	}
	return nil
}

// manyResult is one part's result in JSON output.
type manyResult struct {
	Part    string             `json:"part"`
	Figures experiment.Figures `json:"figures,omitempty"`
	Problem string             `json:"problem,omitempty"` // why there are no figures
	Machine bench.Machine      `json:"machine"`
}

// benchMany runs the parts in sequence. An error ends only the part in which it occurs.
func benchMany(ctx context.Context, s *cli.Session, flags *manyFlags, parts []string) (err error) {
	directory := flags.In
	if directory == "" {
		directory = os.TempDir()
	}
	environment := bench.Observe(directory)
	if environment.Fsync, err = bench.ProbeFsync(directory); err != nil {
		return fmt.Errorf("%w; choose another directory with --in", err)
	}
	if s.Output != "json" {
		environment.Write(s.Out)
		fmt.Fprintf(s.Out, "files     open file limit %s (ulimit -n)\n", humanize.Comma(int64(broker.FileLimit())))
	}
	flags.Tell = func(format string, values ...any) { s.Statusf("  "+format, values...) }
	var results []manyResult
	var problems error
	for _, part := range experiment.Parts {
		if len(parts) > 0 && !slices.Contains(parts, part.Name) {
			continue
		}
		s.Statusf("measuring %s", part.Name)
		seen := bench.Watch()
		figures, err := part.Measure(ctx, &flags.Many)
		result := manyResult{Part: part.Name, Machine: seen()}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			result.Problem, problems = err.Error(), errors.Join(problems, fmt.Errorf("%s: %w", part.Name, err))
		} else {
			result.Figures = figures
		}
		results = append(results, result)
		if s.Output != "json" && err == nil {
			fmt.Fprintf(s.Out, "\n%s (%v)\n", part.Name, result.Machine)
			figures.Write(s.Out)
		}
	}
	if s.Output == "json" {
		return errors.Join(problems, s.JSON(map[string]any{"version": terminal.Version(), "environment": environment, "limit_of_open_files": broker.FileLimit(), "results": results}))
	}
	return problems
}
