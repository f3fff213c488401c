package real

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"troupe/cmd/dev/released"
	"troupe/simulation/testenv"
)

var benchBaseline = flag.String("baseline", "", "TestDegraded's binary without demotions; by default it is built from git")

// beforeDemotions is the last release that demotes no broker.
const beforeDemotions = released.Level15

// baselineNoise is the factor by which a figure may exceed the baseline's.
const baselineNoise = 1.2

func baselineBinary(t *testing.T) string {
	if *benchBaseline != "" {
		return *benchBaseline
	}
	path, err := beforeDemotions.Program(t.Context())
	if err != nil {
		testenv.Missing(t, "%v", err)
	}
	return path
}

// compareFailover runs `troupe bench failover` of both binaries in turns. It compares means: the times
// fall into clusters, between which the median of an unchanged binary jumps by 40 %.
func compareFailover(t *testing.T) {
	var total, kills [2]float64
	for range 10 {
		for i, path := range []string{currentBinary(), baselineBinary(t)} {
			command := exec.CommandContext(t.Context(), path, "bench", "failover", "--kills=5", "--stops=0", "--output=json")
			command.SysProcAttr = childAttributes()
			output, err := command.Output()
			var result struct {
				Kills []float64 `json:"kills_ms"`
			}
			if err != nil || json.Unmarshal(output, &result) != nil {
				t.Fatalf("%v: %v\n%s", command, err, output)
			}
			for _, took := range result.Kills {
				total[i] += took
				kills[i]++
			}
		}
	}
	compareWithBaseline(t, "mean failover time in ms", total[0]/kills[0], total[1]/kills[1])
}

// compareIdleCPU runs a cluster of each binary at the same time.
func compareIdleCPU(t *testing.T) {
	current, baseline := startCluster(t, noFault, currentBinary()), startCluster(t, noFault, baselineBinary(t))
	sleep(t.Context(), warmUp)
	a, b := current.cpuTime(), baseline.cpuTime()
	sleep(t.Context(), *benchLength)
	percent := func(d time.Duration) float64 { return 100 * d.Seconds() / brokers / benchLength.Seconds() }
	compareWithBaseline(t, "% of a core per idle broker", percent(current.cpuTime()-a), percent(baseline.cpuTime()-b))
}

// cpuTime returns how long the brokers' threads have run.
func (c *benchCluster) cpuTime() (sum time.Duration) {
	for _, b := range c.brokers {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", b.process.Process.Pid))
		if len(threads) == 0 {
			testenv.Unsupported(c.t, "the kernel has no scheduler statistics")
		}
		for _, path := range threads {
			text, err := os.ReadFile(path)
			c.must(err)
			var ran time.Duration
			_, err = fmt.Sscan(string(text), &ran)
			c.must(err)
			sum += ran
		}
	}
	return sum
}

func compareWithBaseline(t *testing.T, what string, current, baseline float64) {
	t.Logf("%s: %.4g, against the baseline's %.4g", what, current, baseline)
	if current <= 0 || current > baselineNoise*baseline {
		t.Errorf("it must be within %v times the baseline's", baselineNoise)
	}
}
