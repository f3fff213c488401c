package real

import (
	"context"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

var chosenFaults = flag.String("faults", "", "comma-separated names of the faults that TestChosenFaults injects, in order")

// TestChosenFaults injects only the faults named by -faults, which helps to debug one of them.
func TestChosenFaults(t *testing.T) {
	if *chosenFaults == "" {
		testenv.OnRequest(t, "-faults names the faults to inject")
	}
	var chosen []*fault
	for name := range strings.SplitSeq(*chosenFaults, ",") {
		i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
		if i < 0 {
			t.Fatalf("unknown fault %q", name)
		}
		chosen = append(chosen, &faults[i])
	}
	runAndCheck(t, func(ctx context.Context, c Config) (*Report, error) {
		c.Loopback = false // some faults need namespaces
		s := shape{places: brokers + 1, partitions: 6, rate: 200, filling: 200, compacted: true}
		return c.run(ctx, c.withKafkaClients(s), func(r *run, ctx context.Context) {
			for _, f := range chosen {
				if why, skipped := r.report.Skipped[f.needs]; skipped {
					t.Errorf("cannot inject %s: %s", f.name, why)
					return
				}
				if !r.injectFault(ctx, f) {
					return
				}
			}
		})
	}, time.Second)
}
