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

func benchLookupCommand(s *cli.Session) *cobra.Command {
	var flags fillFlags
	var rounds int
	command := &cobra.Command{
		Use:   "lookup",
		Short: "Measure an offset lookup by timestamp after a restart",
		Long: `Start a temporary broker on this machine and fill a topic. Each round restarts the broker and looks up the
offset for a time near the end of partition 0. Rounds alternate between a graceful stop (SIGTERM) and a SIGKILL
during writes. The benchmark reports how long the startup and the lookup took, and how many bytes the broker
read for each. It fails if the offset is wrong.

The byte counts include reads from the page cache, and are available only on Linux.`,
		Example: `  troupe bench lookup --in /var/lib
  troupe bench lookup --bytes 1GB --rounds 1 --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if rounds < 1 {
				return terminal.Usagef("invalid value %d for --rounds: must be at least 1", rounds)
			}
			return benchLookup(c.Context(), s, flags, rounds)
		},
	}
	flags.add(command, "20GB", 1)
	command.Flags().IntVar(&rounds, "rounds", 4, "number of rounds; each round has one restart and one lookup")
	return command
}

func benchLookup(ctx context.Context, s *cli.Session, flags fillFlags, rounds int) (err error) {
	own, err := fill(ctx, s, flags)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	mark, err := own.Mark(ctx)
	if err != nil {
		return err
	}
	// One percent more, so that the result is in a closed segment.
	if err := own.Fill(ctx, max(own.Written/100, 1)*experiment.RecordBytes); err != nil {
		return err
	}
	lookups := make([]experiment.Lookup, rounds)
	for i := range lookups {
		if lookups[i], err = own.RestartAndLookUp(ctx, mark, i%2 == 1); err != nil {
			return err
		}
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{
			"partitions": own.Partitions, "records": own.Written, "record_bytes": experiment.RecordBytes, "rounds": lookups,
		})
	}
	fmt.Fprintf(s.Out, "lookup by time after a restart, with %s (%d bytes each) in %s\n",
		display.Plural(own.Written, "record"), experiment.RecordBytes, display.Plural(int64(own.Partitions), "partition"))
	for i, l := range lookups {
		after := "graceful stop"
		if l.Killed {
			after = "kill"
		}
		fmt.Fprintf(s.Out, "%2d: after a %s, startup took %.2f s and read %s; the lookup took %.1f ms and read %s\n",
			i+1, after, l.StartSeconds, bytesReadText(l.StartBytes), 1000*l.Seconds, bytesReadText(l.Bytes))
	}
	return nil
}

func bytesReadText(n int64) string {
	if n < 0 {
		return "an unknown amount"
	}
	return display.BytesText(n)
}
