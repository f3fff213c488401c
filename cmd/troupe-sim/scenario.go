package main

import (
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"troupe/gateway/charset"
	"troupe/simulation"
)

// maxScenarioBytes limits the size of a scenario file.
const maxScenarioBytes = 1 << 20

// scenarioConflicts lists the flags that cannot be combined with --scenario.
var scenarioConflicts = slices.Concat([]string{"nodes", "length", "disk"}, workloadFlags(),
	[]string{"faults", "only", "operations", "study", "real", "growth", "upgrade", "power-cuts"})

// readScenario reads the scenario file, if there is one. The file's seed applies unless --seed is
// set.
func (f *flags) readScenario(c *cobra.Command) (err error) {
	if f.scenario == "" {
		return nil
	}
	for _, name := range scenarioConflicts {
		if c.Flags().Changed(name) {
			return fmt.Errorf("--scenario cannot be used with --%s: the scenario file defines the whole run", name)
		}
	}
	if f.text, err = readScenarioFile(f.scenario); err != nil {
		return err
	}
	if f.parsed, err = simulation.ParseScenario(f.scenario, f.text); err != nil {
		return err
	}
	if !c.Flags().Changed("seed") {
		f.seed = f.parsed.Seed
	}
	return nil
}

// readScenarioFile returns the contents of a scenario file in UTF-8, or a usage error.
func readScenarioFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", asUsageError(fmt.Errorf("--scenario: %w", err))
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxScenarioBytes+1))
	if err != nil {
		return "", asUsageError(fmt.Errorf("--scenario: %w", err))
	}
	if len(text) > maxScenarioBytes {
		return "", asUsageError(fmt.Errorf("--scenario %s: the file exceeds the limit of %d bytes", path, maxScenarioBytes))
	}
	// Jobs and timelines need UTF-8, although the parser would decode the file itself.
	if text, err = charset.Decode(text); err != nil {
		return "", asUsageError(fmt.Errorf("--scenario %s: %w", path, err))
	}
	return string(text), nil
}
