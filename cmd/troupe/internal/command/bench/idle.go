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

func benchIdleCommand(s *cli.Session) *cobra.Command {
	var flags fillFlags
	var rest, over time.Duration
	command := &cobra.Command{
		Use:   "idle",
		Short: "Measure memory and CPU use of an idle broker with many partitions",
		Long: `Start a temporary broker on this machine, fill a topic, and measure the idle broker's memory and CPU
use. --rest sets the wait before the measurement, and --over sets its duration.`,
		Example: `  troupe bench idle
  troupe bench idle --bytes 100MB --partitions 100 --rest 10s --over 10s --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if rest < 0 || over <= 0 {
				return terminal.Usagef(
					"invalid --rest %v or --over %v: --rest must not be negative and --over must be above 0",
					rest, over)
			}
			return benchIdle(c.Context(), s, flags, rest, over)
		},
	}
	flags.add(command, "1GB", 1000)
	f := command.Flags()
	f.DurationVar(&rest, "rest", time.Minute, "idle time before the measurement starts")
	f.DurationVar(&over, "over", time.Minute, "duration of the measurement")
	return command
}

func benchIdle(ctx context.Context, s *cli.Session, flags fillFlags, rest, over time.Duration) (err error) {
	own, err := fill(ctx, s, flags)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	fmt.Fprintf(s.Problems, "waiting %v, then measuring for %v\n", rest, over)
	after, share, err := own.AtRest(ctx, rest, over)
	if err != nil {
		return err
	}
	return s.Resultf(map[string]any{"partitions": own.Partitions, "records": own.Written, "record_bytes": experiment.RecordBytes,
		"resident_bytes": after.Bytes, "core_share": share},
		"the broker holds %s (%d bytes each) in %s\nafter idling for %v, it used %s of memory and "+
			"%.1f %% of a CPU core (measured over %v)\n",
		display.Plural(own.Written, "record"), experiment.RecordBytes, display.Plural(int64(own.Partitions), "partition"), rest, display.BytesText(after.Bytes), 100*share, over)
}
