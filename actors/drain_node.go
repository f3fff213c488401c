package actors

import (
	"fmt"
	"time"

	"troupe/actors/planner"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Drain proposes that a broker takes no more replicas and that its replicas move away. With On
// false, it cancels that. It completes when the catalog has recorded it; the moves follow.
//
// Errors: catalog.ErrUnknownNode, ErrNodeInUse if too few brokers would be left for some topic, in
// the catalog or as seen from here, and those of a produce to the catalog's partition.
func (r *Router) Drain(c catalog.Drain, done func(error)) {
	what := "broker drain cancelled"
	if c.On {
		what = "broker drain started"
		if err := r.checkDrainable(c.Node); err != nil {
			done(err)
			return
		}
	}
	r.submitToCatalog(&nodeRequest{command: c, node: c.Node, logMessage: what, done: done})
}

// checkDrainable returns an error unless the other live brokers can take a broker's replicas. The
// catalog's own check also counts brokers that are down, for which the drain would then wait.
func (r *Router) checkDrainable(n id.Node) error {
	state := r.Catalog()
	if known := state.Nodes[n]; known == nil || known.State != catalog.Active {
		return nil // the catalog decides this case
	}
	// without Disks, because full disks can take replicas later
	seen := planner.Input{State: state, View: r.members.View(), Linked: r.shared.knownUp}
	all, here := seen.TakersBeside(n)
	err := state.Spares(here)
	if err != nil && here < all {
		return fmt.Errorf("%d other brokers are down: %w", all-here, err)
	}
	return err
}

// Dismiss proposes to permanently remove a broker without replicas from the cluster. That purges the
// deleted topics that are still there, so it first gives them a few seconds to move away.
//
// Errors: catalog.ErrUnknownNode, ErrNodeInUse while it has replicas, and those of a produce to the
// catalog's partition.
func (r *Router) Dismiss(c catalog.Dismiss, done func(error)) { r.dismiss(c, dismissWait, done) }

const dismissWait = 5 * time.Second

func (r *Router) dismiss(c catalog.Dismiss, wait time.Duration, done func(error)) {
	if s := r.Catalog(); wait > 0 && len(s.DeletedOn(c.Node)) > 0 && len(s.Holding(c.Node)) == 0 {
		r.After(tickTime, func() { r.dismiss(c, wait-tickTime, done) })
		return
	}
	r.submitToCatalog(&nodeRequest{command: c, node: c.Node, logMessage: "broker permanently removed", done: done})
}

// Removed reports whether this broker was permanently removed from the cluster.
func (n *Node) Removed() bool {
	known := n.router.Catalog().Nodes[n.options.Node]
	return known != nil && known.State == catalog.Gone
}

// nodeRequest is a command about one broker.
type nodeRequest struct {
	command    catalog.Command
	node       id.Node
	logMessage string
	done       completion[error]
}

func (o *nodeRequest) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *nodeRequest) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err == nil {
		c.log.Info(o.logMessage, "broker", o.node.String())
	}
	c.reconcile()
	o.reject(err)
}

func (o *nodeRequest) reject(err error) {
	o.done.call(err)
}
