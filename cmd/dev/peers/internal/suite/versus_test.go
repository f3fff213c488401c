package suite

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
)

func TestIsWarm(t *testing.T) {
	for _, c := range []struct {
		name  string
		rates []int64
		jit   float64
		want  bool
	}{
		{"too few runs", []int64{100, 100}, 0, false},
		{"flat", []int64{50, 100, 102, 99}, 0.01, true},
		{"rising", []int64{50, 100, 101, 110}, 0, false},
		{"one slow run after a rise", []int64{50, 100, 120, 90}, 0, false},
		{"flat but compiling", []int64{100, 100, 100}, 0.2, false},
	} {
		var runs []results.Sample
		for _, rate := range c.rates {
			runs = append(runs, results.Sample{Records: rate, Seconds: 1, JITCPU: c.jit})
		}
		if got := isWarm(runs); got != c.want {
			t.Errorf("%s: isWarm() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestVersusRejectsBadFlags(t *testing.T) {
	for _, flags := range []string{"-rounds 0", "-duration 0s", "-profile 1500ms", "-systems redpanda",
		"-systems kafka,kafka", "-brokers 0", "-brokers 1,", "-workloads nothing", "extra"} {
		if _, err := parseVersus(strings.Fields(flags)); err == nil {
			t.Errorf("parseVersus accepted %q", flags)
		}
	}
}

func TestVersusReportsMissingSystem(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for system, want := range map[string]string{"troupe": "absent/troupe not found", "kafka": "java is not installed"} {
		err := Versus(t.Context(), []string{"-systems", system, "-troupe", "absent/troupe", "-out", t.TempDir()}, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("versus() = %v, want %q", err, want)
		}
	}
}

// namedLoad records the order of runs.
type namedLoad struct {
	workload.Load
	name  string
	order *[]string
}

func (l namedLoad) Run(context.Context, time.Duration) (workload.Result, error) {
	*l.order = append(*l.order, l.name)
	return workload.Result{Records: int64(len(*l.order)), Elapsed: time.Second}, nil
}

func TestRoundsAlternate(t *testing.T) {
	var order []string
	var entrants []*contender
	for _, name := range []string{"a", "b", "c"} {
		entrants = append(entrants, &contender{name: name, cluster: new(rig.Cluster), load: namedLoad{name: name, order: &order}})
	}
	s := &suite{versusPlan: versusPlan{rounds: 2, directory: t.TempDir()}}
	series := results.Series{Kind: workload.Single, Rounds: map[string][]results.Sample{}}
	if err := s.runRounds(t.Context(), entrants, &series); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(order, ""); got != "abccba" || series.Rounds["a"][1].Records != 6 {
		t.Errorf("order %s, rounds %+v", got, series.Rounds)
	}
}

func TestSuiteContinuesAfterFailure(t *testing.T) {
	s := &suite{versusPlan: versusPlan{workloads: workload.All[:4]}, progress: io.Discard}
	failure := errors.New("not the leader")
	var saved []string
	err := s.runAll(t.Context(), func(_ context.Context, w workload.Workload) (results.Series, error) {
		if w.Name == "latency-6" {
			return results.Series{}, failure
		}
		return results.Series{Workload: w.Name}, nil
	}, func(series results.Series) error {
		saved = append(saved, series.Workload)
		return nil
	})
	if got := strings.Join(saved, " "); got != "lone-6 single-6 write-100" || !errors.Is(err, failure) {
		t.Errorf("saved %q, error %v", got, err)
	}
}
