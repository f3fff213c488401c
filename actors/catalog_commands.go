package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// catalogRequest is a request to the catalog actor: a command for the catalog, or a query that the
// actor serves itself. As with request, only the first completion counts.
type catalogRequest interface {
	// begin starts the request, in the catalog actor.
	begin(c *catalogActor)
	// reject completes the request with an error, on any goroutine.
	reject(err error)
}

// proposal is the continuation of a proposed command. If a caller waits for it, it is also a
// catalogRequest.
type proposal interface {
	// conclude handles the command's result, in the catalog actor.
	conclude(c *catalogActor, r catalog.Result, err error)
}

// bootstrapProposal creates the cluster.
type bootstrapProposal struct{ command catalog.Bootstrap }

func (o bootstrapProposal) propose(c *catalogActor) {
	var more []catalog.Command // Options.Level may be below catalog.MinLevel
	if c.level > catalog.FirstLevel {
		more = append(more, catalog.Raise{Level: c.level})
	}
	if c.level >= catalog.Undo && c.keepDeleted {
		more = append(more, catalog.KeepDeletedTopics{})
	}
	c.proposeAt(partitions.NoExpectation, o, o.command, more...)
}

func (o bootstrapProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err != nil {
		c.completeStart(fmt.Errorf("cannot bootstrap cluster %v: %w", o.command.Cluster, err))
		return
	}
	c.advance()
}

// decision carries the response of the catalog's partition back to the catalog actor.
type decision struct {
	proposal proposal
	resp     partitions.ProduceAnswer
}

func (d *decision) result() catalog.Result {
	r, _ := d.resp.Result.(catalog.Result)
	return r
}

func (d *decision) begin(c *catalogActor) {
	result, err := d.result(), d.resp.Err
	if err == nil && c.await(d, result) {
		return
	}
	if err == nil {
		err = result.Err
	}
	if errors.Is(err, partitions.ErrNotLeader) {
		err = fmt.Errorf("the catalog has no reachable leader: %w", err)
	}
	if t := result.Topic; t != nil && len(t.Partitions) == 0 { // a response from another broker has only the topic's ID and name
		if known := c.routing.latest.Load().StoredTopic(t.ID); known != nil {
			result.Topic = known
		} else if !deletesTopic(d.proposal) && err == nil {
			err = fmt.Errorf("topic %q was deleted during the request: %w", t.Name, partitions.ErrUnknownTopic)
		}
	}
	d.proposal.conclude(c, result, err)
}

func deletesTopic(p proposal) bool {
	if q, ok := p.(*commandRequest); ok {
		switch q.command.(type) {
		case catalog.DeleteTopic, catalog.HideTopic, catalog.PurgeDeleted:
			return true
		}
	}
	_, purges := p.(*deletion)
	return purges
}

func (d *decision) reject(err error) {
	if d.resp.Err == nil {
		err = fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, err)
	} else {
		err = d.resp.Err
	}
	if req, waits := d.proposal.(catalogRequest); waits {
		req.reject(err)
	}
}

// overdue signals that a decision has timed out waiting to appear in this broker's state.
type overdue struct {
	unlogged
	decision *decision
}

// await holds a decision until this broker's own state reflects it, because a client may read the
// catalog right after the response. It returns false if there is nothing to wait for.
func (c *catalogActor) await(d *decision, r catalog.Result) bool {
	if known := c.routing.latest.Load(); known != nil && known.Version >= r.Version {
		return false
	}
	c.awaited = append(c.awaited, d)
	c.sendAfter(c.limits.ForwardWait, c.self, overdue{decision: d})
	return true
}

// conclude completes the decisions that this broker's state now reflects.
func (c *catalogActor) conclude() {
	waiting := c.awaited
	c.awaited = nil
	for i, d := range waiting {
		if r := d.result(); c.routing.latest.Load().Version < r.Version {
			c.awaited = append(c.awaited, waiting[i])
			continue
		}
		d.begin(c)
	}
}

// overdue stops waiting for a decision. The command is committed, but this broker does not know its
// result.
func (c *catalogActor) overdue(d *decision) {
	at := slices.Index(c.awaited, d)
	if at < 0 {
		return
	}
	c.awaited = slices.Delete(c.awaited, at, at+1)
	d.proposal.conclude(c, catalog.Result{}, fmt.Errorf("the catalog processed the change, but this broker has not "+
		"received the result yet: %w",
		partitions.ErrOutcomeUnknown))
}
