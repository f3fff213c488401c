package simulation

import (
	"strings"
	"testing"

	"troupe/simulation/oracle"
	"troupe/simulation/testenv"
)

// setLacking returns a set of runs with the options that real seeds draw, in which everything happened
// except the fault or mark with a name.
func setLacking(options []Options, runs int, name string) *Set {
	r, s := Report{Length: DefaultLength}, &Set{}
	for _, f := range AllFaults() {
		if f.String() != name {
			r.Faults[f]++
		}
	}
	for m := range markKinds {
		if m.String() != name {
			r.Marks.count(m)
		}
	}
	for n := range runs {
		r.Options = options[n%len(options)]
		s.Add(&r)
	}
	return s
}

func drawnOptions(c Config, seeds uint64) (all []Options) {
	for c.Seed = range seeds {
		w := newWorld(c)
		w.drawRandomRunOptions()
		all = append(all, w.options)
		w.cluster.close()
	}
	return all
}

func TestDefaultSetDemandsEverything(t *testing.T) {
	testenv.Long(t)
	options := drawnOptions(Config{}, 100)
	whole := setLacking(options, minCoverageRuns, "")
	must(t, whole.Err())
	for _, f := range AllFaults() {
		s := *whole
		if s.Faults[f] = 0; s.Err() == nil {
			t.Errorf("a set passes without the fault %v", f)
		}
	}
	for m := range markKinds {
		s := *whole
		if s.Marks[m] = 0; s.Err() == nil {
			t.Errorf("a set passes without the mark %v", m)
		}
	}
}

func TestSetDoesNotDemandWhatItsOptionsExclude(t *testing.T) {
	testenv.Long(t)
	for name, c := range map[string]Config{
		"wiped-disk": {Mirrors: MirrorsAlways}, "half-upgraded": {Tiering: TieringAlways},
		"journal-commit": {Compaction: CompactionNever}, "dismissed": {Nodes: 3},
	} {
		must(t, setLacking(drawnOptions(c, 20), minCoverageRuns, name).Err())
	}
}

func TestIncompleteSetAsksForMoreRuns(t *testing.T) {
	for _, c := range []struct {
		runs, more      int
		lacks, coverage string
	}{
		{minCoverageRuns - 1, 0, "roll", "not checked"},
		{minCoverageRuns, 0, "", "all faults"},
		{minCoverageRuns, maxCoverageRuns - minCoverageRuns, "roll", "incomplete"},
		{maxCoverageRuns, 0, "roll", "incomplete"},
	} {
		s := setLacking([]Options{{Nodes: 1}}, c.runs, c.lacks)
		if s.MoreRuns() != c.more || !strings.HasPrefix(s.Coverage(), c.coverage) {
			t.Errorf("%+v: got %d more runs and coverage %q", c, s.MoreRuns(), s.Coverage())
		}
		if s.Add(&Report{Violation: &oracle.Violation{}}); s.MoreRuns() != 0 {
			t.Errorf("%+v: a failed set asks for more runs", c)
		}
	}
}
