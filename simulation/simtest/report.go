package simtest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync/atomic"

	"troupe/simulation"
	"troupe/simulation/internal/stage"
	"troupe/simulation/timeline"
)

// report returns the description of a failure.
func (f *finding) report(title, timelinePath string) string {
	var b strings.Builder
	field := func(label, text string) {
		if text = strings.TrimRight(text, "\n"); text != "" {
			indented := strings.ReplaceAll(strings.ReplaceAll(text, "\t", "    "), "\n", "\n           ")
			fmt.Fprintf(&b, "\n%-10s %s", label, strings.ReplaceAll(indented, "           \n", "\n"))
		}
	}
	b.WriteString(title + " failed")
	if f.passed > 0 && f.idle() {
		fmt.Fprintf(&b, ", like the %s before it", count(f.passed, "run"))
	} else if f.passed > 0 {
		fmt.Fprintf(&b, ", after %s had passed", count(f.passed, "run"))
	}
	field("violation", f.outcome.Failure.Error())
	if f.outcome.Hash != "" {
		field("records", f.outcome.Totals.Describe())
	}
	for _, note := range f.outcome.Notes {
		field("note", note)
	}
	field("output", lastLines(f.outcome.output, maxOutputLines))
	if f.outcome.Failure.Check != stage.CheckInvalid {
		field("scenario", strings.TrimLeft(f.shrinking+"\n", "\n")+faultLines(f.outcome.Scenario))
	}
	if f.saved != "" {
		field("saved", f.display(f.saved)+"; later runs execute it first")
	}
	if timelinePath != "" {
		field("timeline", f.display(timelinePath))
	}
	field("replay", f.replayCommand(f.trial)+"\n"+f.replay)
	for _, problem := range f.problems {
		field("error", problem)
	}
	return b.String()
}

// faultLines returns the steps of a scenario's text.
func faultLines(scenario string) string {
	_, steps, _ := strings.Cut(scenario, "\n\n")
	return cmp.Or(steps, "no faults")
}

func lastLines(text string, limit int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if omitted := len(lines) - limit; omitted > 0 {
		lines = append([]string{fmt.Sprintf("(%s omitted)", count(omitted, "earlier line"))}, lines[omitted:]...)
	}
	return strings.Join(lines, "\n")
}

// title names a run.
func (c *campaign) title(t trial) string {
	if t.file != "" {
		return fmt.Sprintf("%s with seed %d", c.display(t.file), t.scenario.Seed)
	}
	return fmt.Sprintf("seed %d", t.scenario.Seed)
}

// display returns a path as the user would type it: relative to the user's directory if that is
// known, and otherwise to the package.
func (c *campaign) display(path string) string {
	if relative, err := filepath.Rel(cmp.Or(c.userDir, c.packageDir), path); err == nil && filepath.IsLocal(relative) {
		return relative
	}
	return path
}

// replayCommand returns the command that repeats a run with a trace.
func (c *campaign) replayCommand(t trial) string {
	quote := simulation.ShellQuote
	pattern, seed, file := quote(runPattern(c.t.Name())), t.scenario.Seed, ""
	if c.command != "" {
		if t.file != "" {
			file = " --scenario " + quote(c.display(t.file))
		}
		return fmt.Sprintf("%s -run %s%s --seed %d --trace", c.command, pattern, file, seed)
	}
	if t.file != "" {
		file = "TROUPE_SIM_SCENARIO=" + quote(c.display(t.file)) + " "
	}
	return fmt.Sprintf("%sTROUPE_SIM_SEED=%d TROUPE_SIM_TRACE=1 go test%s -v -run %s",
		file, seed, buildArguments(), pattern)
}

// buildArguments returns the build tags and the package of this test binary, as arguments of go test.
func buildArguments() (arguments string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		if s.Key == "-tags" {
			arguments += " -tags " + simulation.ShellQuote(s.Value)
		}
	}
	if path, isTest := strings.CutSuffix(info.Path, ".test"); isTest && path != "command-line-arguments" {
		arguments += " " + simulation.ShellQuote(path)
	}
	return arguments
}

// htmlTaken is set once the file that the user has named holds a failure. No later test overwrites it.
var htmlTaken atomic.Bool

// writeTimeline writes the timeline of the failed run, and returns its path, or "" if there is none.
func (f *finding) writeTimeline() string {
	if len(f.outcome.Events) == 0 || f.outcome.Failure.Check == stage.CheckInvalid && f.html == "" {
		return ""
	}
	path := f.resolve(f.html)
	if f.html == "" || htmlTaken.Swap(true) {
		dir, err := os.MkdirTemp("", "troupe-timeline-")
		if err != nil {
			f.problems = append(f.problems, "cannot write the timeline: "+err.Error())
			return ""
		}
		path = filepath.Join(dir, fmt.Sprintf("%s-%d.html", f.stem, f.trial.scenario.Seed))
	}
	note, _, _ := strings.Cut(f.replay, "\n")
	if err := f.writePage(path, f.trial, f.outcome, note); err != nil {
		f.problems = append(f.problems, err.Error())
		return ""
	}
	return path
}

// writeLastTimeline writes the timeline of the last run that passed, if the user has asked for one.
func (c *campaign) writeLastTimeline(s *summary) error {
	if c.html == "" || s.runs == 0 || htmlTaken.Load() {
		return nil
	}
	path := c.resolve(c.html)
	err := c.writePage(path, s.last, s.lastOutcome, "")
	if err == nil {
		s.timeline = c.display(path)
	}
	return err
}

func (c *campaign) writePage(path string, t trial, o *outcome, note string) error {
	recorder := timeline.NewRecorder(timeline.Options{Keep: true})
	for _, e := range o.Events {
		recorder.Add(e)
	}
	page := timeline.Page{
		Title: c.t.Name() + ", " + c.title(t), Scenario: o.Scenario, Replay: c.replayCommand(t), Note: note,
		Notice: o.Dropped,
	}
	if o.Failure != nil {
		page.Failure = o.Failure.Error()
	}
	return recorder.WriteFile(path, page)
}
