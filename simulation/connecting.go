package simulation

import (
	"slices"
	"time"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka"
	"troupe/partitions/catalog"
)

// caller is who holds the client's end of a wire.
type caller interface {
	// received takes a payload from the broker, and emitted looks at it at the moment it leaves: what it promises must be so already.
	received(payload []byte)
	emitted(payload []byte)
	// hungUp learns that the wire was cut.
	hungUp()
}

// session is a broker's side of a conversation, in whatever language.
type session interface {
	Receive(payload []byte) (reserved int, err error)
	Close()
}

// Connect gives a client a wire to the broker's gateway.
func (b *Broker) Connect(client *Client) *Wire {
	return b.accept(client, client.name, client.life, true, func(send func(gateway.Reply), _ func(error)) session {
		return gateway.NewSession(readRecorder{b.node.Router(), b}, gateway.Limits{}, send)
	})
}

// connectKafka gives a client a wire to an address at which a broker serves Kafka's clients, or did in an earlier life.
func (c *Cluster) connectKafka(at catalog.Listener, caller caller, name string, life *Life) (*Broker, *Wire) {
	i := slices.IndexFunc(c.brokers, func(b *Broker) bool { return b.name == at.Host })
	if i < 0 {
		i = 0 // there is no such machine, and nobody listens
	}
	b := c.brokers[i]
	return b, b.accept(caller, name, life, at.Port != 0 && b.listener() == at, func(send func(gateway.Reply), hangUp func(error)) session {
		limits := gateway.Limits{}.WithDefaults()
		terms := exchange.ConnConfig{
			Broker: readRecorder{b.node.Router(), b}, Limits: limits, Shared: exchange.NewShared(limits, 1), Identity: access.Anybody(), Send: send, Run: func(f func()) { f() },
			HangUp: hangUp,
		}
		language := kafka.Protocol{
			Numbers: kafka.Advertised{Here: b.listener()}, FetchSessions: b.fetchSessions, ShareSessions: b.shareSessions,
		}
		return kafkaSession{kafka.NewSession(terms, language), terms.Shared}
	})
}

// kafkaSession has the production session account for its requests by itself.
type kafkaSession struct {
	*kafka.Session
	shared *exchange.Shared
}

// Receive takes a request.
func (s kafkaSession) Receive(payload []byte) (reserved int, err error) {
	return s.Take(payload, s.shared.Bytes.Hold(), time.Time{})
}

// accept gives a client a wire to the broker, which is cut soon where nobody listens, or the broker is not ready: like the production
// program, this one listens only once its node is.
func (b *Broker) accept(client caller, name string, life *Life, listens bool,
	begin func(send func(gateway.Reply), hangUp func(error)) session) *Wire {
	wire := &Wire{scheduler: b.world.scheduler, random: b.random, life: &Life{}, host: b.life, client: life, hungUp: client.hungUp, torn: func() {}}
	wire.down.arrives = client.received
	if !listens || !b.Up() {
		wire.up.arrives = func([]byte) {}
		b.world.scheduler.At(life, wire.delay(), wire.Cut)
		return wire
	}
	end := &brokerEnd{world: b.world, wire: wire, client: client, name: name}
	session := begin(end.send, end.hangUp)
	end.session, wire.up.arrives = session, end.receive
	wire.torn = func() {
		b.wires = slices.DeleteFunc(b.wires, func(other *Wire) bool { return other == wire })
		session.Close()
	}
	b.wires = append(b.wires, wire)
	return wire
}
