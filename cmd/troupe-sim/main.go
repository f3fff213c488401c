package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"troupe/simulation"
	"troupe/simulation/real"
)

// flags holds the command-line flags.
type flags struct {
	seed             uint64
	seeds            int
	length           time.Duration
	nodes            int
	disk             string
	compaction       string
	compactionMode   simulation.CompactionMode
	transactions     string
	transactionMode  simulation.TransactionMode
	queues           string
	queueMode        simulation.QueueMode
	trace            bool
	checkDeterminism bool
	failFast         bool
	json             bool
	jobs             int
	study            string
	worker           bool
	real             float64
	growth           bool
	upgrade          bool
	released         bool
	fromLast         bool
	fromLevel        int
	faults           string
	only             string
	operations       string
	shrink           int
	scenario         string
	text             string            // of the scenario
	choice           simulation.Choice // parsed from faults, only and operations
	program          string
	loopback         bool
}

func main() {
	// A simulation creates much garbage and has a small live heap. Collecting less often makes it a
	// fifth faster.
	debug.SetGCPercent(400)
	if err := command().Execute(); err != nil {
		fmt.Fprintln(os.Stderr, "troupe-sim:", err)
		var usage *usageError
		if errors.As(err, &usage) {
			os.Exit(2)
		}
		os.Exit(1)
	}
}

func command() *cobra.Command {
	var f flags
	c := &cobra.Command{
		Use:           "troupe-sim",
		Short:         "Inject faults into a simulated cluster and check its invariants",
		Long:          manual,
		Example:       examples,
		Args:          func(c *cobra.Command, arguments []string) error { return asUsageError(cobra.NoArgs(c, arguments)) },
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(c *cobra.Command, _ []string) error {
			p := printer{out: c.OutOrStdout(), json: f.json}
			switch list {
			case f.faults:
				p.faults()
				return nil
			case f.scenario:
				p.scenario()
				return nil
			}
			if err := f.choose(c); err != nil {
				return err
			}
			if err := f.readScenario(c); err != nil {
				return err
			}
			if f.json && !c.Flags().Changed("shrink") {
				f.shrink = 0
			}
			switch {
			case f.worker:
				return work(c.InOrStdin(), c.OutOrStdout())
			case f.study != "":
				return f.runStudy(p)
			case c.Flags().Changed("real"):
				return f.torture(p, c.Flags().Changed("seed"))
			case f.growth:
				return f.processes(p, c.Flags().Changed("seed"), quietTime, real.Grow)
			case f.upgrade:
				return f.processes(p, c.Flags().Changed("seed"), quietTime/5, real.Upgrade)
			case c.Flags().Changed("seeds"):
				return f.many(p)
			}
			return f.one(p)
		},
	}
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return asUsageError(err) })
	f.declare(c)
	return c
}

