package main

import (
	"errors"

	"troupe/simulation"
)

// errReported makes the program exit with 1 without another message.
var errReported = errors.New("the failure has been reported")

// shellQuote quotes a word of a command that is printed.
func shellQuote(word string) string { return simulation.ShellQuote(word) }

// usageError is an invalid command line or scenario, as opposed to a failed run.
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

// helpWidth is the width to which the descriptions of flags are wrapped.
const helpWidth = 110

const description = `troupe-sim is a deterministic simulator. It runs the production broker code with a simulated clock,
network and disks, injects faults chosen by a seed, and checks invariants. With the same version of troupe-sim,
the same seed gives exactly the same run on any machine.

To test your own producers and consumers, see "troupe-sim test" (Go) and "troupe-sim serve" (any language).
Without a command, troupe-sim tests the broker with built-in clients.

A scenario file scripts a run. It has settings, and steps that start with a time. No other faults are injected.
After the last step, all faults are healed and the invariants are checked. --scenario list prints the syntax.

If a run fails, troupe-sim shrinks it: it removes the steps, or the faults and client operations, that the
failure does not need. It saves the result as a scenario file, and prints the command that replays it.

Within a seed's run, the faults of each kind are numbered from 1, and so are the operations of each client.
--faults, --only and --operations disable everything they do not name. Disabling one event changes the events
after it, so the numbers in a run's output apply only to the command line that produced them.

Exit codes: 0 all checks passed, 1 a check or the run failed, 2 invalid command line or mistake in a scenario.`

const examples = `  troupe-sim --seed 7 --html run.html                 # run one seed and draw its timeline
  troupe-sim --seed 7 --filter broker-a               # print the events of one broker
  troupe-sim --seeds 500 --nodes 3                    # run seeds 0 to 499 with three brokers
  troupe-sim --seeds 100 --disk real                  # store logs in real files with the production wal
  troupe-sim --seeds 100 --transactions always        # give every seed transactional clients
  troupe-sim --faults list                            # list the fault kinds
  troupe-sim --seeds 100 --faults cut-leader,crash    # inject only these fault kinds
  troupe-sim --seed 7 --only crash:1,cut-leader:2     # inject only two of this seed's faults
  troupe-sim --scenario FILE --trace                  # run a scenario and print its events
  troupe-sim --scenario FILE --seeds 100              # run it with 100 different schedules`
