package actors

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Recover has a partition whose majority is lost for ever go on with what one replica has: that on the broker from, or, where
// that is 0, the one that has most. What only the lost ones had is lost. It completes when this broker knows the decision; the
// survivor's broker carries it out afterwards.
//
// Every broker that may hold a replica, and that gossip or a link has here, is asked how its replica is; Recover is refused
// while those that are here can elect a leader, or have more than the survivor. Nobody can ask those that are not here: that
// they are lost for ever, and not merely cut off, is the operator's word. See catalog.Recovery for what ends them if it was
// wrong.
//
// From catalog.DamagedRecovery on, a partition without an intact replica continues with the most complete
// damaged one: see partitions.PlanRecovery.
//
// Errors: partitions.ErrNotRecoverable, ErrUnknownTopic, catalog.ErrAssignmentChanged, and those of a produce to the catalog's
// partition.
func (r *Router) Recover(p id.Partition, from id.Node, done func(*catalog.Topic, error)) {
	r.askCatalog(&recoverOrder{partition: p, from: from, done: done})
}

// PlanRecovery reports what Recover would do, and changes nothing. The errors are those of Recover.
// The plan's Available and Unreachable are also set with an error.
func (r *Router) PlanRecovery(p id.Partition, from id.Node, done func(partitions.RecoveryPlan, error)) {
	o := &recoverOrder{partition: p, from: from, dryRun: true}
	o.done = func(_ *catalog.Topic, err error) { done(o.plan, err) }
	r.askCatalog(o)
}

// recoverOrder asks the brokers that are here, then proposes.
//
// Invariant: missing statuses are still to come, each exactly once.
type recoverOrder struct {
	partition id.Partition
	from      id.Node
	dryRun    bool
	state     *catalog.State // that was looked at
	plan      partitions.RecoveryPlan
	there     []partitions.Status
	missing   int
	completed atomic.Bool // several statuses may be refused at one time
	done      func(*catalog.Topic, error)
}

func (o *recoverOrder) begin(c *catalogActor) {
	if c.state == nil {
		o.refuse(fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady))
		return
	}
	if err := c.state.RecoverableIfDamaged(o.partition); err != nil {
		o.refuse(err)
		return
	}
	a, _ := c.state.Assignment(o.partition)
	o.state = c.state
	var here []partitions.Placed
	for _, p := range c.state.Survivors(a) {
		switch node := c.state.Nodes[p.Node]; {
		case c.present(p.Node):
			here = append(here, p)
		case (node == nil || node.State != catalog.Gone) && !slices.Contains(o.plan.Unreachable, p.Node):
			o.plan.Unreachable = append(o.plan.Unreachable, p.Node)
		}
	}
	o.missing = len(here)
	if o.missing == 0 {
		o.decide(c)
	}
	describe := c.describe
	if c.state.Level >= catalog.DamagedRecovery {
		describe = c.inspectReplica
	}
	for _, p := range here {
		describe(o.partition, p, func(s partitions.Status) {
			h := statusHeard{recovery: o, status: s}
			if err := c.orders.pushAlways(h); err != nil {
				h.refuse(err)
			}
		})
	}
}

// present tells whether a broker is seen by gossip, or has a link to this one: either may be wrong. One that is gone for ever
// does not count.
func (c *catalogActor) present(n id.Node) bool {
	if node := c.state.Nodes[n]; node != nil && node.State == catalog.Gone {
		return false
	}
	m, found := c.moves.members.View().Member(n)
	return found && m.Alive || c.linked(n)
}

// statusRequest is the question how a certain replica is. One that its broker does not have is described as stopped.
func statusRequest(at id.Partition, p partitions.Placed, done func(partitions.Status)) *describeRequest {
	return &describeRequest{partition: at, replica: p.Replica, done: func(s partitions.Status) {
		if s.Replica != p.Replica {
			s = partitions.Status{Replica: p.Replica, Role: partitions.RoleStopped, Problem: fmt.Sprintf("expected "+
				"replica ID %d on this broker, but found replica ID %d", p.Replica, s.Replica)}
		}
		s.Node = p.Node
		done(s)
	}}
}

// describe asks a broker how its replica is. Where it does not say, the replica is described as stopped, with the reason.
func (c *catalogActor) describe(at id.Partition, p partitions.Placed, done func(partitions.Status)) {
	q := statusRequest(at, p, done)
	if p.Node == c.shared.node {
		t := c.hosted[p.Replica]
		if t == nil || t.leaving {
			q.refuse(errors.New("the replica is not running on this broker"))
			return
		}
		q.renumber(t.address.next())
		t.address.ask(q)
		return
	}
	c.peers.to(p.Node).request(at, q)
}

