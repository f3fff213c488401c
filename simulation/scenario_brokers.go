package simulation

import (
	"fmt"

	"troupe/partitions"
)

// kill kills a broker's process, or its machine if power is set. It stays down until the scenario
// starts it.
func (b *Broker) kill(power bool) error {
	if b.instance.over {
		return stateErrorf("%s is down", b.name)
	}
	b.staysDown = true
	b.world.plan.count(FaultCrash)
	if power {
		b.losePower("by the scenario")
		return nil
	}
	b.world.trace.event(b.name, "killed", "by the scenario")
	b.end(false)
	return nil
}

// stop shuts a broker down gracefully, and waits until it has stopped.
func (p *script) stop(b *Broker) error {
	if b.instance.over || b.instance.paused {
		return stateErrorf("%s is not running", b.name)
	}
	if !b.Up() && !p.wait(scenarioTimeout, b.Up) { // it has just been started
		return p.stuck("start " + b.name)
	}
	instance := b.instance
	b.staysDown = true
	p.world.plan.count(FaultStop)
	b.stop()
	if !p.wait(scenarioTimeout, func() bool { return instance.over }) {
		return p.stuck("stop " + b.name)
	}
	return nil
}

func (p *script) start(b *Broker) error {
	if !b.instance.over {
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
	if !b.instance.over {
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
	p.world.plan.count(FaultWipedDisk)
	p.world.cluster.replace(b, lost)
	return nil
}

func (p *script) pause(b *Broker) error {
	if b.instance.over || b.instance.paused {
		return stateErrorf("%s is not running", b.name)
	}
	p.world.plan.count(FaultPause)
	p.world.trace.event(b.name, "paused", "")
	p.world.scheduler.Pause(b.instance)
	return nil
}

func (p *script) resume(b *Broker) error {
	if !b.instance.paused || b.instance.over {
		return stateErrorf("%s is not paused", b.name)
	}
	b.resume()
	return nil
}

// filling parses a line that fills disks completely, or partly, into the reserve.
func (w *words) filling() (action, error) {
	free := int64(0)
	act, err := each(func(p *script, b *Broker) error {
		p.world.plan.count(FaultDiskFull)
		b.free = free
		p.world.trace.event(b.name, "disk full", "filled by the scenario; %d bytes are free", free)
		p.endAfter(w.lasts, p.world.cluster.scope, func() { _ = p.free(b) })
		return nil
	})(w)
	if err != nil {
		return nil, err
	}
	if w.word("partly") {
		free = partitions.DefaultReserve(simulatedBytes) / 2
	}
	return act, w.lasting()
}

func (p *script) free(b *Broker) error {
	b.free = simulatedBytes
	return nil
}
