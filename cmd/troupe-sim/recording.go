package main

import (
	"fmt"

	"troupe/cmd/troupe/terminal"
	"troupe/simulation/timeline"
)

// recorder returns the recorder that --trace and --html need, or nil.
func (f *flags) recorder(p printer) *timeline.Recorder {
	if !f.trace && f.html == "" {
		return nil
	}
	o := timeline.Options{Filter: f.events, Keep: f.html != ""}
	if f.traceJSON {
		o.JSON = p.out
	} else if f.trace {
		o.Text = p.out // also with --json, whose readers take every JSON line for a report
	}
	return timeline.NewRecorder(o)
}

// page returns the heading of a job's timeline.
func (j job) page(done *result) timeline.Page {
	page := timeline.Page{Title: fmt.Sprintf("Seed %d", j.Seed), Scenario: j.Text, Note: versionNote()}
	if j.Study != "" {
		page.Title = fmt.Sprintf("Failover study, leader %v, seed %d", j.Ending, j.Seed)
		page.Replay = fmt.Sprintf("troupe-sim --study %s --seed %d --nodes %d", j.Study, j.Seed, j.Nodes)
		return page
	}
	if j.Scenario != "" {
		page.Title = fmt.Sprintf("%s, seed %d", j.Scenario, j.Seed)
	}
	page.Replay = done.Report.Replay()
	return page
}

// versionNote says which version a replay command needs.
func versionNote() string { return "replays exactly with troupe-sim " + terminal.Version() }

// writeTimeline writes the page that --html names, if it is set.
func (f *flags) writeTimeline(p printer, recorder *timeline.Recorder, page timeline.Page) error {
	if f.html == "" {
		return nil
	}
	if err := recorder.WriteFile(f.html, page); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	if !p.json {
		p.verbatim("timeline", f.html)
	}
	return nil
}

// drawTimeline repeats a job in this process to write its timeline, if --html is set.
func (f *flags) drawTimeline(p printer, j job) error {
	if f.html == "" {
		return nil
	}
	recorder := timeline.NewRecorder(timeline.Options{Keep: true})
	done, err := j.doHere(recorder)
	if err != nil {
		return err
	}
	return f.writeTimeline(p, recorder, j.page(done))
}