// inspectReplica is describe with askInspect.
func (c *catalogActor) inspectReplica(at id.Partition, p partitions.Placed, done func(partitions.Status)) {
	q := statusRequest(at, p, done)
	q.inspect = true
	switch t := c.hosted[p.Replica]; {
	case p.Node != c.shared.node:
		c.peers.to(p.Node).request(at, q)
	case t == nil || t.leaving:
		c.inspect(nil, q)
	default:
		c.inspect(t.address, q)
	}
}

// statusHeard brings what a broker has said back to the catalog's actor.
type statusHeard struct {
	recovery *recoverOrder
	status   partitions.Status
}

func (h statusHeard) begin(c *catalogActor) {
	o := h.recovery
	o.there = append(o.there, h.status)
	if o.missing--; o.missing == 0 {
		o.decide(c)
	}
}

func (h statusHeard) refuse(err error) { h.recovery.refuse(err) }

// decide chooses the survivor, once all statuses have come.
func (o *recoverOrder) decide(c *catalogActor) {
	a, _ := o.state.Assignment(o.partition)
	plan, err := o.choose(a)
	o.plan.Survivor, o.plan.Fuller = plan.Survivor, plan.Fuller
	o.plan.Available = slices.ContainsFunc(o.there, func(s partitions.Status) bool {
		return s.Role == partitions.RoleLeader && s.Ready
	})
	if err == nil && !o.dryRun && o.from == 0 && plan.Fuller != 0 && o.state.Level >= catalog.DamagedRecovery {
		err = fmt.Errorf("the damaged replica on broker %v has more entries than the intact one on broker %v; name "+
			"the broker to recover from: %w", plan.Fuller, plan.Survivor.Node, partitions.ErrNotRecoverable)
	}
	if err != nil || o.dryRun {
		o.complete(nil, err)
		return
	}
	c.propose(catalog.Recover{
		Partition: o.partition, Survivor: plan.Survivor.Replica, If: a.Version, At: c.seams.Clock.Now().Time,
	}, o)
}

func (o *recoverOrder) choose(a catalog.Assignment) (plan partitions.RecoveryPlan, err error) {
	damaged := slices.ContainsFunc(o.there, func(s partitions.Status) bool { return s.Role == partitions.RoleQuarantined })
	if err := o.state.Recoverable(o.partition); err != nil && !damaged {
		return plan, err
	}
	if o.state.Level < catalog.DamagedRecovery {
		if plan.Survivor, err = partitions.Survivor(o.there, o.from); err != nil && damaged {
			err = fmt.Errorf("recovery from a damaged replica needs feature level %d, but the cluster is at level %d; %w",
				catalog.DamagedRecovery, o.state.Level, err)
		}
	} else {
		var members, replaced []partitions.Status
		for _, s := range o.there {
			// The heir of an earlier recovery may be unable to copy its survivor. The operator can name another.
			stuck := a.Moving() && len(a.Replicas) == 1 && a.Inherits(s.Replica) != 0 &&
				s.Role == partitions.RoleOpening && s.Problem != ""
			if slices.Contains(a.Ruined, s.Replica) {
				replaced = append(replaced, s)
			} else if !stuck || o.from == 0 {
				members = append(members, s)
			}
		}
		plan, err = partitions.PlanRecovery(members, replaced, o.from)
	}
	if err != nil {
		err = fmt.Errorf("partition %v: %w", o.partition, err)
	}
	return plan, err
}

func (o *recoverOrder) conclude(c *catalogActor, r catalog.Result, err error) {
	if err == nil {
		all := r.Topic.Partitions[o.partition.Number].Recoveries
		last := all[len(all)-1]
		c.log.Warn("partition had lost its majority and was recovered from a single replica",
			"partition", c.state.Name(o.partition),
			"survivor", uint64(last.Survivor.Replica), "broker", last.Survivor.Node.String(), "heir", uint64(last.Heir), "given up", len(last.GivenUp))
	}
	c.reconcile()
	o.complete(r.Topic, err)
}

func (o *recoverOrder) complete(t *catalog.Topic, err error) {
	if !o.completed.Swap(true) {
		o.done(t, err)
	}
}

func (o *recoverOrder) refuse(err error) { o.complete(nil, err) }
