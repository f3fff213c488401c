package actors

import (
	"fmt"
	"slices"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Recover continues a partition that has permanently lost its majority from a single replica: the
// one on broker from or, if from is 0, the most complete one. Records that only the lost replicas
// had are lost. It completes when this broker knows the decision; the survivor's broker carries it
// out afterwards.
//
// Recover gets the status from every broker that may hold a replica and is up according to gossip
// or a link. It fails if those replicas can elect a leader, or have more than the survivor. The
// other brokers cannot be checked: the operator asserts that they are lost, and not merely cut off.
// See catalog.Recovery for how their replicas are stopped if that was wrong.
//
// A partition without an intact replica continues with the most complete damaged one: see
// partitions.PlanRecovery.
//
// Errors: partitions.ErrNotRecoverable, ErrUnknownTopic, catalog.ErrAssignmentChanged, and those of
// a produce to the catalog's partition.
func (r *Router) Recover(p id.Partition, from id.Node, done func(*catalog.Topic, error)) {
	r.submitToCatalog(&recoverRequest{partition: p, from: from, done: done})
}

// PlanRecovery reports what Recover would do, and changes nothing. The errors are those of Recover.
// The plan's Available and Unreachable are also set with an error.
func (r *Router) PlanRecovery(p id.Partition, from id.Node, done func(partitions.RecoveryPlan, error)) {
	o := &recoverRequest{partition: p, from: from, dryRun: true}
	o.done = func(_ *catalog.Topic, err error) { done(o.plan, err) }
	r.submitToCatalog(o)
}

// recoverRequest collects the statuses from the brokers that are up, and then proposes the
// recovery.
//
// Invariant: missing statuses are outstanding, and each arrives exactly once.
type recoverRequest struct {
	partition id.Partition
	from      id.Node
	dryRun    bool
	state     *catalog.State // on which the decision is based
	plan      partitions.RecoveryPlan
	statuses  []partitions.Status
	missing   int
	completed atomic.Bool // several statuses may be rejected concurrently
	done      func(*catalog.Topic, error)
}

func (o *recoverRequest) begin(c *catalogActor) {
	if c.state == nil {
		o.reject(errNotLoaded)
		return
	}
	if err := c.state.RecoverableIfDamaged(o.partition); err != nil {
		o.reject(err)
		return
	}
	a, _ := c.state.Assignment(o.partition)
	o.state = c.state
	var here []partitions.Placed
	for _, p := range c.state.Survivors(a) {
		switch node := c.state.Nodes[p.Node]; {
		case c.controller.present(p.Node):
			here = append(here, p)
		case (node == nil || node.State != catalog.Gone) && !slices.Contains(o.plan.Unreachable, p.Node):
			o.plan.Unreachable = append(o.plan.Unreachable, p.Node)
		}
	}
	o.missing = len(here)
	if o.missing == 0 {
		o.decide(c)
	}
	for _, p := range here {
		c.inspectReplica(o.partition, p, func(s partitions.Status) {
			h := statusReceived{recovery: o, status: s}
			if err := c.requests.pushAlways(h); err != nil {
				h.reject(err)
			}
		})
	}
}

// statusRequest returns a request for the status of a specific replica. If its broker does not have
// it, it is described as stopped.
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

// inspectReplica requests a replica's status from its broker, with reqInspect. If that fails, the replica is
// described as stopped, with the reason.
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

// statusReceived carries a replica's status back to the catalog actor.
type statusReceived struct {
	recovery *recoverRequest
	status   partitions.Status
}

func (h statusReceived) begin(c *catalogActor) {
	o := h.recovery
	o.statuses = append(o.statuses, h.status)
	o.missing--
	if o.missing == 0 {
		o.decide(c)
	}
}

func (h statusReceived) reject(err error) { h.recovery.reject(err) }

// decide chooses the survivor, once all statuses have arrived.
func (o *recoverRequest) decide(c *catalogActor) {
	a, _ := o.state.Assignment(o.partition)
	plan, err := o.choose(a)
	o.plan.Survivor, o.plan.Fuller = plan.Survivor, plan.Fuller
	o.plan.Available = slices.ContainsFunc(o.statuses, func(s partitions.Status) bool {
		return s.Role == partitions.RoleLeader && s.Ready
	})
	if err == nil && !o.dryRun && o.from == 0 && plan.Fuller != 0 {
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

func (o *recoverRequest) choose(a catalog.Assignment) (plan partitions.RecoveryPlan, err error) {
	damaged := slices.ContainsFunc(o.statuses, func(s partitions.Status) bool { return s.Role == partitions.RoleQuarantined })
	if err := o.state.Recoverable(o.partition); err != nil && !damaged {
		return plan, err
	}
	var members, replaced []partitions.Status
	for _, s := range o.statuses {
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
	if err != nil {
		err = fmt.Errorf("partition %v: %w", o.partition, err)
	}
	return plan, err
}

func (o *recoverRequest) conclude(c *catalogActor, r catalog.Result, err error) {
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

func (o *recoverRequest) complete(t *catalog.Topic, err error) {
	if !o.completed.Swap(true) {
		o.done(t, err)
	}
}

func (o *recoverRequest) reject(err error) { o.complete(nil, err) }
