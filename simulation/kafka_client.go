package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// KafkaClient is a simulated client that speaks Kafka's protocol, as those do that know nothing of Troupe. It keeps a connection to every
// listener that it has something to ask of. What a request asks for and where it goes is for those to say who use it.
type KafkaClient struct {
	world  *World
	name   string
	life   *Life // the client's own: clients never crash
	random *rand.Rand
	links  []*kafkaLink
}

func (w *World) newKafkaClient(name string) *KafkaClient {
	return &KafkaClient{world: w, name: name, life: &Life{}, random: w.streams.Named(name + "'s listeners")}
}

// kafkaCall is one request of a client's.
type kafkaCall struct {
	request kmsg.Request // of the newest version that the client knows
	// emitted, unless it is nil, looks at the answer at the moment it leaves the broker.
	emitted func(kmsg.Response)
	done    func(kmsg.Response, error)
	over    bool
	cancel  func()
}

// Bootstrap draws a listener for a client that knows none yet: one that some broker has now. None is there while all run the first release.
func (c *KafkaClient) Bootstrap() catalog.Listener {
	brokers := c.world.cluster.brokers
	return brokers[c.random.IntN(len(brokers))].listener()
}

// Ask sends a request to a listener, in its own version or in the newest that the broker knows. Done is called once: with the response,
// errLost or errRefused.
func (c *KafkaClient) Ask(at catalog.Listener, request kmsg.Request, patience time.Duration, done func(kmsg.Response, error)) {
	c.ask(at, &kafkaCall{request: request, done: done}, patience)
}

func (c *KafkaClient) ask(at catalog.Listener, k *kafkaCall, patience time.Duration) {
	link := c.link(at)
	if link == nil {
		link = openKafkaLink(c, at)
		c.links = append(c.links, link)
	}
	// Like Kafka's own clients this one leaves a broker that takes too long: what comes late would come before all later answers.
	k.cancel = c.world.scheduler.At(c.life, patience, link.wire.Cut)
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
