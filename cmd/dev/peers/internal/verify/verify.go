package verify

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/simulation/real"
)

// errBroken means that a check of the history failed.
var errBroken = errors.New("an invariant was violated")

// Run runs Kafka's VerifiableProducer against three brokers that are killed in turn. It fails if
// an acknowledged record is lost, duplicated or reordered.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	flags := flag.NewFlagSet("peers verify", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars")
	minutes := flags.Float64("minutes", 1, "minutes to keep killing brokers")
	seed := flags.Uint64("seed", rand.Uint64(), "random seed for the other clients' workload")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	jars, err := (&rig.Kafka{Cache: *cache}).Fetch(ctx)
	if err != nil {
		return err
	}
	report, err := real.Verify(ctx, real.Config{
		Seed: *seed, Length: time.Duration(*minutes * float64(time.Minute)), Binary: *troupe, Trace: out,
	}, "java", "-Xmx256m", "-cp", jars, "org.apache.kafka.tools.VerifiableProducer")
	if err != nil {
		return err
	}
	report.Print(out)
	if v := report.Violation; v != nil {
		return fmt.Errorf("%w: %w", errBroken, v)
	}
	return nil
}