// declare defines the flags.
func (f *flags) declare(c *cobra.Command) {
	c.Flags().Uint64Var(&f.seed, "seed", 0, "seed of the run, or the first seed with --seeds")
	c.Flags().IntVar(&f.seeds, "seeds", 1, "number of seeds to run")
	c.Flags().DurationVar(&f.length, "length", simulation.DefaultLength,
		"simulated time under load and faults, per seed")
	c.Flags().IntVar(&f.nodes, "nodes", 0, "number of brokers; 0 lets each seed choose")
	c.Flags().StringVar(&f.faults, "faults", everything,
		"fault `KINDS` to inject: all, none or comma-separated names; --faults list prints the names")
	c.Flags().StringVar(&f.only, "only", everything,
		"individual faults to inject, as KIND:NUMBERS, such as crash:1,lost-frame:3-5")
	c.Flags().StringVar(&f.operations, "operations", everything,
		"client operations to run, as CLIENT:NUMBERS, numbered from 1 for each client; "+
			"for example, producer-a:1-9,trimmer:2 runs operations 1 to 9 of producer-a and operation 2 of trimmer")
	c.Flags().IntVar(&f.shrink, "shrink", 300,
		"max runs to spend shrinking the first failing seed; 0 disables shrinking (with --json, the default is 0)")
	c.Flags().StringVar(&f.scenario, "scenario", "",
		"run the scenario in `FILE` instead of random faults and load; --scenario list prints the syntax")
	c.Flags().StringVar(&f.disk, "disk", diskTwin,
		"log storage: twin (an in-memory model) or real (the production wal, on an in-memory file system)")
	c.Flags().StringVar(&f.compaction, "compaction", "auto",
		"when to use compacted topics: auto (1 seed in 5), always or never; compacted topics imply --disk real")
	c.Flags().StringVar(&f.transactions, "transactions", "auto",
		"when to use transactional clients: auto (1 seed in 4), always or never")
	c.Flags().StringVar(&f.queues, "queues", "auto", "when to use work queues: auto (1 seed in 4), always or never")
	c.Flags().BoolVar(&f.trace, "trace", false, "print a trace of events")
	c.Flags().BoolVar(&f.checkDeterminism, "check-determinism", false, "run every seed twice, in two processes, and compare the hashes")
	c.Flags().BoolVar(&f.failFast, "fail-fast", false, "stop at the first seed that violates an invariant")
	c.Flags().BoolVar(&f.json, "json", false, "print reports as JSON, one per line")
	c.Flags().IntVar(&f.jobs, "jobs", runtime.GOMAXPROCS(0), "number of worker processes")
	c.Flags().StringVar(&f.study, "study", "",
		"measurement to take, over the number of seeds set by --seeds; "+
			"the only choice is failover (write downtime after a leader fails)")
	c.Flags().BoolVar(&f.worker, workerFlag, false, "run the seeds read from standard input")
	_ = c.Flags().MarkHidden(workerFlag)
	c.Flags().Float64Var(&f.real, "real", 0,
		"inject faults into real broker processes for this many `MINUTES`; uses a random seed unless --seed is set")
	c.Flags().BoolVar(&f.growth, "growth", false,
		"under load, grow a cluster from 3 to 5 real broker processes and shrink it back to 3")
	c.Flags().BoolVar(&f.upgrade, "upgrade", false,
		"run rolling upgrades and downgrades between a release and this version, using real broker processes under "+
			"load")
	c.Flags().BoolVar(&f.released, "released", false,
		"with --real or --growth, run a mix of a released version and the current version; "+
			"each broker switches version when it restarts")
	c.Flags().BoolVar(&f.fromLast, "from-last", false,
		"with --upgrade or --released, use the latest release instead of the oldest")
	c.Flags().IntVar(&f.fromLevel, "from-level", 1,
		"with --upgrade or --released, use the release at this feature level: 1, 3 or 9")
	c.MarkFlagsMutuallyExclusive("from-last", "from-level")
	c.Flags().StringVar(&f.program, "troupe", "",
		"broker binary for --real, --growth and --upgrade (default: troupe in the same directory as troupe-sim)")
	c.Flags().BoolVar(&f.loopback, "loopback", false,
		"with --real, --growth or --upgrade, use loopback only: no network namespaces or network partitions")
}

// one runs one seed and prints its full report.
func (f *flags) one(p printer) error {
	var trace io.Writer
	if f.trace {
		trace = p.out
	}
	begun := time.Now()
	j := f.job(f.seed)
	stop := simulation.WatchMemory(func() {
		fmt.Fprintf(os.Stderr, "troupe-sim: seed %d: %v\n", j.Seed, simulation.OutOfMemory())
		os.Exit(1)
	})
	done, err := j.do(trace)
	stop()
	if err != nil {
		return err
	}
	r := done.Report
	took := time.Since(begun)
	p.report(r, took)
	if f.checkDeterminism {
		var hash string
		switch err := f.each([]job{j}, func(other *result) bool { hash = other.hash(); return true }); {
		case err != nil:
			return err
		case hash != r.Hash:
			return fmt.Errorf("seed %d is not deterministic: its hash was %s in one process and %s in another",
				f.seed, r.Hash, hash)
		}
	}
	if r.Violation == nil {
		return nil
	}
	broken := fmt.Errorf("%w\nreplay: %s", r.Violation, r.Replay())
	return errors.Join(broken, f.shrunk(p, r))
}

// job returns the job for a seed with the given flags.
func (f *flags) job(seed uint64) job {
	return job{
		Seed: seed, Length: int64(f.length), Nodes: f.nodes, RealDisk: f.disk == diskReal, Choice: f.choice, Scenario: f.scenario, Text: f.text,
		Compaction: f.compactionMode, Transactions: f.transactionMode, Queues: f.queueMode,
	}
}
