package stage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/timeline"
)

// schedule is the position in a run's scenario. Its clock runs only during calls of Faults.
type schedule struct {
	scenario *simulation.Scenario
	scripted bool          // otherwise the seed draws the steps
	elapsed  time.Duration // the sum of the finished calls
	next     int           // the first step that has not run
	// ongoing has a function that ends each process fault of the current call. It does so only once.
	ongoing []func()
}

// maxFaultTime limits the sum of all calls of Faults. It is the latest time in a scenario.
const maxFaultTime = 2 * time.Hour

// Faults runs the next d of the scenario, and then ends all faults. If the scenario is not scripted,
// the seed first draws its steps, so they do not depend on what the processes do.
func (s *Stage) Faults(d time.Duration) {
	plan := &s.schedule
	if d < 0 || d > maxFaultTime-plan.elapsed {
		s.Fail(&Failure{Check: CheckInvalid, Message: fmt.Sprintf(
			"cannot inject faults for %v: the time must not be negative, and the limit for a run is %v", d, maxFaultTime)})
		return
	}
	if !plan.scripted {
		steps := plan.scenario.Steps()
		if drawing := s.newDrawing(len(steps)); plan.needsLongFault(d) {
			steps = append(steps, drawing.stepsWithLongFault(plan.elapsed, d)...)
		} else {
			steps = append(steps, drawing.steps(plan.elapsed, d)...)
		}
		plan.scenario = plan.scenario.WithSteps(steps)
	}
	if s.config.Planned != nil {
		s.config.Planned(plan.scenario)
	}
	zero := s.cluster.Now() - plan.elapsed
	plan.elapsed += d
	for _, step := range plan.scenario.Steps()[plan.next:] {
		if step.At > plan.elapsed {
			break
		}
		if s.Sleep(zero + step.At - s.cluster.Now()); s.Over() {
			return
		}
		plan.next++
		s.execute(step)
	}
	if s.Sleep(zero + plan.elapsed - s.cluster.Now()); !s.Over() {
		s.heal()
	}
}

func (s *Stage) heal() {
	s.record(timeline.Event{Kind: timeline.KindStep, Source: "scenario", What: "end", Detail: "all faults end"})
	for _, end := range s.schedule.ongoing {
		end()
	}
	s.schedule.ongoing = nil
	s.cluster.Heal()
	s.awaitShutdowns()
}

func (s *Stage) execute(step simulation.Step) {
	line := fmt.Sprintf("%v %s", step.At, step.Action)
	s.record(timeline.Event{Kind: timeline.KindStep, Source: "scenario", Detail: line})
	var err error
	if step.Process == nil {
		if err = s.cluster.Do(step.Action); err == nil && isLong(step) {
			s.disturbAll()
			s.endAfter(step.For, s.disturbAll)
		}
	} else if p := s.find(step.Process.Process); p != nil {
		err = s.strike(p, *step.Process)
	} else {
		s.Fail(&Failure{Check: CheckInvalid, Message: fmt.Sprintf(
			"the scenario line %q names an unknown process; the processes are: %s", line, s.processNames())})
	}
	// A fault may be impossible with one seed only, but an expectation must never be skipped.
	if errors.Is(err, hosting.ErrImpossible) && !strings.HasPrefix(strings.ToLower(step.Action), "expect") {
		s.record(timeline.Event{Kind: timeline.KindInfo, Source: "scenario", What: "skipped", Detail: err.Error()})
		if s.schedule.scripted {
			s.warn("skipped the scenario line %q: %v", line, err)
		}
	} else if err != nil {
		s.Fail(&Failure{Check: CheckScenario, Message: fmt.Sprintf("%s: %v", line, err)})
	}
}

func (s *Stage) processNames() string {
	names := []string{}
	for _, p := range s.programs {
		names = append(names, p.Name)
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// strike starts a fault of a process, and schedules its end.
func (s *Stage) strike(p *program, f simulation.ProcessFault) error {
	var undo func()
	switch f.Kind {
	case actionCrash, actionStop:
		if p.current.ended {
			return fmt.Errorf("%w: %s is not running", hosting.ErrImpossible, p.Name)
		}
		p.current.interrupt(f)
		return nil
	case actionIsolate:
		undo = s.disturb(p, f.Kind, &p.machine.Isolated)
	case actionMove:
		undo = s.disturb(p, f.Kind, &p.machine.Isolated)
		s.cluster.Evict(&p.machine)
	case actionLoseResponses:
		undo = s.disturb(p, f.Kind, &p.deaf)
	default:
		return fmt.Errorf("unknown action %q", f.Kind)
	}
	s.endAfter(f.For, undo)
	return nil
}

// endAfter calls undo once: after d, or when all faults end.
func (s *Stage) endAfter(d time.Duration, undo func()) {
	ended := false
	end := func() {
		if !ended {
			ended = true
			undo()
		}
	}
	s.schedule.ongoing = append(s.schedule.ongoing, end)
	s.cluster.After(d, end)
}

// disturb counts a network fault of a process until undo is called. The connections that have lost
// a response then break.
func (s *Stage) disturb(p *program, kind string, count *int) (undo func()) {
	*count++
	p.current.observer.Disturbed()
	s.record(timeline.Event{Kind: timeline.KindIsolate, Source: p.Name, What: kind})
	return func() {
		*count--
		p.current.observer.Disturbed()
		for _, c := range slices.Clone(p.current.conns) {
			if c.lost && p.deaf == 0 {
				c.reset()
			}
		}
		if p.deaf == 0 && p.machine.Isolated == 0 {
			s.record(timeline.Event{Kind: timeline.KindRejoin, Source: p.Name})
		}
	}
}

// unreached returns a failure if the run ended before a step of a scripted scenario, or nil.
func (s *schedule) unreached() *Failure {
	steps := s.scenario.Steps()
	if s.next == len(steps) {
		return nil
	}
	step := steps[s.next]
	return &Failure{Check: CheckInvalid, Message: fmt.Sprintf(
		"the scenario line \"%v %s\" never ran, because faults were injected for only %v", step.At, step.Action, s.elapsed)}
}
