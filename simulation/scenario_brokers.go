package simulation

import (
	"errors"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/fault"
)

// kill kills a broker's process, or its machine if power is set. It stays down until the scenario
// starts it.
func (b *Broker) kill(power bool) error {
	if b.instance.Over() {
		return stateErrorf("%s is down", b.name)
	}
	b.staysDown = true
	b.world.plan.Count(fault.Crash)
	if power {
		b.losePower("by the scenario")
		return nil
	}
	b.world.trace.Event(b.name, "killed", "by the scenario")
	b.end(false)
	return nil
}

// stop shuts a broker down gracefully, and waits until it has stopped.
func (p *script) stop(b *Broker) error {
	if b.instance.Over() || b.instance.Paused() {
		return stateErrorf("%s is not running", b.name)
	}
	if !b.Up() && !p.wait(scenarioTimeout, b.Up) { // it has just been started
		return p.stuck("start " + b.name)
	}
	instance := b.instance
	b.staysDown = true
	p.world.plan.Count(fault.Stop)
	b.stop()
	if !p.wait(scenarioTimeout, func() bool { return instance.Over() }) {
		return p.stuck("stop " + b.name)
	}
	return nil
}

func (p *script) start(b *Broker) error {
	if !b.instance.Over() {
		return stateErrorf("%s is already running", b.name)
	}
	if b.absent {
		return fmt.Errorf("%s is not in the cluster: use join first", b.name)
	}
	b.staysDown = false
	b.Start()
	return nil
}

// restart starts a broker, after stopping it if it is running.
func (p *script) restart(b *Broker) error {
	if !b.instance.Over() {
		if err := p.stop(b); err != nil {
			return err
		}
	}
	return p.start(b)
}

// wipe destroys a broker's disk and node ID. It stays down until the scenario starts it as a new
// broker.
func (p *script) wipe(b *Broker) error {
	lost, permitted := p.world.cluster.heldBy(b.identity)
	if !permitted {
		return fmt.Errorf("cannot wipe %s: a partition would lose its quorum, or its voters are changing", b.name)
	}
	b.staysDown = true
	p.world.plan.Count(fault.WipedDisk)
	p.world.cluster.replace(b, lost)
	return nil
}

func (p *script) pause(b *Broker) error {
	if b.instance.Over() || b.instance.Paused() {
		return stateErrorf("%s is not running", b.name)
	}
	p.world.plan.Count(fault.Pause)
	p.world.trace.Event(b.name, "paused", "")
	p.world.scheduler.Pause(b.instance)
	return nil
}

func (p *script) resume(b *Broker) error {
	if !b.instance.Paused() || b.instance.Over() {
		return stateErrorf("%s is not paused", b.name)
	}
	b.resume()
	return nil
}

// filling parses a line that fills disks completely, or partly, into the reserve.
func (w *words) filling() (action, error) {
	free := int64(0)
	act, err := each(func(p *script, b *Broker) error {
		p.world.plan.Count(fault.DiskFull)
		b.free = free
		p.world.trace.Event(b.name, "disk full", "filled by the scenario; %d bytes are free", free)
		p.endAfter(w.lasts, p.world.cluster.scope, func() { _ = p.free(b) })
		return nil
	})(w)
	if err != nil {
		return nil, err
	}
	if w.word("partly") {
		free = partitions.DefaultReserve(disk.Capacity) / 2
	}
	return act, w.lasting()
}

func (p *script) free(b *Broker) error {
	b.free = disk.Capacity
	return nil
}

var slowParts = map[string]Fault{"disk": fault.DegradedDisk, "link": fault.DegradedLink, "process": fault.DegradedProcess}

// slowing parses a line that slows down a part of some brokers. A delay of 0s ends that.
func (w *words) slowing() (action, error) {
	var kind Fault
	var delay time.Duration
	act, err := each(func(p *script, b *Broker) error {
		if delay > 0 {
			p.world.plan.Count(kind)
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
	p.world.plan.Count(fault.Demotion)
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
