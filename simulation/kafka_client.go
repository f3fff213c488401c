package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// KafkaClient is a simulated client that uses only the Kafka protocol. It keeps a connection to
// every listener that it has used. Its callers build the requests and choose their destination.
type KafkaClient struct {
	world    *World
	name     string
	instance *Life // never ends: clients do not crash
	random   *rand.Rand
	links    []*kafkaLink
}

func (w *World) newKafkaClient(name string) *KafkaClient {
	return &KafkaClient{world: w, name: name, instance: &Life{}, random: w.streams.Named(name + "'s listeners")}
}

// kafkaCall is one request and its callbacks.
type kafkaCall struct {
	request kmsg.Request // in the newest version that the client supports
	// emitted, if set, checks the response at the moment it leaves the broker.
	emitted func(kmsg.Response)
	done    func(kmsg.Response, error)
	over    bool
	cancel  func()
}

// Bootstrap returns the current listener of a random broker. Brokers that run the first release
// have none.
func (c *KafkaClient) Bootstrap() catalog.Listener {
	brokers := c.world.cluster.brokers
	return brokers[c.random.IntN(len(brokers))].listener()
}

// Ask sends a request to a listener, in the request's version or the broker's newest, whichever is
// lower. It calls done once, with the response, errLost or errRefused.
func (c *KafkaClient) Ask(at catalog.Listener, request kmsg.Request, timeout time.Duration, done func(kmsg.Response, error)) {
	c.send(at, &kafkaCall{request: request, done: done}, timeout)
}

func (c *KafkaClient) send(at catalog.Listener, k *kafkaCall, timeout time.Duration) {
	link := c.link(at)
	if link == nil {
		link = openKafkaLink(c, at)
		c.links = append(c.links, link)
	}
	// Like real Kafka clients, disconnect on a timeout: the late response would block all later
	// ones.
	k.cancel = c.world.scheduler.At(c.instance, timeout, link.wire.Cut)
	link.send(k)
}

// link returns the open connection to a listener, or nil.
func (c *KafkaClient) link(at catalog.Listener) *kafkaLink {
	if i := slices.IndexFunc(c.links, func(l *kafkaLink) bool { return l.at == at }); i >= 0 {
		return c.links[i]
	}
	return nil
}

func (k *kafkaCall) end(response kmsg.Response, err error) {
	if !k.over {
		k.over = true
		k.cancel()
		k.done(response, err)
	}
}
