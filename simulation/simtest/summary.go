package simtest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/simulation/internal/appcheck"
)

// A summary adds up the runs that passed.
type summary struct {
	runs, files int // files counts the runs of scenario files
	simulated   time.Duration
	totals      appcheck.Totals
	worked      bool     // some run was not idle
	notes       []string // the first of each kind
	last        trial
	kinds       []string // of notes
	lastOutcome *outcome
	timeline    string // the path of the last run's timeline, if it was written
}

func (s *summary) add(t trial, o *outcome) {
	s.runs, s.simulated, s.last, s.lastOutcome = s.runs+1, s.simulated+o.Simulated, t, o
	if t.file != "" {
		s.files++
	}
	s.totals, s.worked = s.totals.Plus(o.Totals), s.worked || o.Idle == nil
	for _, note := range o.Notes {
		kind, _, _ := strings.Cut(note, ": ")
		if !slices.Contains(s.kinds, kind) {
			s.kinds = append(s.kinds, kind)
			s.notes = append(s.notes, fmt.Sprintf("%s (seed %d)", note, t.scenario.Seed))
		}
	}
}

// String describes the runs. For a single run, it adds the details.
func (s *summary) String() string {
	text := count(s.runs-s.files, "seed")
	if s.files == s.runs && s.files > 0 {
		text = count(s.files, "scenario run")
	} else if s.files > 0 {
		text = count(s.files, "scenario run") + " and " + text
	}
	text += fmt.Sprintf(" passed in %v of virtual time", s.simulated.Round(time.Second))
	if s.runs == 1 {
		text += "; hash " + s.lastOutcome.Hash
	}
	text += "\nrecords: " + s.totals.Describe()
	for _, note := range s.notes {
		text += "\nnote: " + note
	}
	if s.runs == 1 && s.lastOutcome.output != "" {
		text += "\n" + lastLines(s.lastOutcome.output, maxOutputLines)
	}
	if s.timeline != "" {
		text += "\ntimeline: " + s.timeline
	}
	return text
}
