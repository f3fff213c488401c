package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway"
	"troupe/gateway/protocol"
)

// ClientsMeter counts the connections of some clients, and what goes through them. It is a gateway.Meter.
type ClientsMeter struct {
	connections, inflight prometheus.Gauge
	accepted, refused     prometheus.Counter
	received, sent        prometheus.Counter
	errors                *prometheus.CounterVec
	code                  map[protocol.Code]prometheus.Counter // read-only
}

// newClientsMeter names the clients in each metric, and in what is said of it; "" are all.
func newClientsMeter(name, whose string) *ClientsMeter {
	gauge := func(of, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "troupe_gateway_" + name + of, Help: help + whose + "."})
	}
	total := func(of, help string) prometheus.Counter {
		return counter("troupe_gateway_"+name+of+"_total", help+whose+".")
	}
	m := &ClientsMeter{
		connections: gauge("connections", "Open client connections"),
		inflight:    gauge("inflight_requests", "Requests in flight, including fetches that are waiting for records"),
		accepted:    total("accepted_connections", "Client connections accepted"),
		refused:     total("refused_connections", "Client connections rejected because of a connection limit"),
		received:    total("received_bytes", "Request bytes received"),
		sent:        total("sent_bytes", "Response bytes sent"),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_gateway_" + name + "errors_total",
			Help: "Errors returned to clients, both request-level and partition-level" + whose + "."},
			[]string{"code"}),
		code: map[protocol.Code]prometheus.Counter{},
	}
	for _, kind := range protocol.Kinds() {
		m.code[kind.Code] = m.errors.WithLabelValues(kind.Name)
	}
	return m
}

func (m *ClientsMeter) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.connections, m.inflight, m.accepted, m.refused, m.received, m.sent, m.errors}
}

// Connected counts a connection that was accepted.
func (m *ClientsMeter) Connected() {
	m.accepted.Inc()
	m.connections.Inc()
}

// Disconnected counts the end of one.
func (m *ClientsMeter) Disconnected() { m.connections.Dec() }

// TurnedAway counts a connection that was refused at a limit.
func (m *ClientsMeter) TurnedAway() { m.refused.Inc() }

// Received counts a frame.
func (m *ClientsMeter) Received(bytes int) {
	m.inflight.Inc()
	m.received.Add(float64(bytes))
}

// Answered counts the answer to one.
func (m *ClientsMeter) Answered(a gateway.Answered) {
	m.inflight.Dec()
	m.sent.Add(float64(a.Bytes))
	for _, code := range a.Errors {
		if c, known := m.code[code]; known {
			c.Inc()
		}
	}
}
