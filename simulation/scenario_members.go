package simulation

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// joining parses a join line. A letter beyond the initial brokers names an additional one.
func (w *words) joining() (action, error) {
	for name := range strings.SplitSeq(w.peek(), ",") {
		if w.outline.aliases[name] == "" {
			w.scenario.machines = max(w.scenario.machines, brokerNumber(name)+1)
		}
	}
	return each((*script).join)(w)
}

// join starts a broker with an empty disk that has not joined yet, or has left.
func (p *script) join(b *Broker) error {
	if !b.absent {
		return fmt.Errorf("%s is already in the cluster", b.name)
	}
	p.world.plan.Count(fault.Join)
	b.join()
	return nil
}

// draining parses a line that starts or undoes a drain.
func (w *words) draining() (action, error) {
	undo := false
	act, err := each(func(p *script, b *Broker) error {
		if undo {
			return p.refill(b)
		}
		p.world.plan.Count(fault.Drain)
		return p.empty(b, oracle.Never)
	})(w)
	if undo = w.word("undo"); undo {
		w.role = roleRecovery
	}
	return act, err
}

// decommission removes a broker permanently once it is empty. Its machine can join again as a new
// broker.
func (p *script) decommission(b *Broker) error {
	p.world.plan.Count(fault.Decommission)
	return p.empty(b, 0)
}

// empty makes the operator drain a broker, and waits until the catalog has applied or rejected
// that. A later line about the same broker overrides an earlier one.
func (p *script) empty(b *Broker, until time.Duration) error {
	if b.absent {
		return fmt.Errorf("%s is not in the cluster", b.name)
	}
	o := p.world.operator
	t := o.taskFor(b.identity)
	if t == nil {
		t = &drainTask{node: b.identity, until: until}
		o.start(t)
	}
	t.until = until
	known := func() bool {
		s := o.catalog()
		return t.done || s != nil && s.Nodes[t.node] != nil && s.Nodes[t.node].State != catalog.Active
	}
	if !p.wait(scenarioTimeout, known) {
		return p.stuck("drain " + b.name)
	}
	return t.rejection
}

// refill undoes a broker's drain.
func (p *script) refill(b *Broker) error {
	t := p.world.operator.taskFor(b.identity)
	if t == nil {
		return fmt.Errorf("%s is not being drained", b.name)
	}
	t.until = p.world.scheduler.Now()
	if !p.wait(scenarioTimeout, func() bool { return t.done }) {
		return p.stuck("undo the drain of " + b.name)
	}
	return nil
}

func (w *words) assigning() (action, error) {
	what, err := w.one()
	if err != nil {
		return nil, err
	}
	selector, err := w.brokerList()
	return func(p *script) error {
		to, err := selector(p)
		if err != nil {
			return err
		}
		return p.assign(what.in(p)[0], to)
	}, err
}

// assign reassigns a partition to the given brokers, with the preferred leader first, and waits
// until the catalog has applied or rejected that.
func (p *script) assign(at id.Partition, to []*Broker) error {
	var nodes []id.Node
	for _, b := range to {
		if b.absent {
			return fmt.Errorf("%s is not in the cluster", b.name)
		}
		nodes = append(nodes, b.identity)
	}
	w := p.world
	if len(nodes) < len(w.operator.assignment(at).Replicas) && w.damageMap.unhealthy(at) > 0 {
		return fmt.Errorf("cannot reduce the replicas of %s while one of them is damaged or lost: the last intact "+
			"copy could be removed", p.called(at))
	}
	w.plan.Count(fault.Move)
	answered, rejection := false, error(nil)
	var send func()
	send = func() {
		if answered {
			return
		}
		w.operator.assign(at, nodes, func(err error) {
			if err == nil || isPermanent(err) {
				rejection, answered = err, true
			}
		})
		w.scheduler.At(w.cluster.scope, commandTimeout, send)
	}
	send()
	if !p.wait(scenarioTimeout, func() bool { return answered }) {
		return p.stuck("reassign " + p.called(at))
	}
	return rejection
}

// isPermanent reports whether an assignment was rejected for a reason that a retry would not
// resolve.
func isPermanent(err error) bool {
	return errors.Is(err, catalog.ErrInvalidAssignment) || errors.Is(err, catalog.ErrMoveUnderWay) || errors.Is(err, catalog.ErrUnknownNode)
}
