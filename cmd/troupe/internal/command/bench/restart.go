package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

func benchOpenCommand(s *cli.Session) *cobra.Command {
	var flags fillFlags
	var rounds int
	command := &cobra.Command{
		Use:   "open",
		Short: "Measure broker startup time with existing data",
		Long: `Start a temporary broker on this machine and fill a topic. Each round restarts the broker twice: once after a
graceful shutdown (SIGTERM), and once after a SIGKILL during writes. The benchmark measures the time from broker
start until every partition accepts writes. The benchmark fails if an acknowledged record is missing.

This test runs with most of the data in the page cache. Startup after a reboot can be slower, because the end of
each log must be read from disk.`,
		Example: `  troupe bench open --in /var/lib
  troupe bench open --bytes 1GB --partitions 1000 --rounds 1 --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if rounds < 1 {
				return terminal.Usagef("invalid value %d for --rounds: must be at least 1", rounds)
			}
			return benchOpen(c.Context(), s, flags, rounds)
		},
	}
	flags.add(command, "10GB", 100)
	command.Flags().IntVar(&rounds, "rounds", 3, "number of rounds; each round has one graceful stop and one kill")
	return command
}

func benchOpen(ctx context.Context, s *cli.Session, flags fillFlags, rounds int) (err error) {
	own, err := fill(ctx, s, flags)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	var stops, kills []time.Duration
	for round := range rounds {
		stopped, err := own.StopAndStart(ctx)
		if err != nil {
			return err
		}
		killed, err := own.KillAndStart(ctx)
		if err != nil {
			return err
		}
		stops, kills = append(stops, stopped), append(kills, killed)
		fmt.Fprintf(s.Problems, "%2d: ready in %v after a graceful stop, in %v after a kill\n",
			round+1, stopped.Round(time.Millisecond), killed.Round(time.Millisecond))
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"partitions": own.Partitions, "records": own.Written, "record_bytes": experiment.RecordBytes,
			"after_stop_ms": inMillis(stops), "after_kill_ms": inMillis(kills)})
	}
	fmt.Fprintf(s.Out, "startup time with %s (%d bytes each) in %s\n",
		display.Plural(own.Written, "record"), experiment.RecordBytes,
		display.Plural(int64(own.Partitions), "partition"))
	return errors.Join(printWaits(s, "after a graceful stop", stops), printWaits(s, "after a kill (SIGKILL)", kills))
}
