package gotest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// A result is a line that simtest appends to the file named by TROUPE_SIM_RESULTS: the outcome of
// one seed, or of one run of a scenario file.
type result struct {
	runID
	Hash                           string
	Simulated, CPU                 time.Duration
	Check                          string // the name of the failed check, or empty
	Produced, Processed, Committed int
	Notes                          []string
	line                           []byte
}

// A runID identifies a run within a package.
type runID struct {
	Test string
	Seed uint64
	File string // the scenario file, or empty if the seed chose the faults
}

func (id runID) String() string {
	if id.File != "" {
		return fmt.Sprintf("%s, %s with seed %d", id.Test, id.File, id.Seed)
	}
	return fmt.Sprintf("%s, seed %d", id.Test, id.Seed)
}

// readResults returns the results in a file. It ignores an incomplete last line.
func readResults(path string) ([]result, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var results []result
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		r := result{line: line}
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("cannot read the result of a run: %w", err)
		}
		results = append(results, r)
	}
	return results, nil
}

// writeJSON writes each result with all of its fields, and adds the package.
func writeJSON(out io.Writer, importPath string, results []result) error {
	for _, r := range results {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(r.line, &fields); err != nil {
			return err
		}
		fields["Package"], _ = json.Marshal(importPath) // cannot fail for a string
		if err := json.NewEncoder(out).Encode(fields); err != nil {
			return err
		}
	}
	return nil
}

// differences describes each run of first whose hash differs in second.
func differences(first, second []result) []string {
	hashes := map[runID]string{}
	for _, r := range second {
		hashes[r.runID] = r.Hash
	}
	var lines []string
	for _, r := range first {
		if again, ok := hashes[r.runID]; !ok {
			lines = append(lines, fmt.Sprintf("%v is not deterministic: it ran only the first time", r.runID))
		} else if again != r.Hash {
			lines = append(lines, fmt.Sprintf("%v is not deterministic: its hash was %s in one process and %s in another",
				r.runID, r.Hash, again))
		}
	}
	return lines
}

// A total sums up the runs of one test.
type total struct {
	test             string
	seeds, scenarios int
	simulated, cpu   time.Duration
	failed           bool

	produced, processed, committed int
	notes                          []note
}

// A note is the first of its kind in a test's runs.
type note struct {
	kind, text string
	seed       uint64
	runs       int // that have this kind
}

func (t *total) add(r result) {
	if r.File == "" {
		t.seeds++
	} else {
		t.scenarios++
	}
	t.simulated, t.cpu, t.failed = t.simulated+r.Simulated, t.cpu+r.CPU, t.failed || r.Check != ""
	t.produced, t.processed, t.committed = t.produced+r.Produced, t.processed+r.Processed, t.committed+r.Committed
	for _, text := range r.Notes {
		kind, _, _ := strings.Cut(text, ": ")
		if i := slices.IndexFunc(t.notes, func(n note) bool { return n.kind == kind }); i >= 0 {
			t.notes[i].runs++
		} else {
			t.notes = append(t.notes, note{kind, text, r.Seed, 1})
		}
	}
}

func (t *total) String() string {
	var runs string
	switch {
	case t.scenarios == 0:
		runs = count(t.seeds, "seed")
	case t.seeds == 0:
		runs = count(t.scenarios, "scenario run")
	default:
		runs = count(t.scenarios, "scenario run") + " and " + count(t.seeds, "seed")
	}
	text := fmt.Sprintf("%s: %s, %.0f s simulated in %.1f s of CPU time; records: %d produced, %d processed, %d committed",
		t.test, runs, t.simulated.Seconds(), t.cpu.Seconds(), t.produced, t.processed, t.committed)
	for _, n := range t.notes {
		text += fmt.Sprintf("\nnote    in %s, first with seed %d: %s", count(n.runs, "run"), n.seed, n.text)
	}
	return text
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// summarize prints a line for each test that ran a simulation, and the package's verdict.
func summarize(out io.Writer, importPath string, results []result, passed, compared bool) {
	var totals []*total
	byTest := map[string]*total{}
	for _, r := range results {
		t := byTest[r.Test]
		if t == nil {
			t = &total{test: r.Test}
			byTest[r.Test], totals = t, append(totals, t)
		}
		t.add(r)
	}
	for _, t := range totals {
		if !t.failed {
			fmt.Fprintf(out, "passed  %v\n", t)
		}
	}
	switch {
	case !passed:
		fmt.Fprintf(out, "FAIL    %s\n", importPath)
	case len(results) > 0 && compared:
		fmt.Fprintf(out, "ok      %s; every run had the same history in two processes\n", importPath)
	case len(results) > 0:
		fmt.Fprintf(out, "ok      %s\n", importPath)
	}
}
