package streams

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/internal/stats"
)

// The values of processing.guarantee.
const exactlyOnce, atLeastOnce = "exactly_once_v2", "at_least_once"

// plan holds the flags of `peers streams`, and the files that all rounds use.
type plan struct {
	troupe, cache, guarantee string
	directory, jars, program string
}

// Run measures how long a Kafka Streams application pauses when an instance joins, and when its
// coordinator's broker is killed.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	var p plan
	flags := flag.NewFlagSet("peers streams", flag.ContinueOnError)
	flags.StringVar(&p.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars")
	flags.StringVar(&p.guarantee, "guarantee", exactlyOnce, "processing.guarantee: "+exactlyOnce+" or "+atLeastOnce)
	directory := flags.String("out", "", "directory for data, results and logs (default: a new temporary directory)")
	names := flags.String("systems", "troupe,kafka", "comma-separated systems to measure")
	rounds := flags.Int("rounds", 3, "number of rounds, each on a new cluster of each system")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	systems := strings.Split(*names, ",")
	switch {
	case flags.NArg() > 0 || *rounds < 1:
		return errors.New("`peers streams` takes no positional arguments, and -rounds must be positive")
	case p.guarantee != exactlyOnce && p.guarantee != atLeastOnce:
		return fmt.Errorf("invalid value %q for -guarantee: must be %s or %s", p.guarantee, exactlyOnce, atLeastOnce)
	case slices.ContainsFunc(systems, func(s string) bool { return s != "troupe" && s != "kafka" }):
		return fmt.Errorf("invalid value %q for -systems: each must be troupe or kafka", *names)
	}
	if err := p.prepare(ctx, *directory); err != nil {
		return err
	}
	environment, err := rig.DescribeMachine(p.directory, out)
	if err != nil {
		return err
	}
	results := map[string][]result{}
	for number, order := range rig.Rounds(*rounds, systems) {
		for _, system := range order {
			began := time.Now()
			res, err := p.measure(ctx, system, number)
			if err != nil {
				return fmt.Errorf("%s, round %d: %w; logs are in %s", system, number, err, p.directory)
			}
			fmt.Fprintf(out, "round %d, %s: paused %.2f s at the join, %.2f s at the kill; took %.0f s\n",
				number, system, slices.Max(res.Join).Seconds(), slices.Max(res.Kill).Seconds(), time.Since(began).Seconds())
			results[system] = append(results[system], res)
		}
	}
	return errors.Join(writeTable(out, systems, results), rig.WriteJSON(p.directory, "streams.json",
		map[string]any{"environment": environment, "guarantee": p.guarantee, "rounds": results}))
}

func (p *plan) prepare(ctx context.Context, directory string) (err error) {
	if p.directory, err = rig.ResultsDirectory(directory); err != nil {
		return err
	}
	if p.jars, err = rig.FetchJars(ctx, p.cache, "streams-"+launch.KafkaVersion, pom); err != nil {
		return err
	}
	p.program = filepath.Join(p.directory, "Counter.java")
	return os.WriteFile(p.program, counterProgram, 0o644)
}

// writeTable prints the median and the range of each figure.
func writeTable(out io.Writer, systems []string, results map[string][]result) error {
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintf(w, "\nseconds: median (range)\t%s\n", strings.Join(systems, "\t"))
	for _, row := range []struct {
		name   string
		figure func(result) time.Duration
	}{
		{"undisturbed: longest pause", func(r result) time.Duration { return slices.Max(r.Steady) }},
		{"join: longest pause", func(r result) time.Duration { return slices.Max(r.Join) }},
		{"join: until the third instance works", func(r result) time.Duration { return r.Moved }},
		{"kill: longest pause", func(r result) time.Duration { return slices.Max(r.Kill) }},
		{"kill: pause of the least affected task", func(r result) time.Duration { return slices.Min(r.Kill) }},
	} {
		fmt.Fprint(w, row.name)
		for _, system := range systems {
			var all []float64
			for _, r := range results[system] {
				all = append(all, row.figure(r).Seconds())
			}
			fmt.Fprintf(w, "\t%.2f (%.2f to %.2f)", stats.Median(all), slices.Min(all), slices.Max(all))
		}
		fmt.Fprintln(w)
	}
	return w.Flush()
}
