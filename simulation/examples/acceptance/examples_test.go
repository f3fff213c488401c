package acceptance

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestPlantedBugsAreFound(t *testing.T) {
	const maxSeeds, maxLines = 50, 3
	m := exampleModule(t)
	results := m.results(fmt.Sprint("./bugs --tags planted -run Planted --seeds ", maxSeeds), 1)
	for test, want := range map[string]string{
		"TestPlantedCommitBeforeWork":        "is missing",
		"TestPlantedRetryWithoutIdempotence": "appended-twice",
		"TestPlantedCopyWithoutTransaction":  "processed-twice",
		"TestPlantedShutdownCommitsTooMuch":  "never processed",
		"TestPlantedCacheSurvivesRevocation": "counted",
	} {
		runs := results[test]
		if len(runs) == 0 {
			t.Errorf("%s did not run", test)
			continue
		}
		last := runs[len(runs)-1]
		t.Logf("%s: seed %d, shrunk to %q", test, last.Seed, last.Shrunk)
		if !strings.Contains(last.Check+last.Violation, want) {
			t.Errorf("%s ended with %+v; want a violation with %q", test, last, want)
		} else if last.Saved == "" || len(last.Shrunk) > maxLines || !last.Exact {
			t.Errorf("%s ended with %+v; want a saved scenario of at most %d lines that replays", test, last, maxLines)
		}
	}
}

func TestCorrectVersionsPass(t *testing.T) {
	m, n := exampleModule(t), seeds(t)
	results := m.results("./bugs ./orders "+seedFlags(n), 0)
	for _, test := range []string{
		"TestCommitAfterWork", "TestRetryWithIdempotence", "TestCopyInTransaction", "TestCacheDroppedOnRevocation",
		"TestShutdownCommitsFinishedWork", "TestBilling",
	} {
		if len(results[test]) != n {
			t.Errorf("%s ran %d seeds; want %d", test, len(results[test]), n)
		}
	}
}

// The two commands use different numbers of jobs, and only the second writes a timeline. Neither
// may change a history.
func TestClientsReplay(t *testing.T) {
	m, n := exampleModule(t), max(2, seeds(t)/10)
	first := m.results("./clients "+seedFlags(n), 0)
	second := m.results("./clients --jobs 3 --html run.html "+seedFlags(n), 0)
	for _, test := range []string{
		"TestFranzGo", "TestSarama", "TestKafkaGo", "TestNative", "TestConsumerProtocol", "TestQueue", "TestShareGroup",
		"TestCompactedTopic", "TestWatermill",
	} {
		if len(first[test]) != n || len(second[test]) != n {
			t.Fatalf("%s ran %d and %d seeds; want %d", test, len(first[test]), len(second[test]), n)
		}
		distinct := map[string]bool{}
		for i, r := range first[test] {
			if again := second[test][i]; r.Hash == "" || r.Hash != again.Hash {
				t.Errorf("%s, seed %d: the hashes are %q and %q", test, r.Seed, r.Hash, again.Hash)
			}
			distinct[r.Hash] = true
		}
		if len(distinct) != n {
			t.Errorf("%s: %d seeds have only %d distinct hashes", test, n, len(distinct))
		}
	}
}

// BenchmarkOrderService measures the tutorial's test. One operation is one seed. The CPU time is
// that of the processes that run the seeds, from start to exit, and excludes the build.
func BenchmarkOrderService(b *testing.B) {
	var simulated, cpu time.Duration
	for _, r := range exampleModule(b).results(fmt.Sprint("./orders --seeds ", b.N), 0)["TestBilling"] {
		simulated, cpu = simulated+r.Simulated, cpu+r.CPU
	}
	b.ReportMetric(float64(cpu)/float64(b.N), "ns/op")
	b.ReportMetric(simulated.Seconds()/cpu.Seconds(), "simulated-s/cpu-s")
}
