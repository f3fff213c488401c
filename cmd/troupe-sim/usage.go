package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"troupe/simulation"
)

// usageError is an invalid command line, as opposed to a failed run.
type usageError struct{ error }

// Unwrap returns the underlying error.
func (e *usageError) Unwrap() error { return e.error }

// asUsageError wraps an error in a usageError. It returns nil for nil.
func asUsageError(err error) error {
	if err == nil {
		return nil
	}
	return &usageError{err}
}

// The keywords of --faults, --only, --operations and --scenario.
const (
	everything = "all"
	list       = "list"
)

// The values of --disk.
const (
	diskTwin = "twin"
	diskReal = "real"
)

const manual = `troupe-sim is a deterministic simulator. It runs the production broker code on one goroutine, with a
simulated clock, network and disks, injects faults chosen by a seed, and checks invariants. The same seed gives
exactly the same run on any machine.

If a run violates an invariant, the simulator shrinks the run: it removes the faults and client operations that
are not needed to reproduce the violation. It then prints the reduced run and a command to replay it.

Within a run, the faults of each kind are numbered from 1, and so are the operations of each client. --faults,
--only and --operations disable everything they do not name. Disabling one event changes the events after it,
so the numbers in a run's output apply only to the command line that produced them.

A scenario file defines a run. It lists the settings first, then one event per line. Each event starts with its
time. No other faults are injected. After the last line, all faults are healed and the usual invariants are
checked. Use --scenario list for the syntax, and see simulation/scenarios for examples.

Exit codes: 0 all invariants held, 1 an invariant was violated or the run failed, 2 invalid command line.`

const examples = `  troupe-sim --seed 7 --trace                         # run one seed and print its events
  troupe-sim --seeds 500 --nodes 3                    # run seeds 0 to 499 with three brokers
  troupe-sim --seeds 100 --disk real                  # store logs in real files with the production wal
  troupe-sim --seeds 100 --compaction always          # give every seed compacted topics
  troupe-sim --seeds 100 --transactions always        # give every seed transactional clients
  troupe-sim --seeds 100 --queues always              # give every seed work queues
  troupe-sim --faults list                            # list the fault kinds
  troupe-sim --seeds 100 --faults cut-leader,crash    # inject only these fault kinds
  troupe-sim --seed 7 --only crash:1,cut-leader:2     # inject only two of this seed's faults
  troupe-sim --scenario simulation/scenarios/leader_killed.txt --trace
  troupe-sim --scenario FILE --seeds 100              # run a scenario with 100 different schedules`

// choose parses and validates the flags that select faults, operations and workloads.
func (f *flags) choose(c *cobra.Command) error {
	for _, choice := range []string{"faults", "only", "operations", "compaction", "transactions", "queues"} {
		for _, other := range []string{"study", "real", "growth", "upgrade"} {
			if c.Flags().Changed(choice) && c.Flags().Changed(other) {
				return asUsageError(fmt.Errorf("--%s cannot be used with --%s", choice, other))
			}
		}
	}
	var err error
	if f.choice.Faults, err = simulation.ParseFaults(f.faults); err != nil {
		return asUsageError(fmt.Errorf("--faults: %w", err))
	}
	if f.choice.Only, err = simulation.ParseStrikes(f.only); err != nil {
		return asUsageError(fmt.Errorf("--only: %w", err))
	}
	if f.choice.Operations, err = simulation.ParseSelection(f.operations); err != nil {
		return asUsageError(fmt.Errorf("--operations: %w", err))
	}
	if f.disk != diskTwin && f.disk != diskReal {
		return asUsageError(fmt.Errorf("invalid value %q for --disk: must be %q or %q", f.disk, diskTwin, diskReal))
	}
	if f.compactionMode, err = simulation.ParseCompactionMode(f.compaction); err != nil {
		return asUsageError(fmt.Errorf("--compaction: %w", err))
	}
	if f.transactionMode, err = simulation.ParseTransactionMode(f.transactions); err != nil {
		return asUsageError(fmt.Errorf("--transactions: %w", err))
	}
	if f.queueMode, err = simulation.ParseQueueMode(f.queues); err != nil {
		return asUsageError(fmt.Errorf("--queues: %w", err))
	}
	if f.shrink < 0 || f.shrink > maxShrinkRuns {
		return asUsageError(fmt.Errorf("invalid value %d for --shrink: must be from 0 to %d", f.shrink, maxShrinkRuns))
	}
	return nil
}

// maxShrinkRuns limits --shrink. So many runs take more than a day.
const maxShrinkRuns = 1_000_000
