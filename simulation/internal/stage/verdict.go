package stage

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"troupe/simulation/internal/appcheck"
	"troupe/simulation/timeline"
)

// The names of failures, besides those of package appcheck.
const (
	// CheckTest is an error that the test returned.
	CheckTest = "test"
	// CheckPanic is a panic of the application.
	CheckPanic = "panic"
	// CheckScenario is an expectation of the scenario that did not hold.
	CheckScenario = "scenario"
	// CheckInvalid is a mistake in the test or its scenario, which no other seed can avoid.
	CheckInvalid = "invalid"
	// CheckBroker is a broken invariant of the brokers: a bug in Troupe.
	CheckBroker = "troupe-bug"
)

// A Failure is the reason why a run failed.
type Failure struct {
	Check   string
	Message string // may have several lines
	// Cause distinguishes failures of one check. Shrinking keeps it and Check the same.
	Cause string `json:",omitempty"`
}

// Error implements error.
func (f *Failure) Error() string { return f.Check + ": " + f.Message }

// Same reports whether two runs failed in the same way. Either failure may be nil.
func (f *Failure) Same(other *Failure) bool {
	return f != nil && other != nil && f.Check == other.Check && f.Cause == other.Cause
}

// variable matches the parts of a message that usually differ between two runs with the same bug:
// words with a digit, and lists of these.
var variable = regexp.MustCompile(`"[^"]*"|\w*\d[\w.]*([-, ]+\w*\d[\w.]*)*`)

// Failed returns a failure whose cause is the first line of its message, without the numbers.
func Failed(check, message string) *Failure {
	first, _, _ := strings.Cut(message, "\n")
	return &Failure{Check: check, Message: message, Cause: variable.ReplaceAllString(first, "N")}
}

// Panicked returns the failure for a recovered panic.
func Panicked(source string, reason any, stack []byte) *Failure {
	f := Failed(CheckPanic, fmt.Sprint(reason))
	frames := string(stack)
	if _, below, found := strings.Cut(frames, "\npanic("); found {
		frames = strings.SplitN(below, "\n", 3)[2]
	}
	f.Message = fmt.Sprintf("%s panicked: %v\n%s", source, reason, strings.TrimSpace(frames))
	return f
}

// Findings returns the results of the application checks. Set final after Settle.
func (s *Stage) Findings(final bool) []appcheck.Finding {
	s.bridge.flushNotes()
	return s.checker.Findings(s.Rules, final)
}

// RequireOrder is appcheck.Checker.RequireOrder. A panic of number fails the run.
func (s *Stage) RequireOrder(topic string, number func(value []byte) int) {
	s.checker.RequireOrder(topic, func(value []byte) int {
		defer func() {
			if reason := recover(); reason != nil {
				s.Fail(Panicked("the function of RequireOrder", reason, debug.Stack()))
			}
		}()
		return number(value)
	})
}

// Totals counts the records so far.
func (s *Stage) Totals() appcheck.Totals { return s.checker.Totals() }

// Idle returns a failure if no service has done any work and the rules do not allow that, or else nil.
func (s *Stage) Idle() *Failure {
	if !s.checker.Idle() || slices.Contains(s.Rules.Allow, appcheck.Idle) {
		return nil
	}
	return &Failure{Check: string(appcheck.Idle), Message: "no service wrote or received a record, so nothing was tested; " +
		"check the topics and addresses, and whether the services exit early" + s.optOut(appcheck.Idle)}
}

func (s *Stage) optOut(check appcheck.Kind) string {
	if s.config.OptOut == "" || slices.Contains(s.Rules.Forbid, check) {
		return ""
	}
	return "\nif this is intended, " + fmt.Sprintf(s.config.OptOut, check)
}

// Verdict returns why the run failed, or nil, and the findings that the rules permit. It adds both to
// the timeline, so call it once. Set final after Settle.
//
// A broken invariant of the brokers comes first, because it may have caused any other failure. A
// failed check comes before the test's own error, because it names the record.
func (s *Stage) Verdict(final bool) (failure *Failure, notes []appcheck.Finding) {
	findings := s.Findings(final && s.failure == nil)
	if v := s.cluster.Violation(); v != nil {
		return &Failure{Check: CheckBroker, Cause: v.Invariant, Message: fmt.Sprintf(
			"this is a bug in Troupe, not in your application; please report it with the scenario\n%v", v)}, nil
	}
	for _, f := range findings {
		s.cluster.Record(f.Event())
		switch {
		case !f.Fails:
			notes = append(notes, f)
		case failure == nil:
			failure = &Failure{Check: string(f.Kind), Message: f.Detail() + s.optOut(f.Kind)}
		default:
			failure.Message += "\nalso " + f.String() + s.optOut(f.Kind)
		}
	}
	own := s.failure
	if own == nil && failure == nil && !s.Over() {
		own = s.schedule.unreached()
	}
	if own == nil {
		return failure, notes
	}
	s.cluster.Record(timeline.Event{Kind: timeline.KindViolation, Source: "check", What: own.Check, Detail: own.Message})
	if failure == nil || own.Check != CheckTest {
		if failure != nil && failure.Check == string(appcheck.UnsupportedVersion) {
			notes = append(notes, findings[0]) // the likely cause of a panic
		}
		return own, notes
	}
	failure.Message += "\nthe test failed too: " + own.Message
	return failure, notes
}
