package actors

import (
	"errors"
	"fmt"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

type initProducerRequest struct {
	done func(id.Producer, int16, error)
}

// begin issues the next ID of the reserved block, or waits for another block. The rest of a block
// is lost in a crash, so no ID is issued twice.
func (o *initProducerRequest) begin(c *catalogActor) {
	c.producerRequests = append(c.producerRequests, o)
	c.issueProducerIDs()
}

func (o *initProducerRequest) complete(p id.Producer, err error) {
	if done := o.done; done != nil {
		o.done = nil
		done(p, 0, err)
	}
}

func (o *initProducerRequest) reject(err error) { o.complete(0, err) }

// issueProducerIDs serves waiting requests from the reserved block, and reserves another when it is
// used up.
func (c *catalogActor) issueProducerIDs() {
	for len(c.producerRequests) > 0 && c.nextProducer < c.endProducer {
		o, p := c.producerRequests[0], producerID(c.cluster, c.nextProducer, c.seams.Clock.Now())
		c.producerRequests = c.producerRequests[1:]
		c.nextProducer++
		c.safely(func() { o.complete(p, nil) })
	}
	if len(c.producerRequests) > 0 && !c.reserving {
		c.reserving = true
		reserveProposal{}.propose(c)
	}
}

// reserveProposal reserves a block of producer IDs for the requests in
// catalogActor.producerRequests.
type reserveProposal struct{}

func (o reserveProposal) propose(c *catalogActor) {
	c.propose(catalog.ReserveProducers{Count: c.limits.ProducerBlock}, o)
}

func (reserveProposal) conclude(c *catalogActor, r catalog.Result, err error) {
	c.reserving = false
	if err != nil {
		if errors.Is(err, partitions.ErrOutcomeUnknown) { // no ID of that block was or will be issued
			err = fmt.Errorf("%w: %v", partitions.ErrNotReady, err)
		}
		wanted := c.producerRequests
		c.producerRequests = nil
		for _, w := range wanted {
			c.safely(func() { w.reject(fmt.Errorf("cannot reserve producer ids: %w", err)) })
		}
		return
	}
	c.nextProducer, c.endProducer = r.First, r.First+id.Producer(r.Count)
	c.issueProducerIDs()
}
