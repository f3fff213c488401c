package main

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/simulation"
	"troupe/simulation/testenv"
)

// TestMain lets the test binary act as the worker that the command starts, and as the program
// that `make install` runs.
func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "--"+workerFlag) || !strings.HasSuffix(os.Args[0], ".test") {
		main()
		return
	}
	if !testenv.Race {
		debug.SetGCPercent(gcPercent)
	}
	os.Exit(m.Run())
}

// exits runs a command line that must end with the given code, and returns what it printed.
func exits(t *testing.T, code int, arguments ...string) (out, problems string) {
	t.Helper()
	var o, p bytes.Buffer
	if got := run(arguments, &o, &p); got != code {
		t.Fatalf("troupe-sim %v: exit code %d, want %d\n%s%s", arguments, got, code, &o, &p)
	}
	return o.String(), p.String()
}

func execute(t *testing.T, arguments ...string) string {
	t.Helper()
	out, _ := exits(t, 0, arguments...)
	return out
}

func contains(t *testing.T, text string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(text, want) {
			t.Errorf("the output lacks %q:\n%s", want, text[:min(len(text), 4000)])
		}
	}
}

func TestOneSeedSaysEverything(t *testing.T) {
	out := execute(t, "--seed", "3", "--length", "2s", "--check-determinism", "--verbose")
	for _, want := range []string{"seed       3", "options", "faults", "marks", "hash", "all invariants held"} {
		if !strings.Contains(out, want) {
			t.Errorf("the report does not say %q:\n%s", want, out)
		}
	}
}

func TestRealDisk(t *testing.T) {
	testenv.Long(t)
	out := execute(t, "--seed", "3", "--length", "2s", "--disk", "real", "--compaction", "never", "--check-determinism")
	if twin := execute(t, "--seed", "3", "--length", "2s", "--compaction", "never"); hashOf(out) == hashOf(twin) {
		t.Errorf("both disks give %s", hashOf(out))
	}
	c := command()
	c.SetArgs([]string{"--disk", "floppy"})
	if err := c.Execute(); err == nil || !strings.Contains(err.Error(), `"real"`) {
		t.Errorf("an unknown disk is told as %v", err)
	}
}

// hashOf returns the line of a report that has the hash.
func hashOf(report string) string {
	_, rest, _ := strings.Cut(report, "\nhash ")
	line, _, _ := strings.Cut(rest, "\n")
	return line
}

func TestManySeedsAsJSON(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(execute(t, "--seed", "5", "--seeds", "3", "--length", "1s", "--json")), "\n")
	if len(lines) != 3 {
		t.Fatalf("3 seeds gave %d lines", len(lines))
	}
	for i, line := range lines {
		var r simulation.Report
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if r.Seed != uint64(5+i) || r.Hash == "" || r.Steps == 0 {
			t.Errorf("line %d tells of seed %d, hash %q, %d steps", i, r.Seed, r.Hash, r.Steps)
		}
	}
}

func TestTracePrintsEvents(t *testing.T) {
	if out := execute(t, "--seed", "3", "--length", "1s", "--trace"); !regexp.MustCompile(`broker-a +ready`).MatchString(out) {
		t.Errorf("the trace does not show the broker getting ready:\n%s", out)
	}
}

func TestTraceAsJSON(t *testing.T) {
	out := execute(t, "--seed", "3", "--nodes", "1", "--length", "1s", "--trace-json", "--filter", "election", "--json")
	lines := strings.Split(strings.TrimSpace(out), "\n")
	for _, line := range lines[:max(1, len(lines)-1)] { // the last one is the report
		var e struct{ Kind, Source string }
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Kind != "election" || e.Source != "broker-a" {
			t.Errorf("%s is not an election of broker-a: %v", line, err)
		}
	}
}

