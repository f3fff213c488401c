package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway"
	"troupe/gateway/protocol"
)

// ClientsMeter counts the connections and traffic of a set of clients. It implements gateway.Meter.
type ClientsMeter struct {
	connections, inflight prometheus.Gauge
	accepted, rejected    prometheus.Counter
	received, sent        prometheus.Counter
	errors                *prometheus.CounterVec
	code                  map[protocol.Code]prometheus.Counter // read-only
}

// newClientsMeter returns a meter that adds prefix to each metric's name and helpSuffix to its
// help. Both are empty for the meter of all clients.
func newClientsMeter(prefix, helpSuffix string) *ClientsMeter {
	gauge := func(of, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "troupe_gateway_" + prefix + of, Help: help + helpSuffix + "."})
	}
	total := func(of, help string) prometheus.Counter {
		return counter("troupe_gateway_"+prefix+of+"_total", help+helpSuffix+".")
	}
	m := &ClientsMeter{
		connections: gauge("connections", "Open client connections"),
		inflight:    gauge("inflight_requests", "Requests in flight, including fetches that are waiting for records"),
		accepted:    total("accepted_connections", "Client connections accepted"),
		rejected:    total("refused_connections", "Client connections rejected because of a connection limit"),
		received:    total("received_bytes", "Request bytes received"),
		sent:        total("sent_bytes", "Response bytes sent"),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_gateway_" + prefix + "errors_total",
			Help: "Errors returned to clients, both request-level and partition-level" + helpSuffix + "."},
			[]string{"code"}),
		code: map[protocol.Code]prometheus.Counter{},
	}
	for _, kind := range protocol.Kinds() {
		m.code[kind.Code] = m.errors.WithLabelValues(kind.Name)
	}
	return m
}

func (m *ClientsMeter) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.connections, m.inflight, m.accepted, m.rejected, m.received, m.sent, m.errors}
}

// Connected counts a connection that was accepted.
func (m *ClientsMeter) Connected() {
	m.accepted.Inc()
	m.connections.Inc()
}

// Disconnected counts a connection that was closed.
func (m *ClientsMeter) Disconnected() { m.connections.Dec() }

// TurnedAway counts a connection that was rejected because of a limit.
func (m *ClientsMeter) TurnedAway() { m.rejected.Inc() }

// Received counts a request frame.
func (m *ClientsMeter) Received(bytes int) {
	m.inflight.Inc()
	m.received.Add(float64(bytes))
}

// Answered counts a response.
func (m *ClientsMeter) Answered(a gateway.Answered) {
	m.inflight.Dec()
	m.sent.Add(float64(a.Bytes))
	for _, code := range a.Errors {
		if c, known := m.code[code]; known {
			c.Inc()
		}
	}
}
