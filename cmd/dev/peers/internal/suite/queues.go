package suite

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// shareProperties lets a single Kafka broker create its internal topics. It also shortens the time to
// join a share group, which is not measured: Kafka assigns partitions only in a later heartbeat.
const shareProperties = `offsets.topic.replication.factor=%[1]d
share.coordinator.state.topic.replication.factor=%[1]d
share.coordinator.state.topic.min.isr=%[2]d
group.share.min.heartbeat.interval.ms=100
group.share.heartbeat.interval.ms=200
group.share.assignment.interval.ms=0
`

// queuePlan holds the flags of `peers queues`.
type queuePlan struct {
	versusPlan
	partitions, consumers  []int
	backlog, memoryBacklog int
}

func parseQueuePlan(arguments []string) (p queuePlan, err error) {
	p.brokers, p.partitions, p.consumers = []int{1, 3}, []int{1, 6}, []int{1, 6}
	flags := flag.NewFlagSet("peers queues", flag.ContinueOnError)
	flags.StringVar(&p.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars")
	out := flags.String("out", "", "directory for data, raw results and logs (default: a new temporary directory)")
	all := []string{results.Troupe, results.Kafka, results.KafkaFsync}
	systems := flags.String("systems", strings.Join(all, ","), "comma-separated systems to measure")
	flags.Func("brokers", "comma-separated cluster sizes (default 1,3)", positiveList(&p.brokers))
	flags.Func("partitions", "comma-separated numbers of partitions (default 1,6)", positiveList(&p.partitions))
	flags.Func("consumers", "comma-separated numbers of consumers (default 1,6)", positiveList(&p.consumers))
	flags.IntVar(&p.rounds, "rounds", 3, "number of throughput rounds; 0 skips the throughput test")
	flags.DurationVar(&p.duration, "round", time.Second, "approximate duration of each measurement in a round")
	flags.DurationVar(&p.warmUp, "warm-up", 15*time.Second, "how long Kafka is warmed up, per broker")
	flags.DurationVar(&p.profile, "profile", 0, "for each workload, profile Troupe's brokers for this long")
	flags.IntVar(&p.backlog, "backlog", 2_000_000, "records in each topic of the throughput test")
	flags.IntVar(&p.memoryBacklog, "memory-backlog", 10_000_000, "largest backlog of the memory test; 0 skips it")
	if err := flags.Parse(arguments); err != nil {
		return p, err
	}
	p.systems = strings.Split(*systems, ",")
	switch {
	case flags.NArg() > 0:
		return p, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case slices.ContainsFunc(p.systems, func(s string) bool { return !slices.Contains(all, s) }):
		return p, fmt.Errorf("-systems accepts only these names: %s", strings.Join(all, ", "))
	case p.rounds < 0 || p.warmUp < 0 || p.duration <= 0 || p.backlog < 2*minShareRecords:
		return p, fmt.Errorf("-rounds and -warm-up must not be negative, -round must be positive, "+
			"and -backlog must be at least %d", 2*minShareRecords)
	case p.profile < 0 || p.profile%time.Second != 0:
		return p, errors.New("-profile must be whole seconds")
	case p.memoryBacklog != 0 && p.memoryBacklog < smallBacklog:
		return p, fmt.Errorf("-memory-backlog must be 0 or at least %d", smallBacklog)
	}
	p.directory, err = rig.ResultsDirectory(*out)
	return p, err
}

// positiveList returns a function for flag.Func that parses comma-separated positive numbers.
func positiveList(list *[]int) func(string) error {
	return func(text string) error {
		*list = nil
		for word := range strings.SplitSeq(text, ",") {
			n, err := strconv.Atoi(word)
			if err != nil || n < 1 || n > 99 {
				return fmt.Errorf("%q is not a number from 1 to 99", word)
			}
			*list = append(*list, n)
		}
		return nil
	}
}

// Queues compares the throughput of share groups on Troupe and Kafka, and then measures Troupe's
// memory for growing backlogs.
func Queues(ctx context.Context, arguments []string, out io.Writer) (err error) {
	p, err := parseQueuePlan(arguments)
	if err != nil {
		return err
	}
	var report struct {
		Environment bench.Environment `json:"environment"`
		Throughput  []queueComparison `json:"throughput"`
		Memory      []queueMemory     `json:"memory"`
	}
	if report.Environment, err = rig.DescribeMachine(p.directory, out); err != nil {
		return err
	}
	tool, err := startSharePerf(ctx, p.cache, p.directory)
	if err != nil {
		return err
	}
	began := time.Now()
	for _, size := range p.brokers {
		if p.rounds > 0 && err == nil {
			s := &queueSuite{plan: &p, tool: tool, suite: suite{versusPlan: p.versusPlan, size: size, progress: out, began: began,
				kafkaProperties: fmt.Sprintf(shareProperties, size, size/2+1)}}
			err = s.compare(ctx)
			report.Throughput = append(report.Throughput, s.comparisons...)
		}
	}
	err = errors.Join(err, writeQueueComparisons(out, p.systems, report.Throughput))
	if p.memoryBacklog > 0 && err == nil {
		report.Memory, err = p.measureMemory(ctx, tool, out)
	}
	return errors.Join(err, tool.close(), rig.WriteJSON(p.directory, "queues.json", report))
}

// queueComparison has the rounds of one workload, by system.
type queueComparison struct {
	Brokers    int                     `json:"brokers"`
	Partitions int                     `json:"partitions"`
	Consumers  int                     `json:"consumers"`
	Rounds     map[string][]queueRound `json:"rounds"`
}

// queueRound is one measurement of one system. The CPU times cover the whole run.
type queueRound struct {
	shareRun
	BrokerCPU float64       `json:"broker_cpu_seconds"` // without JITCPU
	JITCPU    float64       `json:"jit_cpu_seconds"`
	ClientCPU float64       `json:"client_cpu_seconds"`
	Machine   bench.Machine `json:"machine"`
}

// queueSuite runs the workloads for one cluster size.
type queueSuite struct {
	suite
	plan        *queuePlan
	tool        *sharePerf
	comparisons []queueComparison
	// records is how many a system's next run consumes, so that it lasts about as long as planned.
	records map[*contender]int
	// stateFsyncs reports whether Kafka's share coordinator is set to fsync.
	stateFsyncs bool
}

// minShareRecords is the size of a system's first run, and the minimum for later ones.
const minShareRecords = 100_000

func (s *queueSuite) compare(ctx context.Context) (err error) {
	defer func() {
		for _, c := range s.clusters {
			err = errors.Join(err, c.Close())
		}
	}()
	if err := s.start(ctx); err != nil {
		return err
	}
	s.records, s.warmUpLeft = map[*contender]int{}, time.Duration(s.size)*s.warmUp
	var all []queueComparison
	for _, partitions := range s.plan.partitions {
		for _, c := range s.clusters {
			topic := s.topic(partitions)
			if err := topic.Create(ctx, c.Seeds); err != nil {
				return err
			}
			if err := topic.Fill(ctx, c.Seeds, 0, s.plan.backlog, false); err != nil {
				return err
			}
		}
		for _, consumers := range s.plan.consumers {
			all = append(all, queueComparison{s.size, partitions, consumers, map[string][]queueRound{}})
		}
	}
	s.logf("x%d wrote the backlogs", s.size)
	if err := s.warmAll(ctx, all); err != nil {
		return err
	}
	for _, w := range all {
		if err := s.runRounds(ctx, w); err != nil {
			return err
		}
		s.comparisons = append(s.comparisons, w)
	}
	return nil
}

func (s *queueSuite) topic(partitions int) workload.Topic {
	return workload.Topic{Name: fmt.Sprint("jobs-", partitions), Partitions: partitions, Replicas: s.size}
}

// warmAll runs the workloads in turn without counting them: at least once on each cluster, and on
// Kafka until s.warmUpLeft is used up.
func (s *queueSuite) warmAll(ctx context.Context, all []queueComparison) error {
	s.tool.process().ReniceCompilers(-10)
	defer s.tool.process().ReniceCompilers(0)
	warm := map[*rig.Cluster]bool{}
	for _, c := range s.contenders {
		if warm[c.cluster] {
			continue
		}
		warm[c.cluster] = true
		c.cluster.ReniceCompilers(-10)
		defer c.cluster.ReniceCompilers(0)
		began := time.Now()
		for i := 0; i < len(all) || c.isKafka() && time.Since(began) < s.warmUpLeft; i++ {
			if _, err := s.consume(ctx, c, all[i%len(all)], "warm-up"); err != nil {
				return err
			}
		}
	}
	return nil
}

// runRounds runs every system once per round, and reverses the order after each round.
func (s *queueSuite) runRounds(ctx context.Context, w queueComparison) error {
	for _, order := range rig.Rounds(s.rounds, s.contenders) {
		for _, c := range order {
			if err := s.setFsync(ctx, c); err != nil {
				return err
			}
			s.settle()
			round, err := s.consume(ctx, c, w, "round")
			if err != nil {
				return err
			}
			w.Rounds[c.name] = append(w.Rounds[c.name], round)
		}
	}
	if i := slices.Index(s.systems, results.Troupe); i >= 0 && s.profile > 0 {
		prefix := filepath.Join(s.directory, fmt.Sprintf("queues-x%d-p%d-c%d", w.Brokers, w.Partitions, w.Consumers))
		return s.contenders[i].cluster.SaveProfiles(ctx, prefix, s.profile, func() (err error) {
			for began := time.Now(); time.Since(began) < s.profile && err == nil; {
				_, err = s.consume(ctx, s.contenders[i], w, "profile")
			}
			return err
		})
	}
	return nil
}

// setFsync makes Kafka fsync every write of share group state, or none. Both variants run on the same
// JVMs. The topic exists after the first run.
func (s *queueSuite) setFsync(ctx context.Context, c *contender) error {
	wanted := c.name == results.KafkaFsync
	if !c.isKafka() || wanted == s.stateFsyncs {
		return nil
	}
	s.stateFsyncs = wanted
	messages := "9223372036854775807" // Kafka's default
	if wanted {
		messages = "1"
	}
	return workload.SetConfigs(ctx, c.cluster.Seeds, kmsg.ConfigResourceTypeTopic, "__share_group_state",
		map[string]string{"flush.messages": messages})
}

// consume measures one run. It leaves a quarter of the backlog, so that no partition runs out of
// records while the others still have some.
func (s *queueSuite) consume(ctx context.Context, c *contender, w queueComparison, phase string) (queueRound, error) {
	records := min(max(s.records[c], minShareRecords), s.plan.backlog*3/4)
	machine, brokers, jit, client := bench.Watch(), c.cluster.CPU(), c.cluster.JITCPU(), s.tool.process().CPU()
	run, err := s.tool.consume(ctx, c.cluster, s.topic(w.Partitions), w.Consumers, records, "")
	if err != nil {
		return queueRound{}, fmt.Errorf("%s: %w", c.name, err)
	}
	jit = max(c.cluster.JITCPU()-jit, 0)
	round := queueRound{run, c.cluster.CPU() - brokers - jit, jit, s.tool.process().CPU() - client, machine()}
	// Some records are consumed while other consumers still join.
	s.records[c] = int(run.rate()*s.duration.Seconds() + float64(run.Consumed) - run.Records)
	if run.Seconds == 0 {
		s.records[c] = 2 * records
	}
	s.logf("x%d %-7s %d partitions, %d consumers: %-11s %8.0f records/s for %.1f s; JIT %.2f s",
		s.size, phase, w.Partitions, w.Consumers, c.name, run.rate(), run.Seconds, jit)
	return round, nil
}

func writeQueueComparisons(out io.Writer, systems []string, all []queueComparison) error {
	if len(all) == 0 {
		return nil
	}
	fmt.Fprintf(out, "\nShareConsumerPerformance, records of %d bytes in batches of %d KiB; medians of %d rounds\n"+
		"RECORDS/s excludes the time to join the group, and WITH JOIN includes it. CPU times are per record.\n",
		workload.BacklogValueBytes, workload.BacklogBatchBytes>>10, len(all[0].Rounds[systems[0]]))
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "BROKERS\tPARTITIONS\tCONSUMERS\tSYSTEM\tRECORDS/s\tWITH JOIN\tBROKER µs\tCLIENT µs\tSTEAL %\tTROUPE/THIS")
	for _, c := range all {
		for _, system := range systems {
			rounds := c.Rounds[system]
			fmt.Fprintf(table, "%d\t%d\t%d\t%s\t%.0f\t%.0f\t%.2f\t%.2f\t%.1f\t%s\n", c.Brokers, c.Partitions, c.Consumers, system,
				rig.MeasuredMedian(rounds, queueRound.rate), rig.MeasuredMedian(rounds, func(r queueRound) float64 { return r.ToolRate }),
				rig.MeasuredMedian(rounds, func(r queueRound) float64 { return 1e6 * r.BrokerCPU / float64(r.Consumed) }),
				rig.MeasuredMedian(rounds, func(r queueRound) float64 { return 1e6 * r.ClientCPU / float64(r.Consumed) }),
				rig.MeasuredMedian(rounds, func(r queueRound) float64 { return 100 * r.Machine.Stolen }), c.ratio(system))
		}
	}
	return table.Flush()
}

// ratio returns the median and the range of Troupe's throughput divided by a system's in the same round.
func (c queueComparison) ratio(system string) string {
	var all []float64
	for i, troupeSystem := range c.Rounds[results.Troupe] {
		if theirs := c.Rounds[system][i]; troupeSystem.rate() > 0 && theirs.rate() > 0 {
			all = append(all, troupeSystem.rate()/theirs.rate())
		}
	}
	if system == results.Troupe || len(all) == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", stats.Median(all), slices.Min(all), slices.Max(all))
}