// TestJobsChangeNothing checks that several processes print the same as one, in the same order.
func TestJobsChangeNothing(t *testing.T) {
	testenv.Long(t)
	arguments := []string{"--seed", "5", "--seeds", "5", "--length", "1s", "--json", "--jobs"}
	one, three := execute(t, append(arguments, "1")...), execute(t, append(arguments, "3", "--check-determinism")...)
	if one != three {
		t.Errorf("one process prints\n%s\nthree print\n%s", one, three)
	}
}

func TestStudyPrintsDistributions(t *testing.T) {
	testenv.Long(t)
	out := execute(t, "--study", "failover", "--seeds", "5", "--nodes", "3")
	for _, want := range []string{"killed     5 runs: median", "power loss 5 runs: median", "stopped    5 runs: median"} {
		if !strings.Contains(out, want) {
			t.Errorf("the study does not say %q:\n%s", want, out)
		}
	}
}

func TestFaultsAreListed(t *testing.T) {
	out := execute(t, "--faults", "list")
	for _, kind := range simulation.AllFaults() {
		if !strings.Contains(out, kind.String()+" ") || !strings.Contains(out, kind.Meaning()) {
			t.Errorf("the list does not say what %v is:\n%s", kind, out)
		}
	}
}

func TestCompactionCanBeForced(t *testing.T) {
	out := execute(t, "--seed", "0", "--nodes", "1", "--length", "1s", "--compaction", "always", "--check-determinism", "-v",
		"--undelete", "never") // it could delete the compacted topic
	if !strings.Contains(out, "Compaction:true") || strings.Contains(out, " compacted 0,") {
		t.Errorf("nothing was compacted:\n%s", out)
	}
	c := command()
	c.SetArgs([]string{"--compaction", "sometimes"})
	if err := c.Execute(); err == nil || !strings.Contains(err.Error(), "must be auto, always or never") {
		t.Errorf("an invalid mode returned %v", err)
	}
}

func TestChoiceIsPartOfTheRun(t *testing.T) {
	testenv.Long(t)
	out := execute(t, "--seed", "3", "--length", "1s", "--faults", "crash,pause", "--check-determinism", "-v")
	if !strings.Contains(out, "Faults:crash,pause ") {
		t.Errorf("the options do not say which faults may happen:\n%s", out)
	}
}

func TestScenario(t *testing.T) {
	const file = "../../simulation/scenarios/byte_flipped.txt"
	if out := execute(t, "--scenario", file, "--trace", "--check-determinism"); !strings.Contains(out, "all invariants held") || !strings.Contains(out, "corrupt hurt orders flip") {
		t.Errorf("the trace does not show the lines of the scenario:\n%s", out[:min(len(out), 3000)])
	}
	var r simulation.Report
	lines := json.NewDecoder(strings.NewReader(execute(t, "--scenario", file, "--seed", "7", "--seeds", "2", "--json")))
	for _, seed := range []uint64{7, 8} {
		if err := lines.Decode(&r); err != nil || r.Seed != seed || r.Scenario != file || r.Faults[simulation.FaultBitFlip] != 1 {
			t.Errorf("seed %d: %+v, %v", seed, r, err)
		}
	}
	if out := execute(t, "--scenario", "list"); !strings.Contains(out, "TIME corrupt BROKER TOPIC[/PARTITION] (flip|zero|cut)") {
		t.Errorf("the list does not say how to corrupt:\n%s", out)
	}
}

