package actors

import (
	"errors"
	"fmt"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

type producerOrder struct {
	done func(id.Producer, int16, error)
}

// begin gives the next id of the block in hand, or waits for another block. A block that a crash cuts off is lost: no id
// comes twice.
func (o *producerOrder) begin(c *catalogActor) {
	c.wanted = append(c.wanted, o)
	c.giveProducers()
}

func (o *producerOrder) complete(p id.Producer, err error) {
	if done := o.done; done != nil {
		o.done = nil
		done(p, 0, err)
	}
}

func (o *producerOrder) refuse(err error) { o.complete(0, err) }

// giveProducers answers waiting requests from the block in hand, and asks for another block when it is used up.
func (c *catalogActor) giveProducers() {
	for len(c.wanted) > 0 && c.nextProducer < c.endProducer {
		o, p := c.wanted[0], c.nextProducer
		c.wanted = c.wanted[1:]
		c.nextProducer++
		c.safely(func() { o.complete(p, nil) })
	}
	if len(c.wanted) > 0 && !c.reserving {
		c.reserving = true
		reserveOrder{}.propose(c)
	}
}

// reserveOrder gets a block of producer ids. The requests that wait for it are in catalogActor.wanted.
type reserveOrder struct{}

func (o reserveOrder) propose(c *catalogActor) {
	c.propose(catalog.ReserveProducers{Count: c.limits.ProducerBlock}, o)
}

func (reserveOrder) conclude(c *catalogActor, r catalog.Result, err error) {
	c.reserving = false
	if err != nil {
		if errors.Is(err, partitions.ErrOutcomeUnknown) { // no id of that block was given out, and none will be
			err = fmt.Errorf("%w: %v", partitions.ErrNotReady, err)
		}
		wanted := c.wanted
		c.wanted = nil
		for _, w := range wanted {
			c.safely(func() { w.refuse(fmt.Errorf("cannot reserve producer ids: %w", err)) })
		}
		return
	}
	c.nextProducer, c.endProducer = r.First, r.First+id.Producer(r.Count)
	c.giveProducers()
}
