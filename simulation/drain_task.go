package simulation

import (
	"errors"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// drainTask is a broker that the operator drains for a while, or until it may leave for ever. It is looked at again and again, as
// people do: what was asked may have been lost, or may be asked of a broker that does not know yet.
type drainTask struct {
	node  id.Node
	until time.Duration // when it is to be filled again; 0: it is to leave
	done  bool
	// refused is why the catalog cannot spare the broker.
	refused error
	// asked: the answer to a command is awaited, until patience is over.
	asked    bool
	patience time.Duration
}

// lookEvery is how often the operator looks at a drainTask; askPatience is how long it waits for an answer.
const (
	lookEvery   = 200 * time.Millisecond
	askPatience = 2 * time.Second
)

func (t *drainTask) purpose() string {
	if t.until > 0 {
		return "temporary drain"
	}
	return "decommission"
}

// start takes on a drainTask, unless there is one about the same broker.
func (o *Operator) start(t *drainTask) {
	if o.about(t.node) != nil {
		return
	}
	o.world.trace.event("operator", "drain", "broker %v: %s started", t.node, t.purpose())
	o.drains = append(o.drains, t)
	o.look(t)
}

// about finds the drainTask of a broker; nil: there is none.
func (o *Operator) about(node id.Node) *drainTask {
	if i := slices.IndexFunc(o.drains, func(t *drainTask) bool { return t.node == node && !t.done }); i >= 0 {
		return o.drains[i]
	}
	return nil
}

func (o *Operator) look(t *drainTask) {
	if t.done {
		o.drains = slices.DeleteFunc(o.drains, func(other *drainTask) bool { return other == t })
		return
	}
	o.world.scheduler.At(o.world.cluster.own, lookEvery, func() { o.look(t) })
	b, s := o.contact(), o.catalog()
	if s != nil && s.Nodes[t.node] == nil && !slices.ContainsFunc(o.world.cluster.brokers, func(b *Broker) bool { return b.identity == t.node }) {
		o.end(t, "never joined the cluster")
	}
	if b == nil || s == nil || s.Nodes[t.node] == nil || t.asked && o.world.scheduler.Now() < t.patience {
		return
	}
	state, over := s.Nodes[t.node].State, t.until > 0 && o.world.scheduler.Now() >= t.until
	switch {
	case state == catalog.Gone:
		o.left(t)
	case over && state == catalog.Active:
		o.end(t, "accepts replicas again")
	case over:
		o.ask(t, func(done func(error)) { b.node.Router().Drain(catalog.Drain{Node: t.node}, done) })
	case state == catalog.Active && o.world.damageMap.sick(catalog.Partition()) > 0: // it may shrink to what is damaged
	case state == catalog.Active:
		o.ask(t, func(done func(error)) { b.node.Router().Drain(catalog.Drain{Node: t.node, On: true}, done) })
	case t.until == 0 && len(s.Holding(t.node)) == 0:
		o.ask(t, func(done func(error)) { b.node.Router().Dismiss(catalog.Dismiss{Node: t.node}, done) })
	}
}

// ask gives a command. One that the catalog refuses because the broker cannot be spared ends the drainTask, if it has not begun to
// drain.
func (o *Operator) ask(t *drainTask, command func(done func(error))) {
	t.asked, t.patience = true, o.world.scheduler.Now()+askPatience
	command(func(err error) {
		t.asked = false
		s := o.catalog()
		if errors.Is(err, catalog.ErrNodeInUse) && s != nil && s.Nodes[t.node] != nil && s.Nodes[t.node].State == catalog.Active {
			t.refused = err
			o.world.marks.count(MarkSpareless)
			o.end(t, "cannot be removed")
		}
	})
}

// relent ends every drain.
func (o *Operator) relent() {
	for _, t := range o.drains {
		if t.until > 0 {
			t.until = min(t.until, o.world.scheduler.Now())
		}
	}
}

func (o *Operator) end(t *drainTask, how string) {
	t.done = true
	o.world.trace.event("operator", "drain", "%v %s", t.node, how)
}

// left has a broker that was dismissed end. Its machine comes back as another, with an empty disk, at once or when one is to join.
func (o *Operator) left(t *drainTask) {
	o.end(t, "has left the cluster permanently")
	o.world.marks.count(MarkDismissed)
	c := o.world.cluster
	if i := slices.IndexFunc(c.brokers, func(b *Broker) bool { return b.identity == t.node }); i >= 0 {
		b := c.brokers[i]
		c.renew(b, "after leaving the cluster")
		if !o.world.trouble {
			o.world.healed = o.world.scheduler.Now() // it may have led something
		}
		b.absent = !chance(o.random, 60) || !o.world.plan.strike(FaultJoin, b.name+" as a new broker")
	}
}
