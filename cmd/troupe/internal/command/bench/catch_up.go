package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
)

func benchCatchUpCommand(s *cli.Session) *cobra.Command {
	var measured experiment.CatchUp
	command := &cobra.Command{
		Use:   "catch-up",
		Short: "Measure produce latency while a follower catches up",
		Long: `Start a temporary three-broker cluster on this machine and measure produce latency at a fixed rate, in
pairs of runs. In the first run of a pair, all replicas are in sync. The benchmark then kills one broker, produces
a backlog for the time set by --bulk, and restarts the broker. The second run is measured while the restarted broker
catches up.`,
		Example: `  troupe bench catch-up
  troupe bench catch-up --pairs 1 --bulk 2s --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if measured.Pairs < 1 || measured.Rate <= 0 || measured.Bulk <= 0 || measured.Duration <= 0 {
				return terminal.Usagef("--pairs, --rate, --bulk and --duration must be above 0")
			}
			return benchCatchUp(c.Context(), s, measured)
		},
	}
	f := command.Flags()
	f.IntVar(&measured.Pairs, "pairs", 5, "number of pairs of runs; each pair measures normal latency and latency "+
		"during catch-up")
	f.Float64Var(&measured.Rate, "rate", 50_000, "records per second to produce; each record has 100 bytes")
	f.DurationVar(&measured.Bulk, "bulk", 8*time.Second, "how long to produce while the broker is down")
	f.DurationVar(&measured.Duration, "duration", 8*time.Second, "duration of each measurement")
	return command
}

func benchCatchUp(ctx context.Context, s *cli.Session, measured experiment.CatchUp) error {
	measured.Tell = func(number int, pair experiment.CatchUpPair) {
		if s.Output != "json" {
			fmt.Fprintf(s.Out,
				"pair %d: normal p99 latency was %.1f ms. While a follower caught up on %.0f MB, p99 was %.1f ms "+
					"(%.2f times normal). The catch-up took %.1f s.\n",
				number, pair.Alone.P99, float64(pair.Missed)/1e6, pair.CatchingUp.P99, pair.Ratio(), pair.Level)
		}
	}
	pairs, err := measured.Run(ctx)
	if err != nil {
		return err
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"rate": measured.Rate, "pairs": pairs})
	}
	slices.SortFunc(pairs, func(a, b experiment.CatchUpPair) int { return cmp.Compare(a.Ratio(), b.Ratio()) })
	return s.Printf("p99 latency during catch-up, as a multiple of normal p99 latency: median %.2f, max "+
		"%.2f\n",
		pairs[len(pairs)/2].Ratio(), pairs[len(pairs)-1].Ratio())
}
