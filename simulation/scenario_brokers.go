package simulation

import (
	"fmt"

	"troupe/partitions"
)

// fall ends a broker's life because a scenario says so: its process's, or its machine's. It stays down until it is started.
func (b *Broker) fall(power bool) error {
	if b.life.over {
		return fmt.Errorf("%s is down", b.name)
	}
	b.waits = true
	b.world.plan.count(FaultCrash)
	if power {
		b.losePower("by the scenario")
		return nil
	}
	b.world.trace.event(b.name, "killed", "by the scenario")
	b.end(false)
	return nil
}

// stop stops a broker in order, and waits until it has.
func (p *script) stop(b *Broker) error {
	if !b.Up() {
		return fmt.Errorf("%s is not running", b.name)
	}
	life := b.life
	b.waits = true
	p.world.plan.count(FaultStop)
	b.stop()
	if !p.wait(patience, func() bool { return life.over }) {
		return fmt.Errorf("%s did not stop: %s", b.name, b.describe())
	}
	return nil
}

func (p *script) start(b *Broker) error {
	if !b.life.over {
		return fmt.Errorf("%s is already running", b.name)
	}
	if b.absent {
		return fmt.Errorf("%s is not in the cluster: use join first", b.name)
	}
	b.waits = false
	b.Start()
	return nil
}

// wipe takes a broker's disk and its name. It stays down until it is started, as another.
func (p *script) wipe(b *Broker) error {
	lost, permitted := p.world.cluster.heldBy(b.identity)
	if !permitted {
		return fmt.Errorf("cannot wipe %s: a partition would lose its quorum, or its voters are changing", b.name)
	}
	b.waits = true
	p.world.plan.count(FaultWipedDisk)
	p.world.cluster.replace(b, lost)
	return nil
}

func (p *script) pause(b *Broker) error {
	if b.life.over || b.life.paused {
		return fmt.Errorf("%s is not running", b.name)
	}
	p.world.plan.count(FaultPause)
	p.world.trace.event(b.name, "paused", "")
	p.world.scheduler.Pause(b.life)
	return nil
}

func (p *script) resume(b *Broker) error {
	if !b.life.paused {
		return fmt.Errorf("%s is not paused", b.name)
	}
	b.resume()
	return nil
}

// filling reads whose disk is full: to the last byte, or partly, into its reserve.
func (w *words) filling() (action, error) {
	free := int64(0)
	act, err := each(func(p *script, b *Broker) error {
		p.world.plan.count(FaultDiskFull)
		b.free = free
		p.world.trace.event(b.name, "disk full", "filled by the scenario; %d bytes are free", free)
		return nil
	})(w)
	if w.word("partly") {
		free = partitions.DefaultReserve(simulatedBytes) / 2
	}
	return act, err
}

func (p *script) free(b *Broker) error {
	b.free = simulatedBytes
	return nil
}
