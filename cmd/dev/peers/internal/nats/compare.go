package nats

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
)

// report is the content of peers.json.
type report struct {
	Environment bench.Environment `json:"environment"`
	Rate        float64           `json:"rate_of_latencies_per_second"`
	Outcomes    [][]outcome       `json:"outcomes"` // of each system, round by round
}

// Compare measures Troupe and NATS JetStream, each with its own client, and prints the table.
func Compare(ctx context.Context, arguments []string, out io.Writer) error {
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	nats := flags.String("nats-server", "bin/nats-server", "path to the nats-server binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars")
	results := flags.String("out", "", "directory for raw results and logs (default: a new temporary directory)")
	seconds := flags.Float64("seconds", 8, "duration of each run")
	rate := flags.Float64("rate", 20_000, "records per second for the latency runs")
	rounds := flags.Int("rounds", 1, "number of times to measure each system; medians are reported")
	only := flags.String("only", "", "measure only Troupe and the systems whose name contains this text")
	beside := flags.Bool("beside-kafka", false,
		"start Kafka and run the given command instead of measuring; the word KAFKA in the command is replaced by "+
			"Kafka's address, JARS by its class path, and PID by the last broker's process ID")
	brokers := flags.Int("kafka-brokers", 1, "number of brokers for --beside-kafka")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if *beside {
		return rig.BesideKafka(ctx, &rig.Kafka{Cache: *cache, Rules: true}, *brokers, flags.Args(), out)
	}
	if strings.Contains(*only, "kafka") {
		return errors.New("the comparison with Kafka is `peers kafka`")
	}
	directory, err := rig.ResultsDirectory(*results)
	if err != nil {
		return err
	}
	r := report{Environment: bench.Observe(directory), Rate: *rate}
	if r.Environment.Fsync, err = bench.ProbeFsync(directory); err != nil {
		return err
	}
	e := r.Environment
	fmt.Fprintf(out, "%s, %d cores, kernel %s, %s on %s, fsync median %.3f ms, load average %.1f\n"+
		"records of 100 random bytes, 6 partitions, replication factor 1, 256 KiB batches, linger 5 ms, "+
		"acks=all, over loopback\n\n",
		e.CPU, e.Cores, e.Kernel, directory, e.Filesystem, e.Fsync.MedianMS, e.LoadAverage)
	var systems []system
	for _, s := range []system{&troupeSystem{*troupe}, &jetStream{*nats, true}, &jetStream{*nats, false}} {
		if strings.HasPrefix(s.name(), "troupe") || strings.Contains(s.name(), *only) {
			systems = append(systems, s)
		}
	}
	r.Outcomes = make([][]outcome, len(systems))
	for round := range max(*rounds, 1) {
		for i, s := range systems {
			p := plan{directory: filepath.Join(directory, fmt.Sprintf("%s-%d", s.name(), round+1)), partitions: 6, bytes: 100, rate: *rate,
				duration: time.Duration(*seconds * float64(time.Second))}
			fmt.Fprintf(out, "measuring %s", s.name())
			got, err := measure(ctx, s, p)
			fmt.Fprintf(out, " (%v)\n", got.Machine)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				got.Problem = err.Error()
			}
			r.Outcomes[i] = append(r.Outcomes[i], got)
		}
	}
	fmt.Fprintln(out)
	return errors.Join(rig.WriteJSON(directory, "peers.json", r), writeTable(out, r.Outcomes, *rate),
		writeLegend(out, directory))
}

// writeLegend explains the table.
func writeLegend(out io.Writer, directory string) error {
	_, err := fmt.Fprintf(out, `
OURS/THEIRS is Troupe's throughput divided by the throughput in the row. Each system has its own client, so the ratio
also reflects the difference between the clients.
PRODUCED/s and CONSUMED/s are max throughput. Consumers read the records just produced.
Latency is measured from the scheduled send time to the acknowledgement.
Raw results: %s
`, directory)
	return err
}

// measure runs one system in its own directory, and then deletes its data but not its results.
func measure(ctx context.Context, s system, p plan) (outcome, error) {
	if err := os.MkdirAll(p.directory, 0o755); err != nil {
		return outcome{}, err
	}
	seen := bench.Watch()
	got, err := s.measure(ctx, p)
	got.Machine = seen()
	return got, errors.Join(err, os.RemoveAll(filepath.Join(p.directory, "data")), os.RemoveAll(filepath.Join(p.directory, "jetstream")))
}
