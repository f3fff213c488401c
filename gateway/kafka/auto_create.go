package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// createMissing creates the missing topics that the request names, as Kafka's brokers do. Those
// that cannot be created stay unknown.
func (s *Session) createMissing(c *call, r *kmsg.MetadataRequest, seen exchange.CatalogView, then func(exchange.CatalogView)) {
	var missing []id.Topic
	for i := range r.Topics {
		if name := r.Topics[i].Topic; name != nil && lacks(seen, name, [16]byte{}) && s.mayCreate(*name) == nil {
			missing = append(missing, id.Topic(*name))
		}
	}
	all := exchange.NewGather(len(missing), func() { then(c.view(nil)) })
	for _, name := range missing {
		exchange.OwnedByStreams(s.cfg.Broker, name, func(owned bool) {
			if owned {
				all.Done()
				return
			}
			r := &kmsg.CreateTopicsRequestTopic{Topic: string(name), NumPartitions: -1, ReplicationFactor: -1}
			s.cfg.Run(func() { s.createTopic(c, r, false, func(*catalog.Topic, error) { all.Done() }) })
		})
	}
}
