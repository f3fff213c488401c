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

const (
	maxBenchQuota         = 100 << 20
	maxBenchQuotaDuration = 10 * time.Minute
	benchQuotaPartitions  = 4
)

func benchQuotasCommand(s *cli.Session) *cobra.Command {
	var load experiment.QuotaLoad
	var in, quota string
	command := &cobra.Command{
		Use:   "quotas",
		Short: "Measure how well a quota protects other clients",
		Long: `Start a temporary broker on this machine. A neighbour writes 500 records of 1 KB per second: first alone, and
then beside a tenant that produces or consumes ten times the quota, each without and with that quota. The benchmark
reports the tenant's throughput and the neighbour's latency.

It fails if the tenant misses its quota by more than 10 %, or has errors or rebalances.`,
		Example: `  troupe bench quotas
  troupe bench quotas --quota 10MiB --duration 20s --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) (err error) {
			switch load.Quota, err = parseSize("--quota", quota, maxBenchQuota); {
			case err != nil:
				return err
			case load.Quota == 0:
				return terminal.Usagef("invalid value %q for --quota: must be positive", quota)
			case load.Duration <= 0 || load.Duration > maxBenchQuotaDuration:
				return terminal.Usagef("invalid value %v for --duration: must be positive and at most %v", load.Duration,
					maxBenchQuotaDuration)
			}
			return benchQuotas(c.Context(), s, in, load)
		},
	}
	f := command.Flags()
	f.StringVar(&quota, "quota", "4MiB", "the tenant's quota in bytes per second")
	f.DurationVar(&load.Duration, "duration", 8*time.Second, "length of each of the five measurements")
	f.StringVar(&in, "in", "", "directory for the broker's temporary data (default: the system's temporary directory)")
	return command
}

func benchQuotas(ctx context.Context, s *cli.Session, in string, load experiment.QuotaLoad) (err error) {
	own, err := experiment.StartBroker(ctx, in, benchQuotaPartitions)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	phases, err := own.MeasureQuotas(ctx, load)
	if err != nil {
		return err
	}
	var rows [][]string
	for _, p := range phases {
		quota, share := "none", "-"
		if p.Limited {
			quota, share = display.BytesText(load.Quota)+"/s", fmt.Sprintf("%.0f %%", 100*p.BytesPerSecond/float64(load.Quota))
		}
		rows = append(rows, []string{
			p.Tenant, quota, display.BytesText(int64(p.BytesPerSecond)) + "/s", share, fmt.Sprint(p.Errors), fmt.Sprint(p.Rebalances),
			fmt.Sprintf("%.2f ms", p.P50Millis), fmt.Sprintf("%.2f ms", p.P99Millis),
		})
		err = errors.Join(err, p.Check(load.Quota))
	}
	if s.Output == "json" {
		return errors.Join(err, s.JSON(map[string]any{"load": load, "phases": phases}))
	}
	titles := []string{"TENANT", "QUOTA", "GOT", "OF QUOTA", "ERRORS", "REBALANCES", "NEIGHBOUR P50", "NEIGHBOUR P99"}
	return errors.Join(err, s.Table(titles, rows))
}
