package simulation

import (
	"errors"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// drainTask drains a broker, either temporarily or to decommission it. The operator polls it,
// because a command may be lost or reach a broker with an outdated catalog.
type drainTask struct {
	node  id.Node
	until time.Duration // when to undo the drain; 0 to decommission the broker
	done  bool
	// retries is set if a rejection does not end the task: the other brokers may just have restarted.
	retries bool
	// rejection is the reason why the catalog cannot spare the broker.
	rejection error
	// pending is set while a command awaits its response, which it does until deadline.
	pending  bool
	deadline time.Duration
}

// pollInterval is how often the operator polls a drainTask. commandTimeout is how long it waits for
// a response.
const (
	pollInterval   = 200 * time.Millisecond
	commandTimeout = 2 * time.Second
)

func (t *drainTask) purpose() string {
	if t.until > 0 {
		return "temporary drain"
	}
	return "decommission"
}

// start starts a drainTask, unless the broker already has one.
func (o *Operator) start(t *drainTask) {
	if o.taskFor(t.node) != nil {
		return
	}
	o.world.trace.Event("operator", "drain", "broker %v: %s started", t.node, t.purpose())
	o.drains = append(o.drains, t)
	o.poll(t)
}

// taskFor returns a broker's unfinished drainTask, or nil.
func (o *Operator) taskFor(node id.Node) *drainTask {
	if i := slices.IndexFunc(o.drains, func(t *drainTask) bool { return t.node == node && !t.done }); i >= 0 {
		return o.drains[i]
	}
	return nil
}

func (o *Operator) poll(t *drainTask) {
	if t.done {
		o.drains = slices.DeleteFunc(o.drains, func(other *drainTask) bool { return other == t })
		return
	}
	o.world.scheduler.At(o.world.cluster.scope, pollInterval, func() { o.poll(t) })
	b, s := o.contact(), o.catalog()
	if s != nil && s.Nodes[t.node] == nil && !slices.ContainsFunc(o.world.cluster.brokers, func(b *Broker) bool { return b.identity == t.node }) {
		o.end(t, "never joined the cluster")
	}
	if b == nil || s == nil || s.Nodes[t.node] == nil || t.pending && o.world.scheduler.Now() < t.deadline {
		return
	}
	state, over := s.Nodes[t.node].State, t.until > 0 && o.world.scheduler.Now() >= t.until
	switch {
	case state == catalog.Gone:
		o.left(t)
	case over && state == catalog.Active:
		o.end(t, "accepts replicas again")
	case over:
		o.send(t, func(done func(error)) { b.router().Drain(catalog.Drain{Node: t.node}, done) })
	case state == catalog.Active && o.endangersCatalog(s, t.node):
	case state == catalog.Active:
		o.send(t, func(done func(error)) { b.router().Drain(catalog.Drain{Node: t.node, On: true}, done) })
	case t.until == 0 && len(s.Holding(t.node)) == 0:
		o.send(t, func(done func(error)) { b.router().Dismiss(catalog.Dismiss{Node: t.node}, done) })
	}
}

// endangersCatalog reports whether a drain might shrink the catalog to its damaged replicas. After the
// faults, a lost broker with one of them is drained anyway: the planner replaces no replica by itself
// while more than a third of the registered brokers are missing.
func (o *Operator) endangersCatalog(s *catalog.State, node id.Node) bool {
	w := o.world
	if w.damageMap.unhealthy(catalog.Partition()) == 0 {
		return false
	}
	holds := slices.Contains(s.Holding(node), string(catalog.Name))
	return w.injecting || !holds || !slices.Contains(w.cluster.lostNodes(s), node)
}

// send sends a command. If the catalog rejects it because the broker cannot be spared, the task
// ends, unless draining has begun.
func (o *Operator) send(t *drainTask, command func(done func(error))) {
	t.pending, t.deadline = true, o.world.scheduler.Now()+commandTimeout
	command(func(err error) {
		t.pending = false
		if t.retries {
			return
		}
		s := o.catalog()
		if errors.Is(err, catalog.ErrNodeInUse) && s != nil && s.Nodes[t.node] != nil && s.Nodes[t.node].State == catalog.Active {
			t.rejection = err
			o.world.marks.count(MarkSpareless)
			o.end(t, "cannot be removed")
		}
	})
}

// undoDrains ends every temporary drain.
func (o *Operator) undoDrains() {
	for _, t := range o.drains {
		if t.until > 0 {
			t.until = min(t.until, o.world.scheduler.Now())
		}
	}
}

func (o *Operator) end(t *drainTask, how string) {
	t.done = true
	o.world.trace.Event("operator", "drain", "%v %s", t.node, how)
}

// left shuts down a decommissioned broker. Its machine returns as a new broker with an empty disk,
// immediately or at a later join.
func (o *Operator) left(t *drainTask) {
	o.end(t, "has left the cluster permanently")
	o.world.marks.count(MarkDismissed)
	c := o.world.cluster
	if i := slices.IndexFunc(c.brokers, func(b *Broker) bool { return b.identity == t.node }); i >= 0 {
		b := c.brokers[i]
		c.renew(b, "after leaving the cluster")
		if !o.world.injecting {
			o.world.healed = o.world.scheduler.Now() // it may have been a leader
		}
		b.absent = !engine.Chance(o.random, 60) || !o.world.plan.Strike(fault.Join, b.name+" as a new broker")
		if !slices.ContainsFunc(c.present(), (*Broker).keepsListener) {
			b.absent = false // Kafka clients would have no broker left
		}
	}
}
