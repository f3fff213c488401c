package simulation

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// In a run with racks, some consumers read from the replicas in their rack. follower_checker.go has
// the invariants of those reads.

// firstRackConsumer is the client number of the first consumer with a rack.
const firstRackConsumer = 30

// drawRacks draws the number of racks, or 0 for a run without any.
func drawRacks(r *rand.Rand, nodes int) int {
	if nodes == 1 || engine.Chance(r, 50) {
		return 0
	}
	return 3
}

func rackName(number int) string { return "rack-" + strconv.Itoa(number) }

// rack returns the broker's rack, or "".
func (b *Broker) rack() string {
	if racks := b.world.options.Racks; racks > 0 {
		return rackName(b.number % racks)
	}
	return ""
}

// joinRack puts the client into a random rack, if the run has any.
func (c *Client) joinRack() {
	if racks := c.world.options.Racks; racks > 0 {
		c.rack = rackName(c.random.IntN(racks))
	}
}

// startRackConsumers starts a consumer with a rack for each protocol, and the probe.
func (w *World) startRackConsumers() {
	if w.options.Racks == 0 {
		return
	}
	w.followerProbe = newFollowerProbe(w)
	for _, c := range []*Consumer{newConsumer(w, firstRackConsumer), w.newKafkaConsumer(firstRackConsumer + 1)} {
		c.client.joinRack()
		c.Start()
	}
}

// startRackReaders does the same for readers of committed records.
func (x *transactionWorkload) startRackReaders() {
	if x.world.options.Racks == 0 {
		return
	}
	for _, kind := range []readerKind{readsNative, readsKafka} {
		r := x.newReader("rack-reader", kind)
		r.client.joinRack()
		r.follow()
	}
}

// setRack adds the client's rack to most of its fetches under load. The others go to the leader, and
// so take the client ahead of its follower.
func (c *Client) setRack(request protocol.Message) {
	if fetch, ok := request.(*protocol.FetchRequest); ok && c.rack != "" && c.world.load && engine.Chance(c.random, 85) {
		fetch.Rack = c.rack
	}
}

// nearby usually returns the brokers in the client's rack, and otherwise all.
func (c *Client) nearby(brokers []*Broker) []*Broker {
	if c.rack == "" || engine.Chance(c.random, 20) {
		return brokers
	}
	near := slices.DeleteFunc(slices.Clone(brokers), func(b *Broker) bool { return b.rack() != c.rack })
	if len(near) == 0 {
		return brokers
	}
	return near
}

// rackFetchFrom is the first version of Kafka's Fetch that has a rack.
const rackFetchFrom = 11

// source returns where to fetch a partition: at its preferred read replica, or else at its leader.
func (t *kafkaTranslator) source(rack string, p *protocol.FetchPartition) (at catalog.Listener, known bool) {
	if at, ok := t.readReplicas[id.Partition{Topic: p.TopicID, Number: p.Partition}]; ok && rack != "" {
		return at, true
	}
	return t.routes.leader(p.Topic, p.Partition)
}

// followRedirect updates a partition's preferred read replica from a response. It reports a
// redirect to the caller as NOT_LEADER.
func (t *kafkaTranslator) followRedirect(rack string, p *kmsg.FetchResponseTopicPartition, result *protocol.FetchedPartition) {
	w, partition := t.client.world, id.Partition{Topic: result.TopicID, Number: result.Partition}
	if result.Err != nil {
		delete(t.readReplicas, partition)
	}
	if p.PreferredReadReplica < 0 {
		return
	}
	i := slices.IndexFunc(t.routes.brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.PreferredReadReplica })
	switch {
	case rack == "" || result.Err != nil || len(result.Batches) > 0:
		w.violate(oracle.NewViolation("false-redirect", "%s fetched %v with rack %q, and received a preferred read "+
			"replica together with error %v and %d batches", t.client.name, partition, rack, result.Err, len(result.Batches)))
	case i < 0 || t.routes.brokers[i].Rack == nil:
		t.routes.stale = true
	case *t.routes.brokers[i].Rack != rack:
		w.violate(oracle.NewViolation("false-redirect", "%s is in %s, but was sent to a broker in %s for %v",
			t.client.name, rack, *t.routes.brokers[i].Rack, partition))
	default:
		w.marks.count(MarkRedirected)
		t.readReplicas[partition] = listenerOf(t.routes.brokers[i])
	}
	result.Err = protocol.NewError(protocol.CodeNotLeader, "redirected to broker %d", p.PreferredReadReplica)
}
