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

// maxSchemaConnections is below the number of requests that the registry lets wait.
const maxSchemaConnections = 256

func benchSchemasCommand(s *cli.Session) *cobra.Command {
	var load experiment.SchemaLoad
	var in string
	command := &cobra.Command{
		Use:   "schemas",
		Short: "Measure schema lookups by ID",
		Long: `Start a temporary broker on this machine and register Avro schemas of about 1 KB, ten per subject. Then look
them up by ID over HTTP: each once, which misses the broker's cache, and then at random. The benchmark reports the
throughput, the latency and the broker's resident memory. It fails if a lookup returns the wrong schema.`,
		Example: `  troupe bench schemas
  troupe bench schemas --schemas 1000 --duration 2s --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case load.Schemas < 1 || load.Schemas > 1_000_000:
				return terminal.Usagef("invalid value %d for --schemas: must be between 1 and 1000000", load.Schemas)
			case load.Connections < 1 || load.Connections > maxSchemaConnections:
				return terminal.Usagef("invalid value %d for --connections: must be between 1 and %d", load.Connections,
					maxSchemaConnections)
			case load.Duration <= 0:
				return terminal.Usagef("invalid value %v for --duration: must be positive", load.Duration)
			}
			return benchSchemas(c.Context(), s, in, load)
		},
	}
	f := command.Flags()
	f.IntVar(&load.Schemas, "schemas", 10_000, "number of schemas")
	f.IntVar(&load.Connections, "connections", 32, "number of HTTP connections, each with one request at a time")
	f.DurationVar(&load.Duration, "duration", 10*time.Second, "how long to look up random IDs")
	f.StringVar(&in, "in", "", "directory for the broker's temporary data (default: the system's temporary directory)")
	return command
}

func benchSchemas(ctx context.Context, s *cli.Session, in string, load experiment.SchemaLoad) (err error) {
	own, err := experiment.StartBroker(ctx, in, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	r, err := own.MeasureSchemas(ctx, load)
	if err != nil {
		return err
	}
	if s.Output == "json" {
		return s.JSON(r)
	}
	fmt.Fprintf(s.Out, "%s of %d bytes on one broker, with %s\n", display.Plural(int64(r.Schemas), "schema"),
		r.SchemaBytes, display.Plural(int64(r.Connections), "connection"))
	fmt.Fprintf(s.Out, "registrations:    %.0f/s\n", r.RegistrationsPerSecond)
	fmt.Fprintf(s.Out, "uncached lookups: %.0f/s\n", r.ColdPerSecond)
	fmt.Fprintf(s.Out, "cached lookups:   %.0f/s, p50 %.2f ms, p99 %.2f ms\n", r.LookupsPerSecond, r.P50Millis, r.P99Millis)
	if r.ResidentAfter > 0 {
		fmt.Fprintf(s.Out, "resident memory:  %s before, %s after\n", display.BytesText(r.ResidentBefore),
			display.BytesText(r.ResidentAfter))
	}
	return nil
}
