package simulation

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// joining reads who joins. A letter that is not known yet names a broker that was not there from the start.
func (w *words) joining() (action, error) {
	if len(w.rest) > 0 {
		for name := range strings.SplitSeq(w.rest[0], ",") {
			if number := strings.Index(letters, name); len(name) == 1 {
				w.scenario.machines = max(w.scenario.machines, number+1)
			}
		}
	}
	return each((*script).join)(w)
}

// join lets a broker come over an empty disk: one that was not there yet, or that has left.
func (p *script) join(b *Broker) error {
	if !b.absent {
		return fmt.Errorf("%s is already in the cluster", b.name)
	}
	p.world.plan.count(FaultJoin)
	b.join()
	return nil
}

// draining reads who is drained, or takes replicas again.
func (w *words) draining() (action, error) {
	undo := false
	act, err := each(func(p *script, b *Broker) error {
		if undo {
			return p.refill(b)
		}
		p.world.plan.count(FaultDrain)
		return p.empty(b, oracle.Never)
	})(w)
	undo = w.word("undo")
	return act, err
}

// decommission has a broker leave for ever once it is empty. Its machine can join again, as another.
func (p *script) decommission(b *Broker) error {
	p.world.plan.count(FaultDecommission)
	return p.empty(b, 0)
}

// empty has the operator empty a broker, and waits until the catalog knows or refuses. Of several words about a broker the last
// one counts.
func (p *script) empty(b *Broker, until time.Duration) error {
	if b.absent {
		return fmt.Errorf("%s is not in the cluster", b.name)
	}
	o := p.world.operator
	t := o.about(b.identity)
	if t == nil {
		t = &drainTask{node: b.identity, until: until}
		o.start(t)
	}
	t.until = until
	known := func() bool {
		s := o.catalog()
		return t.done || s != nil && s.Nodes[t.node] != nil && s.Nodes[t.node].State != catalog.Active
	}
	if !p.wait(patience, known) {
		return fmt.Errorf("cannot drain %s: %s", b.name, p.world.describe())
	}
	return t.refused
}

// refill has a broker take replicas again.
func (p *script) refill(b *Broker) error {
	t := p.world.operator.about(b.identity)
	if t == nil {
		return fmt.Errorf("%s is not being drained", b.name)
	}
	t.until = p.world.scheduler.Now()
	if !p.wait(patience, func() bool { return t.done }) {
		return fmt.Errorf("cannot undo the drain of %s: %s", b.name, p.world.describe())
	}
	return nil
}

func (w *words) assigning() (action, error) {
	what, err := w.one()
	if err != nil {
		return nil, err
	}
	who, err := w.everyone()
	return func(p *script) error {
		to, err := who(p)
		if err != nil {
			return err
		}
		return p.assign(what.in(p)[0], to)
	}, err
}

// assign has a partition live on these brokers, the preferred leader first, and waits until the catalog knows or refuses.
func (p *script) assign(at id.Partition, to []*Broker) error {
	var nodes []id.Node
	for _, b := range to {
		if b.absent {
			return fmt.Errorf("%s is not in the cluster", b.name)
		}
		nodes = append(nodes, b.identity)
	}
	w := p.world
	if len(nodes) < len(w.operator.assignment(at).Replicas) && w.damageMap.sick(at) > 0 {
		return fmt.Errorf("cannot reduce the replicas of %s while one of them is damaged or lost: the last intact "+
			"copy could be removed", p.called(at))
	}
	w.plan.count(FaultMove)
	answered, refused := false, error(nil)
	var ask func()
	ask = func() {
		if answered {
			return
		}
		w.operator.assign(at, nodes, func(err error) {
			if err == nil || refuses(err) {
				refused, answered = err, true
			}
		})
		w.scheduler.At(w.cluster.own, askPatience, ask)
	}
	ask()
	if !p.wait(patience, func() bool { return answered }) {
		return fmt.Errorf("cannot reassign %s: %s", p.called(at), w.describe())
	}
	return refused
}

// refuses tells an assignment that cannot be from one that was asked at the wrong moment.
func refuses(err error) bool {
	return errors.Is(err, catalog.ErrInvalidAssignment) || errors.Is(err, catalog.ErrMoveUnderWay) || errors.Is(err, catalog.ErrUnknownNode)
}
