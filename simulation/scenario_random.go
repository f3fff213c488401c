package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/simulation/internal/fault"
)

// MaxNodes is the highest number of brokers in a run. They are named after the letters a to z.
const MaxNodes = 26

// randomSettings lists the settings of a file that describes a seed's run instead of steps. Faults
// inside a disk operation or between two frames have no action, so a shrunk seed needs this form.
var randomSettings = withWorkloads(map[string]setting{
	"random": {"random DURATION", "run the seed's random faults and load instead of steps", (*Scenario).setRandom},
	"faults": {"faults KIND[,KIND]", "like --faults", func(s *Scenario, w *words) (err error) {
		s.random.Choice.Faults, err = ParseFaults(w.keyword())
		return err
	}},
	"only": {"only KIND:NUMBERS", "like --only; several lines add up", func(s *Scenario, w *words) error {
		return extend(&s.random.Choice.Only, w.keyword(), ParseStrikes)
	}},
	"operations": {"operations CLIENT:NUMBERS", "like --operations; several lines add up", func(s *Scenario, w *words) error {
		return extend(&s.random.Choice.Operations, w.keyword(), ParseSelection)
	}},
})

func withWorkloads(settings map[string]setting) map[string]setting {
	for _, x := range workloads {
		settings[x.name] = setting{x.name + " (auto|always|never)", "like --" + x.name, func(s *Scenario, w *words) error {
			return x.SetMode(s.random, w.keyword())
		}}
	}
	return settings
}

func (s *Scenario) setRandom(w *words) (err error) {
	s.random = &Config{}
	if d, err := time.ParseDuration(w.peek()); err == nil && d > maxTime { // --length has no limit
		s.random.Length = d
		w.next()
		return nil
	}
	s.random.Length, err = w.duration("duration", time.Nanosecond)
	return err
}

// extend adds the events in text to a selection. The first call replaces the default, which selects
// all.
func extend(s *fault.Selection, text string, parse func(string) (fault.Selection, error)) error {
	more, err := parse(text)
	if err != nil || more == nil || *s == nil {
		*s = more
		return err
	}
	for name, spans := range more { // any order: the names are independent
		(*s)[name] = fault.Merge(append((*s)[name], spans...))
	}
	return nil
}

// ReplayFile returns the text of a scenario file that repeats a run with random faults exactly.
func (r *Report) ReplayFile() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\nbrokers %d\nrandom %v\n", r.Seed, r.Options.Nodes, r.Length)
	for _, s := range r.modes() {
		fmt.Fprintf(&b, "%s %s\n", s[0], s[1])
	}
	if kinds := r.Choice.Faults.String(); kinds != "all" {
		fmt.Fprintf(&b, "faults %s\n", kinds)
	}
	if only := r.Choice.Only; only.Len() > 0 && only.Len() == len(r.strikes) && only.String() == r.Struck.String() {
		for _, s := range r.strikes {
			fmt.Fprintf(&b, "only %-22s # at %.6fs: %s\n", fmt.Sprintf("%v:%d", s.Fault, s.Number), s.At.Seconds(), s.Where)
		}
	} else {
		writeSelection(&b, "only", only)
	}
	writeSelection(&b, "operations", r.Choice.Operations)
	return b.String()
}

// writeSelection writes a selection as settings with short lines, unless it selects all.
func writeSelection(b *strings.Builder, setting string, s fault.Selection) {
	if s == nil {
		return
	}
	for items := range slices.Chunk(strings.Split(s.String(), ","), 4) {
		fmt.Fprintf(b, "%s %s\n", setting, strings.Join(items, ","))
	}
}
