package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

// protocolsFlags holds the flags of bench protocols.
type protocolsFlags struct {
	in, recordSize string
	records        []int
	measured       experiment.Protocols
}

func benchProtocolsCommand(s *cli.Session) *cobra.Command {
	var flags protocolsFlags
	command := &cobra.Command{
		Use:   "protocols",
		Short: "Compare broker CPU per record for the native and Kafka protocols",
		Long: `Start a temporary broker on this machine and measure its CPU time per record. The benchmark produces
the same batches alternately over the native protocol (msgpack) and the Kafka protocol. It then compares fetches in
the same way, reading a batch that was just produced.

Runs are made in pairs, one run per protocol, and the results are medians over all pairs. Each pair gives a ratio:
Kafka CPU time divided by msgpack CPU time. Other load on the machine has little effect on CPU time, and even less
on this ratio. The columns "min ratio" and "max ratio" show the lowest and highest ratio of any pair.`,
		Example: `  troupe bench protocols
  troupe bench protocols --records 1 --in-flight 1 --pairs 11 --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if flags.measured.Pairs < 1 || flags.measured.InFlight < 1 || flags.measured.Duration <= 0 || len(flags.records) == 0 || slices.Min(flags.records) < 1 {
				return terminal.Usagef("--pairs, --in-flight, --duration and --records must be above 0")
			}
			return benchProtocols(c.Context(), s, flags)
		},
	}
	f := command.Flags()
	f.StringVar(&flags.recordSize, "record-bytes", "100", "record value size, such as 100 or 1KiB")
	f.IntSliceVar(&flags.records, "records", []int{1, 100, 2000}, "records per batch; each request has one batch")
	f.IntVar(&flags.measured.Pairs, "pairs", 5, "number of times to measure each protocol")
	f.IntVar(&flags.measured.InFlight, "in-flight", 8, "requests in flight on the single connection")
	f.DurationVar(&flags.measured.Duration, "duration", time.Second, "duration of each measurement")
	f.StringVar(&flags.in, "in", "",
		"parent directory for the temporary data (default: the system temporary directory)")
	return command
}

func benchProtocols(ctx context.Context, s *cli.Session, flags protocolsFlags) (err error) {
	size, err := parseSize("--record-bytes", flags.recordSize, 1<<20)
	if err != nil {
		return err
	}
	flags.measured.RecordBytes = int(size)
	own, err := experiment.StartBroker(ctx, flags.in, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	var costs []experiment.ProtocolCost
	for _, records := range flags.records {
		s.Statusf("measuring requests with %s (%d bytes per record)", display.Plural(int64(records), "record"), size)
		some, err := own.CompareProtocols(ctx, flags.measured, records)
		if err != nil {
			return err
		}
		costs = append(costs, some...)
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"environment": bench.Observe(own.Temporary), "record_bytes": size, "costs": costs})
	}
	t := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "records/batch\tmsgpack µs/record\tkafka µs/record\t"+
		"median kafka/msgpack ratio\tmin ratio\tmax ratio\t \n")
	for _, c := range costs {
		fmt.Fprintf(t, "%d\t%.3f\t%.3f\t%.2f\t%.2f\t%.2f\t  %s\n", c.Records, c.Msgpack, c.Kafka, c.Ratio, c.Least, c.Most, c.Operation)
	}
	return t.Flush()
}
