package transactions

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// txnPartitions is the number of partitions of the throughput test's topic.
const txnPartitions = 6

// txnProducerCounts are the numbers of concurrent producers that are measured.
var txnProducerCounts = []int{1, 64}

// txnPlan holds the flags of `peers transactions`.
type txnPlan struct {
	troupe, cache, directory string
	rounds                   int
	round, warmUp, limit     time.Duration
	total                    int64
}

// Run compares the transaction throughput of Troupe and Kafka, and then follows Troupe's
// memory over many transactions.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	var p txnPlan
	flags := flag.NewFlagSet("peers transactions", flag.ContinueOnError)
	flags.StringVar(&p.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars")
	results := flags.String("out", "", "directory for data, raw results and logs (default: a new temporary directory)")
	flags.IntVar(&p.rounds, "rounds", 5, "number of throughput rounds; 0 skips the throughput test")
	flags.DurationVar(&p.round, "round", 2*time.Second, "duration of each measurement in a round")
	flags.DurationVar(&p.warmUp, "warm-up", 40*time.Second, "how long Kafka is warmed up; Troupe gets a quarter of it")
	flags.Int64Var(&p.total, "transactions", 1_000_000, "number of transactions in the memory test; 0 skips it")
	flags.DurationVar(&p.limit, "limit", 200*time.Second, "max time for the transactions of the memory test")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if flags.NArg() > 0 || p.rounds < 0 || p.total < 0 || p.warmUp < 0 || p.round <= 0 || p.limit <= 0 {
		return errors.New("`peers transactions` takes no positional arguments; -round and -limit must be positive, " +
			"and no flag may be negative")
	}
	if p.directory, err = rig.ResultsDirectory(*results); err != nil {
		return err
	}
	var report struct {
		Environment bench.Environment `json:"environment"`
		Throughput  []txnComparison   `json:"throughput"`
		Memory      []txnSample       `json:"memory"`
	}
	if report.Environment, err = rig.DescribeMachine(p.directory, out); err != nil {
		return err
	}
	if p.rounds > 0 {
		report.Throughput, err = p.compare(ctx, out)
	}
	if p.total > 0 && err == nil {
		report.Memory, err = p.followMemory(ctx, out)
	}
	return errors.Join(err, rig.WriteJSON(p.directory, "transactions.json", report))
}

// txnServer is a running server with a topic and producers.
type txnServer struct {
	frames    rig.Frames
	directory string
	process   *rig.Server
	producers *txnProducers
}

// open starts a server on an empty directory. The caller must call close, even after an error.
func (s *txnServer) open(ctx context.Context, partitions int32, producers int) (err error) {
	if err := errors.Join(os.RemoveAll(s.data()), os.MkdirAll(s.directory, 0o755)); err != nil {
		return err
	}
	if s.process, err = s.frames.Start(ctx, s.directory); err != nil {
		return err
	}
	if err := s.frames.Create(ctx, txnTopic, int(partitions)); err != nil {
		return err
	}
	s.producers = &txnProducers{partitions: partitions}
	return s.producers.connect(ctx, s.frames.Address, producers)
}

func (s *txnServer) data() string { return filepath.Join(s.directory, "data") }

func (s *txnServer) stop() {
	if s.producers != nil {
		s.producers.close()
	}
	if s.process != nil {
		s.process.Stop()
		s.process = nil
	}
}

// close stops the server and deletes its data.
func (s *txnServer) close() error {
	s.stop()
	return os.RemoveAll(s.data())
}

func (s *txnServer) usage() bench.Process {
	p, _ := bench.LookAt(s.process.PID()) // zero without /proc
	return p
}

// txnRound is one measurement of one server.
type txnRound struct {
	PerSecond float64       `json:"transactions_per_second"`
	P50MS     float64       `json:"p50_ms"`
	P99MS     float64       `json:"p99_ms"`
	ServerUS  float64       `json:"server_cpu_us_per_transaction"`
	Machine   bench.Machine `json:"machine"`
}

// measure has some of the producers commit transactions for a while.
func (s *txnServer) measure(ctx context.Context, producers int, d time.Duration) (txnRound, error) {
	syscall.Sync() // Kafka does not fsync, and its write-back must not slow the next measurement
	seen, before, began := bench.Watch(), s.usage(), time.Now()
	latencies, err := s.producers.run(ctx, producers, func(int64) (more, commit bool) { return time.Since(began) < d, true })
	took := time.Since(began)
	if err != nil || len(latencies) == 0 {
		return txnRound{}, err
	}
	slices.Sort(latencies)
	n := len(latencies)
	return txnRound{
		PerSecond: float64(n) / took.Seconds(), Machine: seen(),
		P50MS: latencies[n/2].Seconds() * 1e3, P99MS: latencies[n*99/100].Seconds() * 1e3,
		ServerUS: (s.usage().Seconds - before.Seconds) * 1e6 / float64(n),
	}, nil
}

