package simulation

import (
	"fmt"
	"regexp"
	"strings"

	"troupe/simulation/internal/fault"
)

// NewReport returns a report without results, which has only what a replay needs.
func NewReport(c Config) *Report {
	r := &Report{Seed: c.Seed, Length: c.Length, RealDisk: c.RealDisk, Choice: c.Choice, Modes: c.Modes}
	r.Options.Nodes = c.Nodes
	for _, x := range workloads {
		if x.fields != nil {
			from, to := x.fields(&c, r)
			*to = *from
		}
	}
	return r
}

// configOf is the inverse of NewReport.
func configOf(r *Report) Config {
	c := Config{Seed: r.Seed, Length: r.Length, RealDisk: r.RealDisk, Choice: r.Choice, Modes: r.Modes}
	c.Nodes = r.Options.Nodes
	for _, x := range workloads {
		if x.fields != nil {
			to, from := x.fields(&c, r)
			*to = *from
		}
	}
	return c
}

// Replay returns the shell command that repeats the run with a trace. Only the same version of
// troupe-sim gives the same run.
func (r *Report) Replay() string {
	if r.Scenario != "" {
		return fmt.Sprintf("troupe-sim --scenario %s --seed %d --trace", ShellQuote(r.Scenario), r.Seed)
	}
	flags := ""
	for _, m := range r.modes() {
		flags += " --" + m[0] + " " + m[1]
	}
	return fmt.Sprintf("troupe-sim --seed %d --nodes %d --length %v%s%s --trace",
		r.Seed, r.Options.Nodes, r.Length, flags, choiceFlags(r.Choice))
}

// modes returns the name and value of each storage or workload option that is not at its default.
func (r *Report) modes() [][2]string {
	var all [][2]string
	if r.RealDisk {
		all = append(all, [2]string{"disk", "real"})
	}
	for _, x := range workloads {
		if mode := x.mode(configOf(r)); mode != "" {
			all = append(all, [2]string{x.name, mode})
		}
	}
	return all
}

// shellSafe matches a word that no shell changes.
var shellSafe = regexp.MustCompile(`^[\w./:,+@-][\w./:,+@=-]*$`)

// ShellQuote quotes a word for a replay command, if a POSIX shell needs that.
func ShellQuote(word string) string {
	if shellSafe.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// choiceFlags returns a choice as command-line flags, each preceded by a space.
func choiceFlags(c fault.Choice) string {
	text := ""
	for _, f := range []struct{ name, value string }{
		{"faults", c.Faults.String()}, {"only", c.Only.String()}, {"operations", c.Operations.String()},
	} {
		if f.value != "all" {
			text += " --" + f.name + " " + ShellQuote(f.value)
		}
	}
	return text
}
