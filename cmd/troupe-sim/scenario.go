package main

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"troupe/simulation"
)

// maxScenarioBytes limits the size of a scenario file.
const maxScenarioBytes = 1 << 20

// scenarioConflicts lists the flags that cannot be combined with --scenario.
var scenarioConflicts = []string{"nodes", "length", "disk", "compaction", "transactions", "queues", "faults", "only", "operations", "study", "real", "growth", "upgrade"}

// readScenario reads the scenario file, if there is one. The file's seed applies unless --seed is
// set.
func (f *flags) readScenario(c *cobra.Command) error {
	if f.scenario == "" {
		return nil
	}
	for _, name := range scenarioConflicts {
		if c.Flags().Changed(name) {
			return asUsageError(fmt.Errorf("--scenario cannot be used with --%s: the scenario file defines the whole run",
				name))
		}
	}
	file, err := os.Open(f.scenario)
	if err != nil {
		return asUsageError(fmt.Errorf("--scenario: %w", err))
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxScenarioBytes+1))
	if err != nil {
		return asUsageError(fmt.Errorf("--scenario: %w", err))
	}
	if len(text) > maxScenarioBytes {
		return asUsageError(fmt.Errorf("--scenario %s: the file exceeds the limit of %d bytes", f.scenario, maxScenarioBytes))
	}
	s, err := simulation.ParseScenario(f.scenario, string(text))
	if err != nil {
		return asUsageError(err)
	}
	f.text = string(text)
	if !c.Flags().Changed("seed") {
		f.seed = s.Seed
	}
	f.shrink = 0 // a scenario is already minimal
	return nil
}
