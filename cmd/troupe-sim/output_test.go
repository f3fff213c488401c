package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// scenarioFile writes a scenario to a file whose name needs quoting.
func scenarioFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "it's mine.txt")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// fitsAScreen checks that text fits 24 lines of 80 columns, except for commands and paths.
func fitsAScreen(t *testing.T, text string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if len(lines) > 24 {
		t.Errorf("%d lines:\n%s", len(lines), text)
	}
	for _, line := range lines {
		if len(line) > 80 && !strings.Contains(line, "mine.txt") {
			t.Errorf("%d columns: %s", len(line), line)
		}
	}
}

func TestSummaryFitsAScreen(t *testing.T) {
	out := execute(t, "--seed", "42", "--nodes", "3")
	fitsAScreen(t, out)
	contains(t, out, "3 brokers", "crash ", "all invariants held")
	if zero := regexp.MustCompile(`\S+ 0\b[^.]`).FindString(out); zero != "" {
		t.Errorf("the summary has the counter %q:\n%s", zero, out)
	}
	fitsAScreen(t, execute(t, "--seeds", "2", "--length", "1s"))
}

func TestScenarioSummaryHasNoRandomOptions(t *testing.T) {
	out := execute(t, "--scenario", scenarioFile(t, "0s heal"), "--verbose")
	if strings.Contains(out, "CrashEvery") || strings.Contains(out, "workload") || strings.Contains(out, "clients") && !strings.Contains(out, "batches") {
		t.Errorf("the summary describes a random run:\n%s", out)
	}
}

const failing = `brokers 3
topic Orders.v1
0s produce Orders.v1 every 100ms
0s consume Orders.v1
1s pause c for 100ms
2s kill a
2s kill b
3s expect writes Orders.v1 within 5s
9s start a,b
`

func TestFailureIsReadable(t *testing.T) {
	file := scenarioFile(t, failing)
	out, problems := exits(t, exitFailed, "--scenario", file, "--shrink", "0")
	fitsAScreen(t, out+problems)
	contains(t, out, "FAILED at "+file+":8\n", " 3s expect writes Orders.v1 within 5s\n", " - broker-a is down\n", "Orders.v1/0", "(with troupe-sim ")
	if id := regexp.MustCompile(`\bt\d+/\d|[0-9a-f]{16}`).FindString(out[strings.Index(out, "verdict"):]); id != "" {
		t.Errorf("the failure has the internal ID %s:\n%s", id, out)
	}
	// A shell must be able to run the replay command as it is.
	replay := regexp.MustCompile(`replay +troupe-sim (.*)`).FindStringSubmatch(out)[1]
	words, err := exec.Command("sh", "-c", `printf '%s\n' `+replay).Output()
	if err != nil {
		t.Fatal(err)
	}
	again, _ := exits(t, exitFailed, strings.Split(strings.TrimSpace(string(words)), "\n")...)
	if hashOf(again) != hashOf(out) || strings.Contains(again, "shrinking") {
		t.Errorf("%s gave %s, want %s without shrinking", replay, hashOf(again), hashOf(out))
	}
}

func TestMistakesAreUsageErrors(t *testing.T) {
	file := scenarioFile(t, "0s kill a\n1s kill a\n2s explode a")
	out, problems := exits(t, exitUsage, "--scenario", file)
	contains(t, problems, "troupe-sim: scenario "+file+":2: broker-a is down", "troupe-sim: scenario "+file+":3: unknown action")
	// Only a run shows this one.
	file = scenarioFile(t, "topic t\n0s kill leader\n1s kill a")
	for _, seeds := range [][]string{nil, {"--seeds", "2"}} {
		more, problems := exits(t, exitUsage, append(seeds, "--scenario", file)...)
		contains(t, problems, file+":3: 1s kill a: broker-a is down")
		out += more
	}
	if out != "" {
		t.Errorf("a mistake got a verdict:\n%s", out)
	}
}

func TestScenarioIsShrunkToAFile(t *testing.T) {
	directory := filepath.Join(t.TempDir(), "new")
	saved, page := filepath.Join(directory, "small.txt"), filepath.Join(directory, "run.html")
	out, _ := exits(t, exitFailed, "--scenario", scenarioFile(t, failing), "--seed", "7", "--save", saved, "--html", page)
	contains(t, out, "from 7 steps to 3", "troupe-sim --scenario "+saved+" --seed 7")
	text, err := os.ReadFile(saved)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "\n") // the comment
	const want = "seed 7 brokers 3 topic Orders.v1 2s kill a 2s kill b 3s expect writes Orders.v1 within 5s"
	if got := strings.Join(strings.Fields(rest), " "); got != want {
		t.Errorf("saved %q, want %q", got, want)
	}
	contains(t, readPage(t, page), "small.txt")
	exits(t, exitFailed, "--scenario", saved, "--shrink", "0")
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryRunHasATimeline(t *testing.T) {
	for want, arguments := range map[string][]string{
		"Seed 3":         {"--seed", "3", "--length", "1s"},
		"Seed 5":         {"--seed", "5", "--seeds", "2", "--length", "1s", "--json"},
		"0s kill a":      {"--scenario", scenarioFile(t, "0s kill a")},
		"Failover study": {"--study", "failover", "--seed", "1"},
	} {
		page := filepath.Join(t.TempDir(), "run.html")
		execute(t, append(arguments, "--html", page)...)
		contains(t, readPage(t, page), "<svg", "broker-a", want)
	}
}

func TestFilter(t *testing.T) {
	out := execute(t, "--scenario", scenarioFile(t, "brokers 3\n1s kill a\n2s kill b"), "--filter", "broker-b")
	killed := regexp.MustCompile(`(broker-.) +killed`).FindAllStringSubmatch(out, -1)
	if len(killed) == 0 || killed[0][1] != "broker-b" {
		t.Errorf("the trace has the kills %q:\n%s", killed, out)
	}
}
