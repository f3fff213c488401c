package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
)

// run holds the flags and the results.
type run struct {
	troupe, before, nats, directory string
	rows                            []string
	rounds, memoryRounds            int
	partitions, writers, requests   int
	small, large, bulk, keys        int // numbers of records
	duration                        time.Duration

	out io.Writer
	report
}

var (
	rowNames = []string{"reads", "appends", "bulk", "memory", "failover"}
	rows     = map[string]func(*run, context.Context) error{
		"reads": (*run).readsRow, "appends": (*run).appendsRow, "bulk": (*run).bulkRow, "memory": (*run).memoryRow,
		"failover": (*run).failoverRow,
	}
)

func parseFlags(arguments []string) (*run, error) {
	r, flags := &run{rows: rowNames}, flag.NewFlagSet("peers keys", flag.ContinueOnError)
	flags.StringVar(&r.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&r.before, "before", "", "bulk: path to a troupe binary to compare writes without an index with")
	flags.StringVar(&r.nats, "nats", "bin/nats-server", "appends: path to nats-server, which is left out if it is missing")
	flags.StringVar(&r.directory, "out", "", "directory for data, results and logs (default: a temporary directory)")
	selected := flags.String("rows", "all", "comma-separated rows to measure: "+strings.Join(rowNames, ", "))
	flags.IntVar(&r.rounds, "rounds", 5, "number of rounds, except for memory")
	flags.IntVar(&r.memoryRounds, "memory-rounds", 3, "memory: number of rounds")
	flags.IntVar(&r.partitions, "partitions", 6, "appends, bulk and memory: partitions of each topic")
	flags.IntVar(&r.small, "small", 1_000_000, "reads and failover: records in the smaller topic")
	flags.IntVar(&r.large, "large", 20_000_000, "reads: records in the larger topic")
	flags.IntVar(&r.requests, "requests", 1000, "reads: requests in each measurement")
	flags.IntVar(&r.writers, "writers", 64, "appends: number of writers")
	flags.DurationVar(&r.duration, "duration", 1500*time.Millisecond, "appends: duration of each measurement")
	flags.IntVar(&r.bulk, "bulk", 1_000_000, "bulk: records in each measurement")
	flags.IntVar(&r.keys, "keys", 10_000_000, "memory: number of keys")
	if err := flags.Parse(arguments); err != nil {
		return nil, err
	}
	if *selected != "all" {
		r.rows = strings.Split(*selected, ",")
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case min(r.rounds, r.memoryRounds, r.partitions, r.requests, r.writers) < 1 || r.duration <= 0:
		return nil, errors.New("numbers must be positive")
	case min(r.small, r.large, r.bulk, r.keys) < bulkRecords || max(r.small, r.large, r.bulk, r.keys) > maxKeys:
		return nil, fmt.Errorf("numbers of records must be from %d to %d", bulkRecords, maxKeys)
	case slices.ContainsFunc(r.rows, func(name string) bool { return rows[name] == nil }):
		return nil, fmt.Errorf("-rows accepts all, or some of %s, but not %q", strings.Join(rowNames, ", "), *selected)
	}
	return r, nil
}

// Run measures the rows, and prints one table. A row that fails does not stop the others.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	r, err := parseFlags(arguments)
	if err != nil {
		return err
	}
	if r.directory, err = rig.ResultsDirectory(r.directory); err != nil {
		return err
	}
	r.out, r.report = out, report{Arguments: arguments, Machine: map[string]bench.Machine{}, Rounds: map[string][]float64{}}
	if r.Environment, err = rig.DescribeMachine(r.directory, out); err != nil {
		return err
	}
	for _, name := range r.rows {
		began, machine := time.Now(), bench.Watch()
		if problem := rows[name](r, ctx); problem != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, problem))
		}
		if ctx.Err() != nil {
			break
		}
		r.Machine[name] = machine()
		fmt.Fprintf(out, "%s took %.0f s (%v)\n", name, time.Since(began).Seconds(), r.Machine[name])
	}
	missed := r.print(out)
	fmt.Fprintf(out, "\nAll rounds and logs are in %s\n", r.directory)
	return errors.Join(err, missed, ctx.Err(), rig.WriteJSON(r.directory, "keys.json", r.report))
}
