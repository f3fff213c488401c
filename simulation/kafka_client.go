package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
)

// KafkaClient is a simulated client that uses only the Kafka protocol. It keeps a connection to
// every listener that it has used. Its callers build the requests and choose their destination.
type KafkaClient struct {
	world    *World
	name     string
	instance *engine.Life // never ends: clients do not crash
	random   *rand.Rand
	links    []*kafkaLink
}

func (w *World) newKafkaClient(name string) *KafkaClient {
	return &KafkaClient{world: w, name: name, instance: &engine.Life{}, random: w.streams.Named(name + "'s listeners")}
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

// Bootstrap returns the current listener of a random broker.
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

// firstKafka is the client number of the first Kafka client, after those of the native clients.
const firstKafka = 20

// startKafka starts the Kafka producers and consumers. They use the same partitions as the native
// clients.
func (w *World) startKafka() {
	draw := w.streams.Named("kafka")
	for i := range w.options.KafkaProducers {
		kind := producingIdempotent
		if engine.Chance(draw, 30) {
			kind = []producing{producingOnce, producingRepeats, producingLeader}[draw.IntN(3)]
		}
		p := newProducer(w, firstKafka+i, kind)
		p.client.speakKafka()
		w.producers = append(w.producers, p)
		p.Start()
	}
	if w.options.UncommittedBytes > 0 {
		w.startPipeliner()
	}
	for i := range w.options.KafkaConsumers {
		w.newKafkaConsumer(firstKafka + i).Start()
	}
}

func (w *World) newKafkaConsumer(number int) *Consumer {
	c := newConsumer(w, number)
	c.client.speakKafka()
	return c
}

// lastKafkaReader returns an additional consumer for the final read.
func (w *World) lastKafkaReader() *Consumer {
	return w.newKafkaConsumer(firstKafka + w.options.KafkaConsumers)
}
