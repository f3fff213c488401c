//go:build nightly

package acceptance

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// searchSeeds is how many seeds may be needed to find a bug.
const searchSeeds = 50

const (
	oldSarama = "github.com/Shopify/sarama"
	sarama    = "github.com/IBM/sarama"
	kafkaGo   = "github.com/segmentio/kafka-go"
	franzGo   = "github.com/twmb/franz-go"
)

// reportedBugs lists issues in the clients' public trackers, with a workload from testdata/reported.
var reportedBugs = []struct {
	client        string
	issue         int
	version, test string
	symptom       string // matches a violation or a note
	fixed         string // a version that must not have the symptom, or empty
}{
	{oldSarama, 1430, "v1.26.1", "Idempotent", "^producer-never-recovered: .* rejected", ""},
	{oldSarama, 1884, "v1.27.2", "IdempotentBursts", "^producer-never-recovered: .* rejected", ""},
	{oldSarama, 2155, "v1.31.1", "Defaults", "^producer-never-recovered: .* none since", "v1.38.1"},
	{oldSarama, 2619, "v1.38.1", "OneRequestInFlight", "^reordered", ""},
	{sarama, 2611, "v1.40.1", "Transactions", "^producer-never-recovered: .* rejected", ""},
	{sarama, 3354, "v1.46.2", "IdempotentRetries", `^(acknowledged-lost|write-failed): .* sequence 0\b`, ""},
	{kafkaGo, 622, "v0.4.47", "ReadWithTimeout", "^lost", ""},
	{kafkaGo, 1308, "v0.4.47", "PeriodicCommits", "^commit-went-back", ""},
	{kafkaGo, 1319, "v0.4.47", "StartAtTheEnd", "^skipped", ""},
	{kafkaGo, 1398, "v0.4.47", "SlowWorkers", "^processed-after-revocation", ""},
	{franzGo, 1217, "v1.20.6", "WriteWithTimeout", "^acknowledged-lost", "v1.22.2"},
}

func TestReportedBugsAreFound(t *testing.T) {
	const required = 8
	missed := 0
	for _, bug := range reportedBugs {
		t.Run(fmt.Sprint(path.Base(bug.client), "-", bug.issue), func(t *testing.T) {
			symptom := regexp.MustCompile(bug.symptom)
			found := reportedModule(t, bug.client, bug.version, bug.test).search(bug.test, symptom)
			if found == "" {
				missed++
				t.Log("missed")
				return
			}
			if t.Log(found); bug.fixed != "" {
				if found := reportedModule(t, bug.client, bug.fixed, bug.test).search(bug.test, symptom); found != "" {
					t.Errorf("%s has the symptom too: %s", bug.fixed, found)
				}
			}
		})
	}
	if len(reportedBugs)-missed < required {
		t.Errorf("%d of %d bugs were missed; at least %d must be found", missed, len(reportedBugs), required)
	}
}

// reportedModule returns a module with a client's workloads, and that client pinned to a version.
func reportedModule(t *testing.T, client, version, test string) module {
	m := copyExamples(t, "fixture")
	files := []string{path.Base(client) + "_test.go"}
	if test == "Transactions" { // older versions lack the API
		files = append(files, "transactions_test.go")
	}
	for _, name := range files {
		m.write(name, strings.ReplaceAll(m.read(filepath.Join("testdata/reported", name)), sarama, client))
	}
	m.succeed(fmt.Sprintf("go mod edit -require %s@%s -replace %[1]s=%[1]s@%[2]s && troupe-sim init", client, version))
	return m
}

// search returns the first finding that matches a symptom, or "". It continues after other failures.
func (m module) search(test string, symptom *regexp.Regexp) string {
	for next := uint64(1); next <= searchSeeds; {
		arguments := fmt.Sprintf("-run '^Test%s$' --shrink 0 --seed %d --seeds %d", test, next, min(next+3, searchSeeds+1-next))
		for _, r := range m.results(arguments, anyCode)["Test"+test] {
			findings := append(strings.Split(r.Check+": "+r.Violation, "\nalso "), r.Notes...)
			if i := slices.IndexFunc(findings, symptom.MatchString); i >= 0 {
				return fmt.Sprintf("seed %d (failed check: %q): %s", r.Seed, r.Check, findings[i])
			}
			if next = r.Seed + 1; r.Check != "" {
				m.Logf("seed %d has another failure: %.200s", r.Seed, findings[0])
			}
		}
	}
	return ""
}

func TestCurrentClientsPass(t *testing.T) {
	m, n := exampleModule(t), seeds(t)
	m.succeed("go get " + sarama + "@v1.63.0 " + franzGo + "@v1.22.6 && go mod tidy")
	const tests = "./clients -run 'FranzGo|Sarama|KafkaGo|Watermill' "
	first, second := m.results(tests+seedFlags(n), 0), m.results(tests+seedFlags(max(2, n/10)), 0)
	for _, test := range []string{"TestFranzGo", "TestSarama", "TestKafkaGo", "TestWatermill"} {
		if len(first[test]) != n {
			t.Fatalf("%s ran %d seeds; want %d", test, len(first[test]), n)
		}
		for i, r := range second[test][:min(n, len(second[test]))] {
			if r.Hash != first[test][i].Hash {
				t.Errorf("%s, seed %d does not replay", test, r.Seed)
			}
		}
	}
}

// Every fourth seed has a long fault, once the faults last a minute.
func TestLongFaultsRaiseNoFalseAlarm(t *testing.T) {
	m := exampleModule(t)
	m.patch([]string{"fixture/shop.go"}, "-\ts.Faults(Length)\n+\ts.Faults(time.Minute)\n")
	m.results("./bugs ./clients "+seedFlags(max(4, seeds(t)/25)), 0)
}

func TestOutbox(t *testing.T) {
	m := copyExamples(t, "fixture")
	m.dir = filepath.Join(m.dir, "outbox")
	m.check(os.CopyFS(m.dir, os.DirFS("../outbox")))
	m.succeed("troupe-sim init")
	m.succeed("troupe-sim test --check-determinism " + seedFlags(20))
	t.Log(m.fail(fmt.Sprint("troupe-sim test --tags planted -run Planted --seeds ", searchSeeds),
		"was never billed", "crash api after", "replays exactly"))
}
