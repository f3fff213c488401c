package main

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"strings"

	"troupe/cmd/troupe/terminal"
	"troupe/simulation"
)

// printer writes results as text or JSON.
type printer struct {
	out     io.Writer
	json    bool
	verbose bool // nothing is left out
}

// lines prints text beside a label.
func (p printer) lines(label string, text []string) {
	for _, line := range text {
		fmt.Fprintf(p.out, "%-*s %s\n", labelWidth, label, line)
		label = ""
	}
}

// line prints wrapped text beside a label.
func (p printer) line(label, format string, arguments ...any) {
	p.lines(label, wrap(fmt.Sprintf(format, arguments...)))
}

// verbatim prints text that must stay as it is, such as a command or a path, beside a label.
func (p printer) verbatim(label, text string) {
	p.lines(label, strings.Split(strings.TrimSuffix(text, "\n"), "\n"))
}

// replay prints a command that repeats a run, and the version that it needs. A shell comment would
// do for that, but zsh does not accept one at its prompt.
func (p printer) replay(command string) {
	p.verbatim("replay", command)
	p.verbatim("", "(with troupe-sim "+terminal.Version()+")")
}

// version prints the version in the form of `troupe version`.
func (p printer) version() error {
	if p.json {
		return (&terminal.Session{Out: p.out, Output: "json"}).PrintVersion(terminal.ThisBuild())
	}
	_, err := fmt.Fprintf(p.out, "troupe-sim %s, commit %s, %s, %s/%s\n",
		terminal.Version(), terminal.ThisBuild().Source(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}

// faults lists the fault kinds.
func (p printer) faults() {
	for _, kind := range simulation.AllFaults() {
		several := ""
		if kind.Several() {
			several = " (multi-broker only)"
		}
		fmt.Fprintf(p.out, "%-17v %s%s\n", kind, kind.Meaning(), several)
	}
}

// scenario prints the syntax of a scenario.
func (p printer) scenario() { fmt.Fprint(p.out, simulation.ScenarioManual()) }

func (p printer) encode(v any) {
	// If the output fails, there is nowhere to report that.
	_ = json.NewEncoder(p.out).Encode(v)
}
