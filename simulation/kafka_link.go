package simulation

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/simulation/oracle"
)

// kafkaLink is a connection to one listener. Responses arrive in request order and are matched by
// it. The first request is ApiVersions, and the others wait for its response.
type kafkaLink struct {
	client  *KafkaClient
	at      catalog.Listener
	broker  *Broker
	wire    *Wire
	newest  map[int16]int16 // maximum version by API key; nil until ApiVersions is answered
	number  int32           // the correlation ID of the last request
	unsent  []*kafkaCall
	inside  []*kafkaCall // sent, and the response has not left the broker
	waiting []*kafkaCall // sent, and the response has not arrived
}

func openKafkaLink(c *KafkaClient, at catalog.Listener) *kafkaLink {
	l := &kafkaLink{client: c, at: at}
	l.broker, l.wire = c.world.cluster.connectKafka(at, l, c.name, c.instance)
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "simulated", "1"
	versions.Version = int16(c.random.IntN(5))
	l.transmit(&kafkaCall{request: versions, cancel: func() {}, done: func(r kmsg.Response, err error) {
		if err == nil {
			l.learn(r.(*kmsg.ApiVersionsResponse))
		}
	}})
	return l
}

// learn stores the broker's API versions and sends the waiting requests.
func (l *kafkaLink) learn(r *kmsg.ApiVersionsResponse) {
	l.newest = map[int16]int16{}
	for _, k := range r.ApiKeys {
		l.newest[k.ApiKey] = k.MaxVersion
	}
	unsent := l.unsent
	l.unsent = nil
	for _, k := range unsent {
		l.send(k)
	}
}

func (l *kafkaLink) send(k *kafkaCall) {
	if l.newest == nil {
		l.unsent = append(l.unsent, k)
		return
	}
	newest, known := l.newest[k.request.Key()]
	if !known {
		l.client.world.violate(oracle.NewViolation("workload", "%s sent %s a %T, which the broker does not support",
			l.client.name, l.broker.name, k.request))
		return
	}
	k.request.SetVersion(min(k.request.GetVersion(), newest))
	l.transmit(k)
}

func (l *kafkaLink) transmit(k *kafkaCall) {
	l.number++
	l.inside, l.waiting = append(l.inside, k), append(l.waiting, k)
	l.sendWithoutResponse(k.request)
}

// sendWithoutResponse writes a request and expects nothing in return, as for acks=0.
func (l *kafkaLink) sendWithoutResponse(req kmsg.Request) {
	l.wire.Send(kmsg.NewRequestFormatter(kmsg.FormatterClientID(l.client.name)).AppendRequest(nil, req, l.number)[4:])
}

// emitted implements caller.
func (l *kafkaLink) emitted(payload []byte) {
	if len(l.inside) == 0 {
		return // the client has hung up
	}
	k := l.inside[0]
	l.inside = l.inside[1:]
	if k.emitted != nil {
		if response, err := k.decode(payload); err == nil {
			k.emitted(response)
		}
	}
}

// received implements caller.
func (l *kafkaLink) received(payload []byte) {
	w, k := l.client.world, l.waiting[0]
	w.trace.MixBytes(payload)
	response, err := k.decode(payload)
	if number := l.number - int32(len(l.waiting)) + 1; err == nil && binary.BigEndian.Uint32(payload) != uint32(number) {
		err = fmt.Errorf("correlation ID is %d, expected %d", binary.BigEndian.Uint32(payload), number)
	}
	if err != nil {
		w.violate(oracle.NewViolation("malformed-answer", "%s received an invalid response to its %T: %v",
			l.client.name, k.request, err))
		return
	}
	l.waiting = l.waiting[1:]
	if m, ok := response.(*kmsg.MetadataResponse); ok {
		w.checkMetadata(l, m)
	}
	k.end(response, nil)
}

// decode decodes a response, skipping its correlation ID.
func (k *kafkaCall) decode(payload []byte) (kmsg.Response, error) {
	response := k.request.ResponseKind()
	if len(payload) < 4 {
		return nil, fmt.Errorf("%d bytes", len(payload))
	}
	body := payload[4:]
	if _, versions := k.request.(*kmsg.ApiVersionsRequest); k.request.IsFlexible() && !versions {
		if len(body) == 0 || body[0] != 0 {
			return nil, fmt.Errorf("unexpected tagged fields in the header")
		}
		body = body[1:]
	}
	return response, response.ReadFrom(body)
}

// hungUp implements caller. Sent calls fail with errLost, and unsent ones with errRefused.
func (l *kafkaLink) hungUp() {
	c := l.client
	c.links = slices.DeleteFunc(c.links, func(other *kafkaLink) bool { return other == l })
	unsent, waiting := l.unsent, l.waiting
	l.unsent, l.inside, l.waiting = nil, nil, nil
	for _, k := range waiting {
		k.end(nil, errLost)
	}
	for _, k := range unsent {
		k.end(nil, errRefused)
	}
}
