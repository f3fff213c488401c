package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// catalogRequest is something the catalog's actor was asked: a command that the catalog is to decide on, or a question that the actor answers itself.
// Like a request's, its completion is called by the first that completes it, and by no one after.
type catalogRequest interface {
	// begin starts it, in the catalog's actor.
	begin(c *catalogActor)
	// refuse completes it with an error, anywhere.
	refuse(err error)
}

// proposal is what a command was proposed for. Where a completion waits for it, it is a catalogRequest, too.
type proposal interface {
	// conclude goes on with what the catalog answered, in the catalog's actor.
	conclude(c *catalogActor, r catalog.Result, err error)
}

type alterOrder struct {
	command catalog.AlterTopic
	done    resultCompletion[*catalog.Topic]
}

func (o *alterOrder) begin(c *catalogActor) { c.propose(o.command, o) }

// conclude has told the topic's partitions here, before it answers.
func (o *alterOrder) conclude(c *catalogActor, r catalog.Result, err error) {
	if err == nil {
		c.log.Info("topic altered", "topic", string(r.Topic.Name), "id", r.Topic.ID.String(), "settings", r.Topic.Settings)
	}
	c.reconcile()
	o.complete(r.Topic, err)
}

func (o *alterOrder) complete(t *catalog.Topic, err error) {
	o.done.call(t, err)
}

func (o *alterOrder) refuse(err error) { o.complete(nil, err) }

type deleteOrder struct {
	command catalog.DeleteTopic
	done    completion[error]
}

func (o *deleteOrder) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *deleteOrder) conclude(c *catalogActor, r catalog.Result, err error) {
	if err == nil {
		c.log.Info("topic deleted", "topic", string(r.Topic.Name), "id", r.Topic.ID.String())
	}
	c.reconcile()
	o.refuse(err)
}

func (o *deleteOrder) refuse(err error) {
	o.done.call(err)
}

// bootstrapOrder begins the cluster.
type bootstrapOrder struct{ command catalog.Bootstrap }

func (o bootstrapOrder) propose(c *catalogActor) {
	if c.level > catalog.FirstLevel {
		c.proposeAt(partitions.NoExpectation, o, o.command, catalog.Raise{Level: c.level})
		return
	}
	c.propose(o.command, o)
}

func (o bootstrapOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err != nil {
		c.completeStart(fmt.Errorf("cannot bootstrap cluster %v: %w", o.command.Cluster, err))
		return
	}
	c.reconcile()
	c.ready()
}

// decision brings what the catalog's partition answered back to the catalog's actor.
type decision struct {
	proposal proposal
	answer   partitions.ProduceAnswer
}

func (d *decision) result() catalog.Result {
	r, _ := d.answer.Result.(catalog.Result)
	return r
}

func (d *decision) begin(c *catalogActor) {
	result, err := d.result(), d.answer.Err
	if err == nil && c.await(d, result) {
		return
	}
	if err == nil {
		err = result.Err
	}
	if errors.Is(err, partitions.ErrNotLeader) {
		err = fmt.Errorf("the catalog has no reachable leader: %w", err)
	}
	if t := result.Topic; t != nil && len(t.Partitions) == 0 { // from another broker: it names the topic only
		if known := c.routing.fold.Load().Topics.At(t.ID); known != nil {
			result.Topic = known
		} else if _, deletes := d.proposal.(*deleteOrder); !deletes && err == nil {
			err = fmt.Errorf("topic %q was deleted during the request: %w", t.Name, partitions.ErrUnknownTopic)
		}
	}
	d.proposal.conclude(c, result, err)
}

func (d *decision) refuse(err error) {
	if d.answer.Err == nil {
		err = fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, err)
	} else {
		err = d.answer.Err
	}
	if asked, waits := d.proposal.(catalogRequest); waits {
		asked.refuse(err)
	}
}
