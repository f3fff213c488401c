package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway/kafka"
)

// WatchFetchSessions adds a broker's cache of Kafka fetch sessions to every scrape.
func (m *Metrics) WatchFetchSessions(cache *kafka.FetchSessions) { m.fetchSessions.Store(cache) }

func (m *Metrics) fetchSessionCollectors() []prometheus.Collector {
	const prefix = "troupe_gateway_kafka_fetch_"
	stats := func() kafka.FetchSessionStats { return m.fetchSessions.Load().Stats() }
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: prefix + name, Help: help}, value)
	}
	total := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: prefix + name + "_total", Help: help}, value)
	}
	return []prometheus.Collector{
		gauge("sessions", "Cached incremental fetch sessions of Kafka clients.",
			func() float64 { return float64(stats().Sessions) }),
		gauge("session_partitions", "Partitions in all cached fetch sessions.",
			func() float64 { return float64(stats().Partitions) }),
		gauge("session_bytes", "Memory charged to cached fetch sessions. The limit is a quarter of gateway.inflight_bytes_in_all.",
			func() float64 { return float64(stats().Bytes) }),
		total("sessions_evicted", "Fetch sessions that the broker removed because they were idle or the cache was full.",
			func() float64 { return float64(stats().Evicted) }),
		total("sessions_refused", "Fetch requests that asked for a session and were served without one because the cache was full.",
			func() float64 { return float64(stats().Refused) }),
	}
}
