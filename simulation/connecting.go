package simulation

import (
	"slices"
	"time"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka"
	"troupe/gateway/native"
	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
)

// caller is the client side of a wire.
type caller interface {
	// received handles a payload from the broker. emitted checks it at the moment it leaves the
	// broker, when its guarantees must hold already.
	received(payload []byte)
	emitted(payload []byte)
	// hungUp is called when the wire is cut.
	hungUp()
}

// session is the broker side of a connection, in either protocol.
type session interface {
	Receive(payload []byte) (reserved int, err error)
	Close()
}

// Connect returns a wire from a client to the broker's gateway.
func (b *Broker) Connect(client *Client) *Wire {
	return b.accept(client, client.name, client.instance, true, func(send func(exchange.Reply), _ func(error)) session {
		return native.NewSession(readRecorder{b.router(), b}, gateway.Limits{}, send)
	})
}

// connectKafka returns a wire to a current or former Kafka listener of a broker.
func (c *Cluster) connectKafka(at catalog.Listener, caller caller, name string, instance *engine.Life) (*Broker, *Wire) {
	i := slices.IndexFunc(c.brokers, func(b *Broker) bool { return b.name == at.Host })
	if i < 0 {
		i = 0 // no such host; the connection will be refused
	}
	b := c.brokers[i]
	return b, b.accept(caller, name, instance, at.Port != 0 && b.listener() == at, func(send func(exchange.Reply), hangUp func(error)) session {
		limits := gateway.Limits{}.WithDefaults()
		config := exchange.ConnConfig{
			Broker: readRecorder{b.router(), b}, Limits: limits, Shared: exchange.NewShared(limits, 1), Identity: access.Anybody(), Send: send, Run: func(f func()) { f() },
			HangUp: hangUp,
		}
		proto := kafka.Protocol{
			Numbers: kafka.Advertised{Here: b.listener()}, FetchSessions: b.fetchSessions, ShareSessions: b.shareSessions,
		}
		return kafkaSession{kafka.NewSession(config, proto), config.Shared}
	})
}

// kafkaSession adapts the production session, which accounts for its requests' memory itself.
type kafkaSession struct {
	*kafka.Session
	shared *exchange.Shared
}

// Receive handles a request.
func (s kafkaSession) Receive(payload []byte) (reserved int, err error) {
	return s.Take(payload, s.shared.Bytes.Hold(), time.Time{})
}

// accept returns a wire to the broker. The wire is soon cut if nothing listens at the address or
// the broker is not ready: like the production program, it listens only once its node is ready.
func (b *Broker) accept(client caller, name string, instance *engine.Life, listens bool,
	begin func(send func(exchange.Reply), hangUp func(error)) session) *Wire {
	wire := &Wire{scheduler: b.world.scheduler, random: b.random, instance: &engine.Life{}, host: b.instance, client: instance, hungUp: client.hungUp, torn: func() {}}
	wire.down.arrives = client.received
	if !listens || !b.Up() {
		wire.up.arrives = func([]byte) {}
		b.world.scheduler.At(instance, wire.delay(), wire.Cut)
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
