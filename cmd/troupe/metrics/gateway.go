package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway"
	"troupe/gateway/kafka"
	"troupe/gateway/protocol"
)

// GatewayMeter counts the requests and responses of all clients. It implements gateway.Meter.
type GatewayMeter struct {
	*ClientsMeter
	requests  *prometheus.CounterVec
	durations *prometheus.HistogramVec
	api       map[string]apiMeter // by name; read-only; unknown APIs are counted in other
	other     apiMeter
}

// apiMeter holds one API's series, so that requests need no label lookup.
type apiMeter struct {
	requests prometheus.Counter
	duration prometheus.Observer
}

// requestBuckets range from a response served from memory to a fetch that waited for the maximum
// time.
var requestBuckets = []float64{0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 5, 30, 60}

// otherAPI is the label of requests whose API the broker does not know, or could not read.
const otherAPI = "other"

func newGatewayMeter() *GatewayMeter {
	m := &GatewayMeter{
		ClientsMeter: newClientsMeter("", ""),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_gateway_requests_total",
			Help: "Completed requests by API, including rejected requests."}, []string{"api"}),
		durations: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "troupe_gateway_request_duration_seconds",
			Help: "Request latency, from the last byte received until the response is ready. " +
				"Includes the time that a fetch waits for records.",
			Buckets: requestBuckets},
			[]string{"api"}),
		api: map[string]apiMeter{},
	}
	for _, v := range protocol.Versions() {
		m.api[v.Name] = m.of(v.Name)
	}
	for _, name := range kafka.APINames() {
		m.api[name] = m.of(name)
	}
	m.other = m.of(otherAPI)
	return m
}

func (m *GatewayMeter) of(api string) apiMeter {
	return apiMeter{requests: m.requests.WithLabelValues(api), duration: m.durations.WithLabelValues(api)}
}

func (m *GatewayMeter) collectors() []prometheus.Collector {
	return append(m.ClientsMeter.collectors(), m.requests, m.durations)
}

// Answered counts a completed request and records its latency.
func (m *GatewayMeter) Answered(a gateway.Answered) {
	m.ClientsMeter.Answered(a)
	of, known := m.api[a.API]
	if !known {
		of = m.other
	}
	of.requests.Inc()
	of.duration.Observe(a.Took.Seconds())
}
