package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/charset"
)

// ErrScenario is wrapped by the error for an invalid scenario, which has one line of text for each
// invalid line of the file.
var ErrScenario = errors.New("scenario")

// The limits of a scenario.
const (
	maxLines           = 1000
	maxBrokers         = 7
	maxTopics          = 8
	maxTopicPartitions = 16 // partitions of a topic
	maxTime            = 2 * time.Hour
	maxLineBytes       = 1000
	maxProblems        = 20 // that an error lists
	scenarioSeed       = 1
)

// ParseScenario parses the contents of a scenario file, in UTF-8 or UTF-16. name appears in errors.
// It also rejects steps that are certain to be impossible, and expectations that check nothing.
func ParseScenario(name, text string) (*Scenario, error) { return parseScenario(name, text, false) }

// ParseHostedScenario parses a scenario for a cluster that serves an application's processes. It
// may inject faults into these, cannot use the built-in clients, and may have no steps.
func ParseHostedScenario(name, text string) (*Scenario, error) {
	return parseScenario(name, text, true)
}

// scenarioParser is the state of parsing one file.
type scenarioParser struct {
	scenario *Scenario
	problems []problem
}

// problem is the error of one line.
type problem struct {
	line int
	err  error
}

// sourceLine is a line that has more than a comment.
type sourceLine struct {
	number int
	text   string // without its comment
	words  []string
}

func parseScenario(name, text string, hosted bool) (*Scenario, error) {
	decoded, err := charset.Decode([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%w %s:1: %w", ErrScenario, name, err)
	}
	if slices.Contains(decoded, 0) {
		return nil, fmt.Errorf("%w %s:1: not a text file", ErrScenario, name)
	}
	s := &Scenario{
		Name: name, Seed: scenarioSeed, segment: 1 << 16, checkpoint: 1 << 14, replace: maxTime, trimDelay: time.Second,
		hosted: hosted,
	}
	p := &scenarioParser{scenario: s}
	settings, steps, last := p.split(string(decoded))
	p.readSettings(settings)
	p.readSteps(steps)
	if len(p.problems) == 0 && len(s.lines) == 0 && !hosted && s.random == nil {
		p.check(last, errors.New("no events: at least one line must start with a time, as in \"2s kill a\""))
	}
	if len(p.problems) > 0 {
		return nil, p.err()
	}
	return s, nil
}

// check records a line's error, unless it is nil.
func (p *scenarioParser) check(line int, err error) {
	if err != nil {
		p.problems = append(p.problems, problem{line, err})
	}
}

// err returns the problems in the order of their lines.
func (p *scenarioParser) err() error {
	slices.SortStableFunc(p.problems, func(a, b problem) int { return cmp.Compare(a.line, b.line) })
	var all []error
	for _, found := range p.problems[:min(len(p.problems), maxProblems)] {
		all = append(all, fmt.Errorf("%w %s:%d: %w", ErrScenario, p.scenario.Name, found.line, found.err))
	}
	if more := len(p.problems) - maxProblems; more > 0 {
		all = append(all, fmt.Errorf("%w %s: %d more invalid lines", ErrScenario, p.scenario.Name, more))
	}
	return errors.Join(all...)
}

var lineEndings = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// split divides a file's lines into settings and steps, and returns the number of its last line.
func (p *scenarioParser) split(file string) (settings, steps []sourceLine, last int) {
	for text := range strings.Lines(lineEndings.Replace(file)) {
		last++
		if len(strings.TrimSuffix(text, "\n")) > maxLineBytes {
			p.check(last, fmt.Errorf("a line must be at most %d bytes", maxLineBytes))
			continue
		}
		text, _, _ = strings.Cut(text, "#")
		l := sourceLine{last, strings.TrimSpace(text), splitWords(text)}
		if len(l.words) > 1 && strings.EqualFold(l.words[0], "at") {
			l.words = l.words[1:]
		}
		switch {
		case len(l.words) == 0:
		case strings.ContainsAny(l.words[0][:1], "0123456789.+-"):
			steps = append(steps, l)
		default:
			l.words = splitWords(settingSeparators.Replace(text))
			settings = append(settings, l)
		}
	}
	return settings, steps, last
}

// settingSeparators accepts "brokers: 3" and "partitions=2". A colon without a space is part of a
// word, as in crash:1.
var settingSeparators = strings.NewReplacer(": ", " ", ":\t", " ", "=", " ")

// readSettings parses the settings. It starts with those that others depend on.
func (p *scenarioParser) readSettings(all []sourceLine) {
	s := p.scenario
	for _, name := range []string{"random", "brokers", ""} {
		if name == "" && s.brokers == 0 && s.random == nil {
			s.brokers, s.machines = 1, 1
		}
		var later []sourceLine
		for _, l := range all {
			if w := (&words{scenario: s, rest: l.words}); name == "" || canonical(w.peek(), settingSynonyms) == name {
				p.check(l.number, s.set(w))
			} else {
				later = append(later, l)
			}
		}
		all = later
	}
}

// readSteps parses the lines that start with a time.
func (p *scenarioParser) readSteps(all []sourceLine) {
	s := p.scenario
	if s.random != nil && len(all) > 0 {
		p.check(all[0].number, errors.New("a scenario with the setting \"random\" cannot have steps"))
		return
	}
	if len(all) > maxLines {
		p.check(all[maxLines].number, fmt.Errorf("too many events: the limit is %d", maxLines))
		return
	}
	known := newOutline(s)
	known.unsure = len(p.problems) > 0 // one of them may be a step without its time
	var previous Step
	for _, source := range all {
		w := &words{scenario: s, outline: known, rest: source.words}
		for i := range min(2, len(w.rest)) { // as in "2s: kill a" and "2 s: kill a"
			w.rest[i] = cmp.Or(strings.TrimRight(w.rest[i], ":"), w.rest[i])
		}
		at, timeErr := w.duration("time", 0)
		if timeErr == nil && at < previous.At {
			timeErr = fmt.Errorf("time %v is earlier than %v on line %d: lines must be in time order",
				at, previous.At, previous.Line)
		}
		if timeErr == nil {
			previous = Step{Line: source.number, At: at}
		}
		known.line = source.number
		l, err := w.action()
		if err != nil && !errors.As(err, new(*stateError)) {
			known.forget(l.role != roleFault && l.role != roleRecovery && l.role != roleCheck && l.role != roleEffect)
		}
		p.check(source.number, cmp.Or(timeErr, err))
		l.Line, l.At, l.text = source.number, at, source.text
		s.lines = append(s.lines, l)
	}
}
