package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// syntaxSection is a group of the lines that a scenario can have.
type syntaxSection struct {
	title   string
	entries [][2]string // the usage and meaning of each, sorted by name
}

func section[V any](title string, table map[string]V, entry func(name string, v V) [2]string) syntaxSection {
	s := syntaxSection{title: title}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		s.entries = append(s.entries, entry(name, table[name]))
	}
	return s
}

func syntax() []syntaxSection {
	ofSetting := func(_ string, s setting) [2]string { return [2]string{s.usage, s.meaning} }
	return []syntaxSection{
		section("Settings", settings, ofSetting),
		section("Actions", verbs, func(_ string, v verb) [2]string { return [2]string{"TIME " + v.usage, v.meaning} }),
		section("Conditions", conditions, func(_ string, c expectation) [2]string {
			return [2]string{"TIME expect " + c.usage, c.meaning}
		}),
		section("Actions on an application's processes, for troupe-sim test and serve", processActions,
			func(name, meaning string) [2]string {
				return [2]string{"TIME " + name + " PROCESS for DURATION", meaning}
			}),
		section("Settings that replay a seed", randomSettings, ofSetting),
	}
}

// ScenarioManual returns a reference of the scenario language, with the meaning of each line.
func ScenarioManual() string {
	var b strings.Builder
	b.WriteString(`A scenario has settings, and steps that start with a time. # starts a comment.
TIME and DURATION have a unit, as in 500ms, 2s or 1m30s. BROKER is a letter (a or
broker-a), a name from a "name" step, catalog-leader, or the leader or a follower
of the first topic's partition 0. Only topic and process names are case-sensitive.
`)
	for _, s := range syntax() {
		fmt.Fprintf(&b, "\n%s:\n", s.title)
		for _, e := range s.entries {
			fmt.Fprintf(&b, "  %s\n      %s\n", e[0], e[1])
		}
	}
	return b.String()
}
