package simtest

import (
	"fmt"
	"slices"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/overlay"
	"troupe/simulation/internal/stage"
	"troupe/simulation/timeline"
)

// reruns is how often a failed run is repeated, to see whether it replays.
const reruns = 3

// A finding is a failed run, and what is learned from repeating it.
type finding struct {
	*campaign
	// trial and outcome are the run to report: the original one, or the smallest that fails in the same way.
	trial   trial
	outcome *outcome
	passed  int // the number of earlier runs

	shrinking string // describes the result of shrinking
	shrunk    bool
	saved     string // the path of the new scenario file
	replay    string // describes the result of the reruns
	exact     bool
	problems  []string // of writing files
}

// investigate shrinks and repeats the run, writes its files, and returns the report.
func (f *finding) investigate() string {
	line, title := newResultLine(f.campaign, f.trial, f.outcome), f.title(f.trial)
	if check := f.outcome.Failure.Check; check != stage.CheckInvalid && check != checkStopped && !f.inProcess && !f.idle() {
		if f.trial.file == "" && !f.replaying() && f.shrink > 0 {
			f.minimize()
		}
		f.repeat()
	}
	line.Timeline = f.writeTimeline()
	line.Check, line.Violation = f.outcome.Failure.Check, f.outcome.Failure.Message
	line.Exact, line.Saved = f.exact, f.saved
	if f.shrunk {
		line.Shrunk = []string{}
		for _, step := range f.trial.scenario.Steps() {
			line.Shrunk = append(line.Shrunk, fmt.Sprint(step.At, " ", step.Action))
		}
	}
	if err := f.appendResult(line); err != nil {
		f.problems = append(f.problems, err.Error())
	}
	return f.report(title, line.Timeline)
}

// idle reports whether the failure is that no run did any work.
func (f *finding) idle() bool { return f.outcome.Failure == f.outcome.Idle }

// outOfTime reports whether the test's timeout is so near that only the report should follow.
func (f *finding) outOfTime() bool {
	const reserve = 30 * time.Second
	deadline, limited := f.t.Deadline()
	return limited && time.Until(deadline) < reserve
}

// minimize searches for the smallest scenario that fails in the same way, and saves it.
func (f *finding) minimize() {
	whole, err := simulation.ParseHostedScenario("scenario", f.outcome.Scenario)
	if err != nil {
		f.problems = append(f.problems, "cannot shrink: "+err.Error())
		return
	}
	failures, late := map[string]*outcome{whole.String(): f.outcome}, false
	try := func(candidates []*simulation.Scenario) ([]bool, error) {
		fails := make([]bool, 0, len(candidates))
		var trials []trial
		for _, s := range candidates {
			trials = append(trials, trial{scenario: s, scripted: true})
		}
		if late = late || f.outOfTime(); late {
			return fails[:len(candidates)], nil
		}
		for t, o := range f.execute(slices.Values(trials), request{}) {
			if fails = append(fails, o.Failure.Same(f.outcome.Failure)); fails[len(fails)-1] {
				failures[t.scenario.String()] = o
			}
		}
		return fails, nil
	}
	shrunk, _ := simulation.ShrinkScenario(whole, f.shrink, f.jobs, try) // it fails only if try does
	f.shrinking = fmt.Sprintf("shrunk from %s to %d in %s",
		count(len(whole.Steps()), "fault"), len(shrunk.Scenario.Steps()), count(shrunk.Runs, "run"))
	if late {
		f.shrinking += "; stopped before the test's timeout"
	} else if shrunk.Spent {
		f.shrinking += "; stopped at the limit on runs"
	}
	smallest := failures[shrunk.Scenario.String()]
	path, err := saveScenario(f.resolve(savedDir), f.stem, shrunk.Scenario, smallest.Failure.Error())
	if err != nil {
		// Without the file, only the seed's own run can be replayed, so the report stays with that.
		f.problems = append(f.problems, fmt.Sprintf("cannot save the shrunk scenario: %v\n%v", err, shrunk.Scenario))
		f.shrinking = ""
		return
	}
	f.trial, f.outcome, f.saved, f.shrunk = trial{shrunk.Scenario, true, path}, smallest, path, true
}

// repeat runs the trial again, and compares the histories.
func (f *finding) repeat() {
	failed, same := 0, 0
	var other *outcome
	for _, o := range f.execute(slices.Values(slices.Repeat([]trial{f.trial}, reruns)), request{Events: true}) {
		if o.Failure.Same(f.outcome.Failure) {
			failed++
		}
		if o.Hash == f.outcome.Hash && o.Failure.Same(f.outcome.Failure) {
			same++
		} else if other == nil {
			other = o
		}
	}
	switch {
	case f.outcome.Hash == "":
		f.replay = fmt.Sprintf("%d of %d reruns failed in the same way; a process that crashes leaves no history to compare",
			failed, reruns)
	case same == reruns:
		f.exact = true
		f.replay = fmt.Sprintf("replays exactly: %d reruns had the same hash, %s", reruns, f.outcome.Hash)
	default:
		f.replay = fmt.Sprintf("does not replay exactly: %d of %d reruns failed in the same way\n%s\n%s",
			failed, reruns, firstDifference(f.outcome.Events, other.Events), adviceOnReplay())
	}
}

// firstDifference describes where two histories part.
func firstDifference(first, second []timeline.Event) string {
	i := 0
	for i < len(first) && i < len(second) && first[i] == second[i] {
		i++
	}
	if i == len(first) && i == len(second) {
		return "The events are the same, but the bytes that the clients sent are not."
	}
	at := func(events []timeline.Event) string {
		if i == len(events) {
			return "(no more events)"
		}
		return events[i].String()
	}
	return fmt.Sprintf("The first event that differs:\n  this run: %s\n  a rerun:  %s", at(first), at(second))
}

func adviceOnReplay() string {
	if overlay.Active() {
		return "Look for input from outside the simulation, such as files, the process ID or global goroutines."
	}
	return "With plain `go test`, a seed fixes only the faults. `troupe-sim test` fixes the whole history."
}
