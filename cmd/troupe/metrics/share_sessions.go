package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway/kafka"
)

// WatchShareSessions adds a broker's Kafka share sessions to every scrape.
func (m *Metrics) WatchShareSessions(sessions *kafka.ShareSessions) { m.shareSessions.Store(sessions) }

func (m *Metrics) shareSessionCollectors() []prometheus.Collector {
	stats := func() kafka.ShareSessionStats { return m.shareSessions.Load().Stats() }
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "troupe_gateway_kafka_share_sessions",
			Help: "Open share sessions. A Kafka share consumer has one on each broker that it fetches from.",
		}, func() float64 { return float64(stats().Sessions) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "troupe_gateway_kafka_share_sessions_refused_total",
			Help: "ShareFetch requests that failed with SHARE_SESSION_LIMIT_REACHED.",
		}, func() float64 { return float64(stats().Refused) }),
	}
}
