package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/terminal"
)

// failoverFlags holds the flags of bench failover.
type failoverFlags struct {
	kills, stops, nodes int
}

func benchFailoverCommand(s *cli.Session) *cobra.Command {
	var flags failoverFlags
	command := &cobra.Command{
		Use:   "failover",
		Short: "Measure failover time after a leader is killed or stopped",
		Long: `Start a temporary cluster on this machine and produce to a partition with replication factor 3. A few
producers each send one record at a time.

The benchmark repeatedly kills the partition's leader with SIGKILL and measures the longest time without
an acknowledgement. After each kill, it restarts the broker and waits until all replicas are in sync. It
then repeats the measurement with graceful shutdowns (SIGTERM).`,
		Example: `  troupe bench failover
  troupe bench failover --kills 5 --stops 0 --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if flags.kills < 0 || flags.stops < 0 || flags.nodes < 3 || flags.nodes > local.MostBrokers {
				return terminal.Usagef("--kills and --stops must not be negative, and --nodes must be from 3 to %d",
					local.MostBrokers)
			}
			return benchFailover(c.Context(), s, flags)
		},
	}
	f := command.Flags()
	f.IntVar(&flags.kills, "kills", 20, "number of times to kill the leader")
	f.IntVar(&flags.stops, "stops", 5, "number of times to stop the leader gracefully")
	f.IntVar(&flags.nodes, "nodes", 3, "number of brokers")
	return command
}

func benchFailover(ctx context.Context, s *cli.Session, flags failoverFlags) error {
	kills, stops, err := experiment.Failover{Brokers: flags.nodes, Kills: flags.kills, Stops: flags.stops, Tell: s.Statusf}.Run(ctx)
	if err != nil {
		return err
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"nodes": flags.nodes, "kills_ms": inMillis(kills), "stops_ms": inMillis(stops)})
	}
	fmt.Fprintln(s.Out, "longest time without an acknowledgement (replication factor 3, one machine)")
	return errors.Join(printWaits(s, "leader killed (SIGKILL)", kills), printWaits(s, "leader stopped (SIGTERM)", stops))
}

func printWaits(s *cli.Session, what string, waits []time.Duration) error {
	if len(waits) == 0 {
		return nil
	}
	sorted := slices.Sorted(slices.Values(waits))
	return s.Printf("  %-26s %3d times: median %v, max %v\n", what, len(sorted),
		sorted[len(sorted)/2].Round(time.Millisecond), sorted[len(sorted)-1].Round(time.Millisecond))
}

func inMillis(all []time.Duration) []int64 {
	millis := []int64{}
	for _, d := range all {
		millis = append(millis, d.Milliseconds())
	}
	return millis
}
