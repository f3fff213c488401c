package simulation

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// errLost means that a call got no response, because the connection broke or the call timed out.
var errLost = errors.New("simulation: no response")

// errRefused means that a call was never sent, because no connection could be established.
var errRefused = errors.New("simulation: connection refused")

// Client is a simulated client. It connects on demand and reconnects after its wire is cut. Frames
// are really encoded and decoded.
type Client struct {
	world    *World
	name     string
	instance *engine.Life // never ends: clients do not crash
	random   *rand.Rand
	// broker is the peer of the current or last wire. If home is set, the client always connects to
	// it.
	broker *Broker
	home   *Broker
	wire   *Wire
	// open is set once Hello has been answered. Earlier calls wait in unsent.
	open        bool
	correlation uint64
	unsent      []*call
	kafka       *kafkaTranslator // nil if the client uses the native protocol
	rack        string           // "" if it reads only from leaders
	maxVersion  uint16           // of its native requests; 0: the newest
	waiting     []*call          // in the order they were sent
}

type call struct {
	correlation uint64
	request     protocol.Message
	batches     [][]byte // for a produce request, the batch for each partition
	done        func(protocol.Message, error)
	over        bool
	cancel      func()
}

// Call sends a request. Done is called once: with the response, or with a *protocol.Error, errLost or errRefused.
func (c *Client) Call(request protocol.Message, timeout time.Duration, done func(protocol.Message, error)) {
	c.call(&call{request: request, done: done}, timeout)
}

// Send is like Call for a produce request. batches holds the batch for each partition.
func (c *Client) Send(
	request *protocol.ProduceRequest, batches [][]byte, timeout time.Duration, done func(protocol.Message, error),
) {
	c.call(&call{request: request, batches: batches, done: done}, timeout)
}

func (c *Client) call(k *call, timeout time.Duration) {
	c.setRack(k.request)
	if c.kafka != nil {
		c.kafka.call(k, timeout)
		return
	}
	k.cancel = c.world.scheduler.At(c.instance, timeout, func() { c.abandon(k) })
	c.unsent = append(c.unsent, k)
	switch {
	case c.wire == nil:
		c.connect()
	case c.open:
		c.flush()
	}
}

// abandon fails a call that timed out. A timeout often means a bad connection, so the wire is
// sometimes cut.
func (c *Client) abandon(k *call) {
	if k.over {
		return
	}
	if i := slices.Index(c.unsent, k); i >= 0 {
		c.unsent = slices.Delete(c.unsent, i, i+1)
		k.end(nil, errRefused)
		c.moveOn() // a paused broker does not even answer Hello
		return
	}
	c.waiting = slices.DeleteFunc(c.waiting, func(w *call) bool { return w == k })
	k.end(nil, errLost)
	c.moveOn()
}

// moveOn sometimes disconnects, so that the next call may go to another broker.
func (c *Client) moveOn() {
	if c.wire != nil && c.world.several() && engine.Chance(c.random, 20) {
		c.wire.Cut()
	}
}

func (k *call) end(response protocol.Message, err error) {
	if !k.over {
		k.over = true
		k.cancel()
		k.done(response, err)
	}
}

func (c *Client) connect() {
	c.open = false
	brokers := c.nearby(c.world.cluster.brokers)
	c.broker = c.home
	if c.broker == nil {
		c.broker = brokers[c.random.IntN(len(brokers))]
	}
	c.wire = c.broker.Connect(c)
	hello := &protocol.HelloRequest{Client: c.name}
	c.wire.Send(protocol.EncodeRequest(0, hello).Payload())
}

// flush sends the calls that waited for Hello.
func (c *Client) flush() {
	unsent := c.unsent
	c.unsent = nil
	for _, k := range unsent {
		c.correlation++
		k.correlation = c.correlation
		c.waiting = append(c.waiting, k)
		version := cmp.Or(c.maxVersion, k.request.API().MaxVersion())
		c.wire.Send(protocol.EncodeRequestIn(version, k.correlation, k.request).Payload())
	}
}

// received handles a payload from the broker.
func (c *Client) received(payload []byte) {
	c.world.trace.MixBytes(payload)
	header, body, err := protocol.ParseResponse(payload)
	if err != nil {
		c.world.violate(oracle.NewViolation("malformed-answer", "%s received a frame it cannot parse: %v", c.name, err))
		return
	}
	if !c.open {
		c.open = header.Err == nil
		c.flush()
		return
	}
	i := slices.IndexFunc(c.waiting, func(k *call) bool { return k.correlation == header.Correlation })
	if i < 0 {
		return // the call has timed out
	}
	k := c.waiting[i]
	c.waiting = slices.Delete(c.waiting, i, i+1)
	if header.Err != nil {
		k.end(nil, header.Err)
		c.moveOn()
		return
	}
	response := k.request.API().NewResponse()
	if err := body.Decode(response); err != nil {
		c.world.violate(oracle.NewViolation("malformed-answer", "%s cannot decode the response to %v: %v",
			c.name, k.request.API(), err))
		return
	}
	k.end(response, nil)
}

// emitted checks a response at the moment it leaves the broker. Its guarantees must hold already.
func (c *Client) emitted(payload []byte) {
	header, body, err := protocol.ParseResponse(payload)
	i := slices.IndexFunc(c.waiting, func(k *call) bool { return k.correlation == header.Correlation })
	if err != nil || header.Err != nil || i < 0 || !c.open {
		return
	}
	switch request := c.waiting[i].request.(type) {
	case *protocol.ProduceRequest:
		var response protocol.ProduceResponse
		if body.Decode(&response) == nil {
			c.produced(request.Acks, c.waiting[i].batches, &response)
		}
	case *protocol.AppendKeyRequest:
		var response protocol.AppendKeyResponse
		if body.Decode(&response) == nil {
			c.appendedByKey(request, &response)
		}
	case *protocol.RestoreRecordsRequest:
		c.copied(request)
	case *protocol.FetchRequest:
		var response protocol.FetchResponse
		if len(c.world.damageMap.byReplica) == 0 || body.Decode(&response) != nil {
			return
		}
		for _, p := range response.Partitions {
			if p.HighWatermark == protocol.NoOffset && len(p.Batches) == 0 {
				continue // it failed, or was not read because the response was full
			}
			c.checkDamageReported(id.Partition{Topic: p.TopicID, Number: p.Partition}, p.Err)
		}
	}
}

// produced checks that every acknowledged batch is durable.
func (c *Client) produced(acks protocol.Acks, batches [][]byte, response *protocol.ProduceResponse) {
	for i, p := range response.Partitions {
		if p.Err != nil {
			continue
		}
		at := id.Partition{Topic: response.TopicID, Number: p.Partition}
		c.checkDamageReported(at, nil)
		c.world.cluster.checkDurable(c.name, acks, at, p.BaseOffset, batches[i])
	}
}

// hungUp handles a cut wire. Sent calls fail with errLost, and unsent ones with errRefused.
func (c *Client) hungUp() {
	c.wire, c.open = nil, false
	unsent, waiting := c.unsent, c.waiting
	c.unsent, c.waiting = nil, nil
	for _, k := range waiting {
		k.end(nil, errLost)
	}
	for _, k := range unsent {
		k.end(nil, errRefused)
	}
}
