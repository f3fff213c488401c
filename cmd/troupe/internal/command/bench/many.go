package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/broker"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/catalog"
)

// startPart is the only test of `troupe bench many`.
const startPart = "start"

const benchManyHelp = `Start a temporary broker on this machine and create a topic with many partitions. The benchmark measures:

  - the time until every partition has a leader and has accepted a record, after topic creation and after kill -9
  - the time to the first accepted record after kill -9
  - idle memory, CPU and open files

Compare results only if they come from the same machine, with no other load. The report includes the load average and
CPU steal during the run.`

func benchManyCommand(s *cli.Session) *cobra.Command {
	var many experiment.Many
	var partitions int
	command := &cobra.Command{
		Use:       "many [start]",
		Short:     "Measure startup time and idle cost with thousands of partitions",
		Long:      benchManyHelp,
		Example:   "  troupe bench many start --partitions 1000",
		ValidArgs: []string{startPart},
		RunE: func(c *cobra.Command, parts []string) error {
			for _, part := range parts {
				if part != startPart {
					return terminal.Usagef("unknown test %q: must be %s", part, startPart)
				}
			}
			switch {
			case partitions < 0 || partitions > catalog.MaxPartitions:
				return terminal.Usagef("invalid value %d for --partitions: must be from 1 to %d",
					partitions, catalog.MaxPartitions)
			case many.Duration <= 0 || many.Patience <= 0:
				return terminal.Usagef("--duration and --patience must be above 0")
			case many.Rest < 0:
				return terminal.Usagef("invalid value %v for --rest: must not be negative", many.Rest)
			}
			many.Partitions = int32(cmp.Or(partitions, 10_000))
			return benchMany(c.Context(), s, &many)
		},
	}
	f := command.Flags()
	f.IntVar(&partitions, "partitions", 0, "partition count (default: 10000)")
	f.DurationVar(&many.Duration, "duration", 5*time.Second, "how long to measure idle CPU")
	f.DurationVar(&many.Rest, "rest", 40*time.Second, "idle time before memory and CPU are measured")
	f.DurationVar(&many.Patience, "patience", 2*time.Minute, "timeout for creating or opening partitions")
	f.StringVar(&many.In, "in", "",
		"parent directory for the temporary data (default: the system temporary directory)")
	return command
}

// manyResult is the result in JSON output.
type manyResult struct {
	Part    string                   `json:"part"`
	Figures *experiment.StartFigures `json:"figures,omitempty"`
	Problem string                   `json:"problem,omitempty"` // why there are no figures
	Machine bench.Machine            `json:"machine"`
}

func benchMany(ctx context.Context, s *cli.Session, many *experiment.Many) (err error) {
	directory := cmp.Or(many.In, os.TempDir())
	environment := bench.Observe(directory)
	if environment.Fsync, err = bench.ProbeFsync(directory); err != nil {
		return fmt.Errorf("%w; choose another directory with --in", err)
	}
	if s.Output != "json" {
		environment.Write(s.Out)
		fmt.Fprintf(s.Out, "files     open file limit %s (ulimit -n)\n", humanize.Comma(int64(broker.FileLimit())))
	}
	many.Tell = func(format string, values ...any) { s.Statusf("  "+format, values...) }
	s.Statusf("measuring %s", startPart)
	seen := bench.Watch()
	figures, err := many.MeasureStart(ctx)
	result := manyResult{Part: startPart, Figures: figures, Machine: seen()}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		result.Figures, result.Problem = nil, err.Error()
	}
	if s.Output == "json" {
		return errors.Join(err, s.JSON(map[string]any{"version": terminal.Version(), "environment": environment,
			"limit_of_open_files": broker.FileLimit(), "results": []manyResult{result}}))
	}
	if err == nil {
		fmt.Fprintf(s.Out, "\n%s (%v)\n", startPart, result.Machine)
		figures.Write(s.Out)
	}
	return err
}
