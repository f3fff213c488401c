package suite

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
)

// versusPlan holds the flags of `peers kafka`.
type versusPlan struct {
	troupe, before, cache, directory string
	systems                          []string
	workloads                        []workload.Workload
	brokers                          []int
	rounds                           int
	duration, warmUp, profile        time.Duration
	tls                              bool
	encryption                       rig.Encryption
}

func parseVersus(arguments []string) (p versusPlan, err error) {
	flags := flag.NewFlagSet("peers kafka", flag.ContinueOnError)
	flags.StringVar(&p.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&p.before, "before", "", "path to a second troupe binary to measure, as the system \"before\"")
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars")
	flags.StringVar(&p.directory, "out", "", "directory for data, results and logs (default: a new temporary directory)")
	systems := flags.String("systems", "troupe,kafka,kafka-fsync,ceiling",
		"systems to measure; ceiling is a server that only acknowledges")
	workloads := flags.String("workloads", "all",
		"workloads to run: all; replayed; the kinds write, long, follow, single, read and latency; or "+workload.Names())
	brokers := flags.String("brokers", "1,3", "cluster sizes; the replication factor equals the size")
	flags.BoolVar(&p.tls, "tls", false, "connect to all systems with TLS 1.3 and AES-128-GCM")
	flags.IntVar(&p.rounds, "rounds", 5, "number of rounds; each runs every system once")
	flags.DurationVar(&p.duration, "duration", 3*time.Second, "duration of a run; latency runs take twice as long")
	flags.DurationVar(&p.warmUp, "warm-up", 15*time.Second,
		"max Kafka warm-up time per workload; a new cluster gets an extra four times this value per broker, "+
			"and unused time carries over")
	flags.DurationVar(&p.profile, "profile", 0,
		"after each workload, save Troupe's CPU and allocation profiles from an extra run of this duration")
	if err := flags.Parse(arguments); err != nil {
		return p, err
	}
	if flags.NArg() > 0 || p.rounds < 1 || p.duration <= 0 || p.warmUp < 0 || p.profile < 0 || p.profile%time.Second != 0 {
		return p, errors.New("`peers kafka` takes no positional arguments; -rounds and -duration must be positive, " +
			"-warm-up must not be negative, and -profile must be whole seconds")
	}
	for name := range strings.SplitSeq(*systems, ",") {
		if !slices.Contains([]string{results.Troupe, results.Kafka, results.KafkaFsync, results.Ceiling}, name) ||
			slices.Contains(p.systems, name) {
			return p, fmt.Errorf("unknown or repeated system %q; choose from troupe, kafka, kafka-fsync and ceiling", name)
		}
		p.systems = append(p.systems, name)
	}
	if p.before != "" {
		p.systems = append(p.systems, results.Before)
	}
	for word := range strings.SplitSeq(*brokers, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 || n > 5 {
			return p, fmt.Errorf("invalid cluster size %q; use 1 to 5", word)
		}
		p.brokers = append(p.brokers, n)
	}
	p.workloads, err = workload.Select(*workloads)
	return p, err
}

// Versus compares Troupe with Kafka, or with another build of Troupe. Progress goes to standard
// error. The results file is saved after every workload, so an interrupted run keeps its results.
func Versus(ctx context.Context, arguments []string, out io.Writer) error {
	p, err := parseVersus(arguments)
	if err != nil {
		return err
	}
	if p.directory, err = rig.ResultsDirectory(p.directory); err != nil {
		return err
	}
	// The client shares the CPUs with the brokers, so it trades memory for fewer collections.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	report := &results.Report{Environment: bench.Observe(p.directory), KafkaVersion: launch.KafkaVersion}
	if slices.Contains(p.systems, results.Kafka) || slices.Contains(p.systems, results.KafkaFsync) {
		if report.Java = rig.JavaVersion(ctx); p.tls && report.Java < rig.MinTLSJava {
			return fmt.Errorf("-tls needs Java %d or newer first in PATH; with make, set JDK=directory", rig.MinTLSJava)
		}
	}
	if p.tls {
		report.CipherSuite = tls.CipherSuiteName(rig.CipherSuite)
		if p.encryption, err = rig.NewEncryption(p.directory); err != nil {
			return err
		}
	}
	path := filepath.Join(p.directory, "kafka.json")
	for _, brokers := range p.brokers {
		s := &suite{versusPlan: p, size: brokers, progress: os.Stderr, began: time.Now()}
		if failed := s.run(ctx, func(series results.Series) error {
			report.Series = append(report.Series, series)
			return report.Save(path)
		}); failed != nil && ctx.Err() == nil {
			err = errors.Join(err, fmt.Errorf("%d brokers: %w", brokers, failed))
		} else if failed != nil {
			return ctx.Err()
		}
	}
	fmt.Fprintln(os.Stderr, "results and logs:", p.directory)
	if len(report.Series) == 0 {
		return err
	}
	return errors.Join(err, publish(report, filepath.Join(p.directory, "kafka.svg"), out))
}

// Report prints the table and draws the chart from the results files of earlier runs.
func Report(_ context.Context, arguments []string, out io.Writer) error {
	flags := flag.NewFlagSet("peers report", flag.ContinueOnError)
	chart := flags.String("chart", "", "path of the SVG chart to write (default: no chart)")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if flags.NArg() == 0 {
		return errors.New("usage: peers report [-chart FILE.svg] kafka.json [kafka.json ...]")
	}
	report, err := results.Load(flags.Args()...)
	if err != nil {
		return err
	}
	return publish(report, *chart, out)
}

// publish prints the table, and writes the chart if there is a path and a comparison with Kafka.
func publish(report *results.Report, chartPath string, out io.Writer) error {
	if _, err := io.WriteString(out, report.Table()); err != nil {
		return err
	}
	if chart := report.Chart(); chart != "" && chartPath != "" {
		return os.WriteFile(chartPath, []byte(chart), 0o644)
	}
	return nil
}
