package appcheck

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/simulation/timeline"
)

const (
	// A producer is stuck once a partition has rejected stuckWrites in a row for the producer's own state,
	// over at least stuckTime. A client that recovers needs only as many as it has in flight.
	stuckWrites = 10
	stuckTime   = 3 * time.Second
	// A producer has fallen silent if it made steadyWrites, met an error within promptResponse of the last, and
	// then makes none for silentTime after the faults. That is longer than clients' default timeouts.
	steadyWrites = 10
	silentTime   = 45 * time.Second
)

// producer is the state of a process's writes.
type producer struct {
	writes    int
	succeeded bool
	last      *send
	// interrupted is when last failed, or when a connection failed soon after it.
	interrupted instant
	// rejected has, for each partition, its latest responses if they all reject the producer's state.
	rejected map[*partitionLog][]*send
	// refusal is the first error for a batch that no retry can fix.
	refusal protocol.Code
	refused instant
}

func (p *producer) sent(s *send) { p.writes, p.last, p.interrupted = p.writes+1, s, instant{} }

func (p *producer) answered(s *send) {
	if p.succeeded = p.succeeded || s.err == nil; s.err != nil && s == p.last {
		p.interrupted = s.responded
	}
	if s.invalidProducer() {
		p.rejected[s.log] = append(p.rejected[s.log], s)
	} else {
		delete(p.rejected, s.log)
	}
}

// invalidProducer reports whether it failed because of its producer ID, epoch or sequence number.
func (s *send) invalidProducer() bool {
	if s.err == nil {
		return false
	}
	code, _ := exchange.CodeOf(s.err)
	return slices.Contains([]protocol.Code{
		protocol.CodeOutOfOrderSequence, protocol.CodeDuplicate, protocol.CodeFencedProducer, protocol.CodeUnknownProducer,
	}, code)
}

// stuck returns the rejected writes to a partition if the producer is stuck, and otherwise nil.
func (p *producer) stuck(l *partitionLog) []*send {
	all := p.rejected[l]
	if len(all) < stuckWrites || !all[0].responded.longBefore(all[len(all)-1].responded, stuckTime) {
		return nil
	}
	return all
}

// silent reports whether a steady producer has not written since an error before the goal.
func (p *Process) silent() bool {
	return p.running() && p.producer.writes >= steadyWrites && p.producer.interrupted.before(p.checker.goal)
}

// ConnectionFailed records an error of one of the process's connections. what is a label for the timeline.
func (p *Process) ConnectionFailed(what, address string) {
	now, state := p.checker.now(), &p.producer
	if s := state.last; s != nil && (!s.responded.happened() || now.at-s.responded.at < promptResponse) {
		state.interrupted = now
	}
	p.checker.record(p, nil, timeline.Event{Kind: timeline.KindError, What: what, Detail: address})
}

// Rejected records the errors in a response. The checker sees no other trace of requests that a session
// rejects by itself.
func (p *Process) Rejected(address, api string, codes []protocol.Code) {
	var names []string
	for _, code := range codes {
		if !slices.Contains(names, code.Error()) {
			names = append(names, code.Error())
		}
		if (code == protocol.CodeBatchTooLarge || code == protocol.CodeInvalidBatch) && !p.producer.refused.happened() {
			p.producer.refusal, p.producer.refused = code, p.checker.now()
		}
	}
	p.checker.record(p, nil, timeline.Event{
		Kind: timeline.KindError, Detail: fmt.Sprintf("%s at %s: %s", api, address, strings.Join(names, ", ")),
	})
}

// pendingProducer describes a producer that may yet recover, or returns "".
func (c *Checker) pendingProducer() string {
	for _, p := range c.processes {
		trying := func(l *partitionLog) bool {
			all := p.producer.rejected[l]
			return len(all) > 0 && all[len(all)-1].recent()
		}
		if p.running() && slices.ContainsFunc(c.logs, trying) || p.silent() && c.config.Now()-c.goal.at < silentTime {
			return p.name + " has not written since an error"
		}
	}
	return ""
}

// checkProducer finds writes that have failed for good.
func (p *Process) checkProducer(r *report) {
	c, state := p.checker, &p.producer
	if state.refused.happened() {
		r.add(anomaly{kind: WriteFailed, at: state.refused.at, message: func() string {
			return fmt.Sprintf("a batch of %s was rejected at %v with %v", p.name, state.refused, state.refusal)
		}})
	}
	for _, l := range c.logs {
		if all := state.stuck(l); all != nil && !p.restarts {
			first, last := all[0], all[len(all)-1]
			r.add(anomaly{kind: ProducerNeverRecovered, severity: broken, at: first.responded.at, message: func() string {
				return fmt.Sprintf("%s rejected the last %d writes of %s, from %v to %v; the first (%v): %v",
					l.name(), len(all), p.name, first.responded, last.responded, first, first.err)
			}})
			return
		}
	}
	// It may just have had nothing more to write.
	if now := c.now(); p.silent() && c.goal.longBefore(now, silentTime) {
		r.add(anomaly{kind: ProducerNeverRecovered, at: state.interrupted.at, message: func() string {
			return fmt.Sprintf("%s made %d writes until an error at %v, and none since, although it was still running at %v",
				p.name, state.writes, state.interrupted, now)
		}})
	}
}
