package admin

import (
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Drain proposes that a broker takes no more replicas and that its replicas move away. With On
// false, it cancels that. It completes when the catalog has recorded it; the moves follow.
//
// Errors: catalog.ErrUnknownNode, ErrNodeInUse if too few brokers would be left for some topic, in
// the catalog or as seen from here, and those of a produce to the catalog's partition.
func (r Requests) Drain(c catalog.Drain, done func(error)) {
	what := "broker drain cancelled"
	if c.On {
		what = "broker drain started"
		if err := r.host.CheckDrainable(c.Node); err != nil {
			done(err)
			return
		}
	}
	r.changeNode(c, c.Node, what, done)
}

// Dismiss proposes to permanently remove a broker without replicas from the cluster. That purges the
// deleted topics that are still there, so it first gives them a few seconds to move away.
//
// Errors: catalog.ErrUnknownNode, ErrNodeInUse while it has replicas, and those of a produce to the
// catalog's partition.
func (r Requests) Dismiss(c catalog.Dismiss, done func(error)) { r.dismiss(c, dismissWait, done) }

const dismissWait = 5 * time.Second

func (r Requests) dismiss(c catalog.Dismiss, wait time.Duration, done func(error)) {
	if s := r.host.Catalog(); wait > 0 && len(s.DeletedOn(c.Node)) > 0 && len(s.Holding(c.Node)) == 0 {
		r.host.After(env.TickTime, func() { r.dismiss(c, wait-env.TickTime, done) })
		return
	}
	r.changeNode(c, c.Node, "broker permanently removed", done)
}

// Demote proposes that a broker leads only what no other can, and sets At. With On false, it ends the
// demotion. It completes when the catalog has recorded it; the transfers follow.
//
// Errors: catalog.ErrUnknownNode, ErrNodeInUse if every other broker is demoted, and those of a
// produce to the catalog's partition.
func (r Requests) Demote(c catalog.Demote, done func(error)) {
	what := "broker promoted"
	if c.On {
		what = "broker demoted"
	}
	c.At = r.host.Now().Time
	r.changeNode(c, c.Node, what, done)
}

// changeNode proposes a command about one broker.
func (r Requests) changeNode(c catalog.Command, node id.Node, logMessage string, done func(error)) {
	r.propose(c, done, func(catalog.Result) { r.host.Logger().Info(logMessage, "broker", node.String()) })
}
