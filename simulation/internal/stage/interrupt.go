package stage

import (
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/simulation"
	"troupe/simulation/timeline"
)

const (
	// gracePeriod is how long a process may take to shut down before it is killed, as with docker stop.
	gracePeriod = 10 * time.Second
	// aimTime is how long a crash waits for the effects that it is aimed at.
	aimTime = 2 * time.Second
)

// interrupt starts a crash or a stop. The program restarts f.For after the process has ended, or when
// the faults end.
func (p *Process) interrupt(f simulation.ProcessFault) {
	s, healed := p.stage, false
	restart := func() {
		if p.program.current == p && !p.retired.Load() {
			s.start(p.program)
		}
	}
	p.onEnd = func() {
		if healed {
			restart()
		} else {
			s.cluster.After(f.For, restart)
		}
	}
	s.schedule.ongoing = append(s.schedule.ongoing, func() {
		if healed = true; p.ended && p.interrupted.Load() {
			restart()
		}
		p.countdown.Store(0)
	})
	switch {
	case f.Kind == actionStop:
		p.interrupted.Store(true)
		p.countdown.Store(0)
		s.record(timeline.Event{Kind: timeline.KindFault, Source: p.Name(), What: "stop", Detail: "asked to shut down"})
		s.bridge.wake(p.requestShutdown)
		s.cluster.After(gracePeriod, func() {
			if !p.ended {
				s.warn("%s was killed: it had not stopped within %v, which another fault can also cause", p.Name(), gracePeriod)
			}
			p.crash(fmt.Sprintf("still running %v after the stop", gracePeriod))
		})
	case f.Effects > 0:
		p.countdown.Store(int64(f.Effects))
		s.cluster.After(aimTime, func() {
			if p.countdown.Load() > 0 {
				p.crash("")
			}
		})
	default:
		p.crash("")
	}
}

// crash cuts the process off for good, so that its shutdown code cannot commit or leave a group.
func (p *Process) crash(detail string) {
	if p.ended {
		return
	}
	p.interrupted.Store(true)
	if before := p.program.BeforeCrash; before != nil {
		before(p)
	}
	p.end()
	p.observer.Crash()
	p.stage.record(timeline.Event{Kind: timeline.KindDown, Source: p.Name(), What: "crash", Detail: detail})
	p.onEnd()
}

// countEffect triggers a crash that is aimed at this effect. Until the process next blocks, it can still report
// the work that the effect has completed, but nothing else leaves it.
func (p *Process) countEffect(what string) {
	if p.countdown.Add(-1) == 0 {
		p.interrupted.Store(true)
		p.cutOff.Store(true)
		// The key sorts after those of its connections, and before that of its exit.
		p.stage.bridge.post(p.key+"}", func() { p.crash("after the effect " + what) })
	}
}

// awaitShutdowns runs until no process is between a stop and its end.
func (s *Stage) awaitShutdowns() {
	stopping := func(p *program) bool { return !p.current.ended && p.current.interrupted.Load() }
	if slices.ContainsFunc(s.programs, stopping) {
		s.Run(gracePeriod, func() bool { return !slices.ContainsFunc(s.programs, stopping) })
	}
}

// Shutdown returns a context that is canceled when the process is asked to stop, or else with Context.
func (p *Process) Shutdown() context.Context { return p.shutdown }

// Interrupted reports whether the process has crashed or was asked to stop.
func (p *Process) Interrupted() bool { return p.interrupted.Load() }

// Abort handles an unrecovered panic of one of the process's goroutines, or with a nil reason, its call of
// os.Exit. It reports whether the run can continue: the process has ended already, or was about to.
func (p *Process) Abort(reason any) bool {
	if !p.Interrupted() && p.ctx.Err() == nil {
		return false
	}
	var failure *Failure
	if reason != nil {
		failure = Panicked(p.Name(), reason, nil)
	}
	p.cutOff.Store(true)
	p.markDead()
	p.postExit(failure)
	return true
}
