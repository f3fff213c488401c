package real

import (
	"context"
	"slices"
	"time"

	"troupe/simulation/oracle"
)

// Stage is one step of a run, with its effect on the producers.
type Stage struct {
	Name     string
	Took     time.Duration
	from, to time.Duration // on the history's clock
	// Acknowledged, Failed and Unknown count the records sent during the stage. Rate is the
	// acknowledged records per second.
	Acknowledged, Failed, Unknown int
	Rate                          float64
	// Median, P99 and Worst are acknowledgement latencies.
	Median, P99, Worst time.Duration
	// Shares are the brokers' shares at its end, if it changed them.
	Shares []Share `json:",omitempty"`
}

// stagePlan defines a stage.
type stagePlan struct {
	name string
	do   func(*run, context.Context) error
}

// runStages runs stages in order until one fails.
func (r *run) runStages(ctx context.Context, parts []stagePlan) {
	for _, p := range parts {
		if ctx.Err() != nil {
			return
		}
		stage := &Stage{Name: p.name, from: r.chronicle.now()}
		r.report.Stages = append(r.report.Stages, stage)
		err := p.do(r, ctx)
		stage.to = r.chronicle.now()
		if err != nil {
			r.fail(ctx, p.name, err)
			return
		}
		r.tracef("all", "%s: done after %v", p.name, (stage.to - stage.from).Round(time.Millisecond))
	}
}

// measure computes a stage's statistics.
func (s *Stage) measure(h *oracle.History) {
	var delays []time.Duration
	for _, send := range h.Sends {
		if send.Invoked < s.from || send.Invoked >= s.to {
			continue
		}
		switch send.Outcome {
		case oracle.OutcomeAcknowledged:
			delays = append(delays, send.Completed-send.Invoked)
		case oracle.OutcomeFailed:
			s.Failed++
		default:
			s.Unknown++
		}
	}
	s.Took, s.Acknowledged = s.to-s.from, len(delays)
	if len(delays) == 0 {
		return
	}
	slices.Sort(delays)
	s.Rate = float64(len(delays)) / s.Took.Seconds()
	s.Median, s.P99, s.Worst = delays[(len(delays)-1)/2], delays[(len(delays)*99-1)/100], delays[len(delays)-1]
}

// print writes a stage as text.
func (s *Stage) print(line func(name, format string, arguments ...any)) {
	short := func(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }
	line(s.Name,
		"%.1f s: %d records acknowledged, %.0f/s, latency p50 %v, p99 %v, max %v; %d failed, %d with unknown outcome",
		s.Took.Seconds(), s.Acknowledged, s.Rate, short(s.Median), short(s.P99), short(s.Worst), s.Failed, s.Unknown)
	for _, share := range s.Shares {
		line("", "broker %v: %3d replicas (%+5.1f %%), %2d leaders (%+5.1f %%)",
			share.Node, share.Replicas, 100*share.OffReplicas, share.Leaders, 100*share.OffLeaders)
	}
}
