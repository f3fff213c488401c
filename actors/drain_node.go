package actors

import (
	"fmt"

	"troupe/actors/planner"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Drain proposes that a broker takes no more replicas and that those it has move away, or, with On false, the opposite. It
// completes when the catalog has it; the moves follow. Errors: catalog.ErrUnknownNode, ErrNodeInUse where too few brokers
// would be left for some topic, by the catalog or by what is seen from here, and those of a produce to the catalog's partition.
func (r *Router) Drain(c catalog.Drain, done func(error)) {
	what := "broker drain cancelled"
	if c.On {
		what = "broker drain started"
		if err := r.spares(c.Node); err != nil {
			done(err)
			return
		}
	}
	r.askCatalog(&nodeOrder{command: c, node: c.Node, what: what, done: done})
}

// spares tells whether the other brokers that are here can take what a broker has. The catalog counts those that are away, too, and the
// drain would wait for them.
func (r *Router) spares(n id.Node) error {
	state := r.Catalog()
	if known := state.Nodes[n]; known == nil || known.State != catalog.Active {
		return nil // the catalog has a word for that
	}
	seen := planner.Input{State: state, View: r.members.View(), Linked: r.shared.answering} // disks that are full take what comes later
	all, here := seen.TakersBeside(n)
	err := state.Spares(here)
	if err != nil && here < all {
		return fmt.Errorf("%d other brokers are down: %w", all-here, err)
	}
	return err
}

// Dismiss proposes that a broker without replicas leaves the cluster for ever. Errors: catalog.ErrUnknownNode, ErrNodeInUse
// while it has replicas, and those of a produce to the catalog's partition.
func (r *Router) Dismiss(c catalog.Dismiss, done func(error)) {
	r.askCatalog(&nodeOrder{command: c, node: c.Node, what: "broker permanently removed", done: done})
}

// nodeOrder is a command about one broker.
type nodeOrder struct {
	command catalog.Command
	node    id.Node
	what    string
	done    completion[error]
}

func (o *nodeOrder) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *nodeOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err == nil {
		c.log.Info(o.what, "broker", o.node.String())
	}
	c.reconcile()
	o.refuse(err)
}

func (o *nodeOrder) refuse(err error) {
	o.done.call(err)
}
