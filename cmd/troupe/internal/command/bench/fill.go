package bench

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

// fillFlags holds the flags of a benchmark that fills its own broker before measuring it.
type fillFlags struct {
	size, in   string
	partitions int32
}

// maxFillBytes is the limit of --bytes.
const maxFillBytes = 1 << 40

// add defines the flags.
func (flags *fillFlags) add(command *cobra.Command, size string, partitions int32) {
	f := command.Flags()
	f.StringVar(&flags.size, "bytes", size, "total bytes to produce before measuring")
	f.Int32Var(&flags.partitions, "partitions", partitions, "number of partitions")
	f.StringVar(&flags.in, "in", "",
		"parent directory for the temporary data (default: the system temporary directory)")
}

// fill starts a broker and produces the amount that the flags specify. The caller must call Remove.
func fill(ctx context.Context, s *cli.Session, flags fillFlags) (*experiment.Broker, error) {
	bytes, err := parseSize("--bytes", flags.size, maxFillBytes)
	if err != nil {
		return nil, err
	}
	if flags.partitions < 1 || bytes < experiment.RecordBytes {
		return nil, terminal.Usagef(
			"invalid --bytes %s or --partitions %d: --partitions must be at least 1, and --bytes at least %d (one "+
				"record)", flags.size,
			flags.partitions, experiment.RecordBytes)
	}
	own, err := experiment.StartBroker(ctx, flags.in, flags.partitions)
	if err != nil {
		return nil, err
	}
	s.Statusf("writing %s to %s in %s", display.BytesText(bytes), display.Plural(int64(flags.partitions), "partition"), own.Temporary)
	if err := own.Fill(ctx, bytes); err != nil {
		return nil, errors.Join(err, own.Remove())
	}
	return own, nil
}