func TestWrongUses(t *testing.T) {
	for _, c := range []string{
		"--faults crsh: closest match: crash",
		"--only crush:1: closest match: crash",
		"--only crash: NAME:NUMBER",
		"--operations producer-a: NAME:NUMBER",
		"--shrink -1: must be from 0",
		"--nods 3: unknown flag: --nods; did you mean --nodes?",
		"-nods 3: unknown flag: -nods; did you mean --nodes?",
		"--brokers 3: did you mean --nodes?",
		"--faults kill: closest match: crash",
		"--seed x: must be a non-negative integer",
		"--seeds -1: must be from 1",
		"--nodes 27: must be from 0 to 26",
		"--length -1s: must not be negative",
		"--study speed: must be",
		"--real 0: must be above 0",
		"--upgrade --from-level 2: no release",
		"--upgrade --from-level 3 --from-last: cannot be used with",
		"--scenario=: needs a file name",
		"--html .: is a directory",
		"--html main.go/run.html: not a directory",
		"--scenario ../../simulation/scenarios/byte_flipped.txt --save ../../simulation/scenarios/byte_flipped.txt: is the scenario itself",
		"main.go: use --scenario main.go",
		"42: use --seed 42",
		"verson: did you mean version?",
		"version 2: unknown command",
		"completion tcsh: unknown command",
		"--study failover --faults crash: --faults cannot be used with --study",
		"--scenario nowhere.txt: no such file",
		"--scenario main.go: main.go:1: ",
		"--scenario ../../simulation/scenarios/byte_flipped.txt --nodes 5: the scenario file defines the whole run",
	} {
		line, want, _ := strings.Cut(c, ": ")
		_, problems := exits(t, exitUsage, strings.Fields(line)...)
		contains(t, problems, want)
	}
}

// A worker whose parent was killed must exit, since its results are no longer read.
func TestWorkerEndsWithItsParent(t *testing.T) {
	w, err := newWorker()
	if err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { _ = w.process.Process.Kill() }).Stop()
	endless := job{Config: simulation.Config{Seed: 1, Length: 1e6 * time.Hour}}
	if err := json.NewEncoder(w.jobs).Encode(endless); err != nil {
		t.Fatal(err)
	}
	// The kernel does this when the parent exits.
	if err := w.jobs.Close(); err != nil {
		t.Fatal(err)
	}
	if err := w.process.Wait(); err != nil {
		t.Errorf("the worker ended with %v", err)
	}
}

// A runaway simulation must not use all of the machine's memory.
func TestMemoryHasABound(t *testing.T) {
	testenv.Long(t)
	met := make(chan struct{})
	defer simulation.MeasureMemory(func() { close(met) })()
	heap := make([]byte, simulation.MaxRunBytes+1) // never touched, so it uses only address space
	<-met
	runtime.KeepAlive(heap)
	runtime.GC() // otherwise it would count against the next simulation in this process
}

func TestQueuesCanBeForced(t *testing.T) {
	out := execute(t, "--seed", "0", "--nodes", "1", "--length", "2s", "--queues", "always", "--compaction", "never",
		"--transactions", "never", "--check-determinism", "-v")
	if !strings.Contains(out, "queue-accepted ") || strings.Contains(out, "queue-accepted 0,") {
		t.Errorf("no record was accepted:\n%s", out)
	}
}

func TestTransactionsCanBeForced(t *testing.T) {
	out := execute(t, "--seed", "0", "--nodes", "1", "--length", "1s", "--transactions", "always", "--check-determinism", "-v")
	if !strings.Contains(out, "transaction-committed ") || strings.Contains(out, "transaction-committed 0,") {
		t.Errorf("no transaction was committed:\n%s", out)
	}
	c := command()
	c.SetArgs([]string{"--transactions", "sometimes"})
	if err := c.Execute(); err == nil || !strings.Contains(err.Error(), "--transactions") {
		t.Errorf("an invalid mode returned %v", err)
	}
}

func TestSchemasCanBeForced(t *testing.T) {
	out := execute(t, "--seed", "0", "--nodes", "1", "--length", "2s", "--schemas", "always", "--compaction", "never",
		"--transactions", "never", "--queues", "never", "--faults", "none", "--check-determinism", "-v")
	if !strings.Contains(out, "schema-purged ") || strings.Contains(out, "schema-purged 0,") {
		t.Errorf("no version was deleted permanently:\n%s", out)
	}
}

func TestTieringIsReportedAndDeterministic(t *testing.T) {
	out := execute(t, "--seed", "0", "--nodes", "1", "--length", "3s", "--tiering", "always", "--compaction", "never",
		"--faults", "store-error,store-late", "--check-determinism")
	contains(t, out, "tiered topics", "uploads", "cold reads", "all invariants held")
}
