package simulation

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
)

// kafkaRoutes caches a client's metadata: the brokers' addresses and each partition's leader.
type kafkaRoutes struct {
	client     *KafkaClient
	brokers    []kmsg.MetadataResponseBroker
	topics     []kmsg.MetadataResponseTopic
	stale      bool // a request that used these routes has failed
	refreshing bool // a Metadata request is in flight, and waiting holds its callbacks
	waiting    []func()
}

// leader returns where a partition's leader listens.
func (r *kafkaRoutes) leader(topic string, partition int32) (at catalog.Listener, known bool) {
	i := slices.IndexFunc(r.topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == topic })
	if i < 0 {
		return at, false
	}
	for _, p := range r.topics[i].Partitions {
		for _, b := range r.brokers {
			if p.Partition == partition && b.NodeID == p.Leader {
				return listenerOf(b), true
			}
		}
	}
	return at, false
}

// fresh calls then immediately if the routes are current, and otherwise after a Metadata request
// has succeeded or failed.
func (r *kafkaRoutes) fresh(timeout time.Duration, then func()) {
	if len(r.topics) > 0 && !r.stale {
		then()
		return
	}
	r.waiting = append(r.waiting, then)
	if r.refreshing {
		return
	}
	r.refreshing = true
	request := kmsg.NewPtrMetadataRequest()
	request.Version = int16(engine.Between(r.client.random, 1, 12))
	r.client.Ask(r.randomBroker(), request, timeout, func(response kmsg.Response, err error) {
		r.refreshing = false
		if err == nil {
			m := response.(*kmsg.MetadataResponse)
			r.brokers, r.topics, r.stale = m.Brokers, m.Topics, false
		}
		waiting := r.waiting
		r.waiting = nil
		for _, then := range waiting {
			then()
		}
	})
}

// randomBroker returns a known broker or a bootstrap address.
func (r *kafkaRoutes) randomBroker() catalog.Listener {
	if n := len(r.brokers); n > 0 && engine.Chance(r.client.random, 70) {
		return listenerOf(r.brokers[r.client.random.IntN(n)])
	}
	return r.client.Bootstrap()
}