// txnComparison has the rounds for one number of producers.
type txnComparison struct {
	Producers int        `json:"producers"`
	Troupe    []txnRound `json:"troupe"`
	Kafka     []txnRound `json:"kafka"`
}

// compare runs both servers at once and measures them in turns.
func (p *txnPlan) compare(ctx context.Context, out io.Writer) (all []txnComparison, err error) {
	peak := slices.Max(txnProducerCounts)
	troupeSystem := &txnServer{frames: rig.Frames{Server: &rig.TroupeServer{Binary: p.troupe}}, directory: filepath.Join(p.directory, "transactions-troupe")}
	// The other comparisons use one state partition, but Kafka's default is 50.
	kafka := &rig.KafkaServer{Kafka: rig.Kafka{Cache: p.cache, Extra: "transaction.state.log.num.partitions=50\n"}}
	theirs := &txnServer{frames: rig.Frames{Server: kafka}, directory: filepath.Join(p.directory, "transactions-kafka")}
	defer func() { err = errors.Join(err, troupeSystem.close(), theirs.close()) }()
	each := func(order []*txnServer, do func(*txnServer) error) error {
		for _, s := range order {
			if err := do(s); err != nil {
				return fmt.Errorf("%s: %w", s.frames.Label().System, err)
			}
		}
		return nil
	}
	order, warmUp := []*txnServer{theirs, troupeSystem}, map[*txnServer]time.Duration{troupeSystem: p.warmUp / 4, theirs: p.warmUp}
	if err := each(order, func(s *txnServer) error {
		if err := s.open(ctx, txnPartitions, peak); err != nil {
			return err
		}
		_, err := s.measure(ctx, peak, warmUp[s])
		return err
	}); err != nil {
		return nil, err
	}
	all = make([]txnComparison, len(txnProducerCounts))
	for _, order := range rig.Rounds(p.rounds, []*txnServer{troupeSystem, theirs}) {
		for i, producers := range txnProducerCounts {
			got := map[*txnServer]txnRound{}
			if err := each(order, func(s *txnServer) (err error) {
				got[s], err = s.measure(ctx, producers, p.round)
				return err
			}); err != nil {
				return nil, err
			}
			all[i] = txnComparison{producers, append(all[i].Troupe, got[troupeSystem]), append(all[i].Kafka, got[theirs])}
		}
	}
	if err := each(order, func(s *txnServer) error { return s.producers.verify(ctx, s.frames.Address) }); err != nil {
		return nil, err
	}
	return all, writeTxnComparisons(out, all)
}

// ratios returns Troupe's throughput divided by Kafka's for each round, sorted.
func (c *txnComparison) ratios() (all []float64) {
	for i := range c.Troupe {
		all = append(all, c.Troupe[i].PerSecond/c.Kafka[i].PerSecond)
	}
	slices.Sort(all)
	return all
}

func writeTxnComparisons(out io.Writer, all []txnComparison) error {
	fmt.Fprintf(out, "\nTransactions of one %d-byte record, %d partitions, one broker; medians of %d rounds\n",
		txnRecordBytes, txnPartitions, len(all[0].Troupe))
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "PRODUCERS\tSYSTEM\tTRANSACTIONS/s\tp50 ms\tp99 ms\tSERVER µs\tSTEAL %\tTROUPE/KAFKA")
	for _, c := range all {
		row := func(system string, rounds []txnRound, last string) {
			fmt.Fprintf(table, "%d\t%s\t%.0f\t%.2f\t%.2f\t%.0f\t%.1f\t%s\n", c.Producers, system,
				rig.MeasuredMedian(rounds, func(r txnRound) float64 { return r.PerSecond }),
				rig.MeasuredMedian(rounds, func(r txnRound) float64 { return r.P50MS }),
				rig.MeasuredMedian(rounds, func(r txnRound) float64 { return r.P99MS }),
				rig.MeasuredMedian(rounds, func(r txnRound) float64 { return r.ServerUS }),
				rig.MeasuredMedian(rounds, func(r txnRound) float64 { return 100 * r.Machine.Stolen }), last)
		}
		ratios := c.ratios()
		row("Troupe (fsync)", c.Troupe, fmt.Sprintf("%.2f (%.2f to %.2f)", stats.Median(ratios), slices.Min(ratios), slices.Max(ratios)))
		row("Kafka "+launch.KafkaVersion+" (no fsync)", c.Kafka, "")
	}
	return table.Flush()
}
