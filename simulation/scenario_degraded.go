package simulation

import (
	"errors"
	"time"

	"troupe/partitions/catalog"
)

var slowParts = map[string]Fault{"disk": FaultDegradedDisk, "link": FaultDegradedLink, "process": FaultDegradedProcess}

// slowing parses a line that slows down a part of some brokers. A delay of 0s ends that.
func (w *words) slowing() (action, error) {
	var kind Fault
	var delay time.Duration
	act, err := each(func(p *script, b *Broker) error {
		if delay > 0 {
			p.world.plan.count(kind)
		}
		b.slowDown(kind, delay)
		p.endAfter(w.lasts, p.world.cluster.scope, func() { b.slowDown(kind, 0) })
		return nil
	})(w)
	if err != nil {
		return nil, err
	}
	kind, known := slowParts[w.keyword()]
	if !known {
		return nil, errors.New(`expected "disk", "link" or "process"`)
	}
	if delay, err = w.duration("delay", 0); err != nil {
		return nil, err
	}
	if delay == 0 {
		w.role = roleRecovery
	}
	return act, w.lasting()
}

func (p *script) demote(b *Broker) error {
	p.world.plan.count(FaultDemotion)
	return p.setDemoted(b, true)
}

func (p *script) promote(b *Broker) error { return p.setDemoted(b, false) }

// setDemoted repeats the operator's command until the catalog has applied or rejected it.
func (p *script) setDemoted(b *Broker, on bool) error {
	answered, rejection := false, error(nil)
	for range scenarioTimeout / commandTimeout {
		p.world.operator.demote(b, on, func(err error) {
			if err == nil || errors.Is(err, catalog.ErrNodeInUse) {
				answered, rejection = true, err
			}
		})
		if p.wait(commandTimeout, func() bool { return answered }) {
			return rejection
		}
	}
	return p.stuck("demote or promote " + b.name)
}
