package actors

import (
	"crypto/sha256"
	"encoding/binary"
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

// A Kafka client keeps its producer ID when its addresses lead to another cluster, or to one that was
// restored from snapshots. If another producer has that ID there, new batches are acknowledged as
// duplicates of the other's. So clients do not get the catalog's serial numbers as they are:
//
//		 63     52  51  50      32 31                   0
//		+---------+---+----------+-----------------------+
//		|  zero   | 1 |   salt   | serial number + shift |
//		+---------+---+----------+-----------------------+
//
//	  - An ID is below transactions.FirstProducer, and exact as a JavaScript number.
//	  - Bit 51 sets it apart from the plain serial numbers that earlier releases issue, so this needs no
//	    feature level.
//	  - The shift is a hash of the cluster and of the serial number's high half. While those are the same,
//	    different serial numbers give different IDs. Otherwise two IDs are equal with a chance of 2⁻⁵¹.
//	  - The salt is a hash of the time, which no snapshot restores. A serial number that is issued again
//	    after a rollback gives the same ID with a chance of 2⁻¹⁹.
const (
	scrambledProducer = 1 << 51
	producerSaltMask  = 1<<51 - 1<<32
)

// producerID returns the ID to issue for a serial number of the catalog.
func producerID(cluster id.Cluster, serial id.Producer, now partitions.Moment) id.Producer {
	shift := uint32(hashPair(uint64(cluster), uint64(serial>>32)))
	salt := hashPair(uint64(now.Time), uint64(now.Elapsed)) & producerSaltMask
	return id.Producer(scrambledProducer | salt | uint64(uint32(serial)+shift))
}

func hashPair(a, b uint64) uint64 {
	var pair [16]byte
	binary.LittleEndian.PutUint64(pair[:], a)
	binary.LittleEndian.PutUint64(pair[8:], b)
	sum := sha256.Sum256(pair[:])
	return binary.LittleEndian.Uint64(sum[:])
}
