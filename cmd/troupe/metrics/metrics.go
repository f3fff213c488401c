package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"troupe/actors"
	"troupe/gateway/kafka"
	"troupe/membership"
)

// Metrics holds all metrics of one broker.
type Metrics struct {
	// Actors and Gateway are the meters for the packages of those names.
	Actors  *ActorsMeter
	Gateway *GatewayMeter
	// Kafka is the gateway's meter for Kafka clients, which Gateway counts too.
	Kafka *ClientsMeter
	// Displaced counts the logs that closed their files to free descriptors for other logs.
	Displaced prometheus.Counter
	// CertificateEnds is the expiry time of the operator's certificate for the client listeners.
	CertificateEnds prometheus.Gauge
	// Peers is the meter for the links to other brokers.
	Peers *PeersMeter
	// SchemaRegistry is the meter for package registry.
	SchemaRegistry *RegistryMeter

	registry   *prometheus.Registry
	partitions *partitionsCollector
	node       atomic.Pointer[actors.Node] // nil before the broker has its data open

	fetchSessions atomic.Pointer[kafka.FetchSessions] // nil before the Kafka listeners are served
	shareSessions atomic.Pointer[kafka.ShareSessions] // likewise
	quotas        quotaCollector

	oidc atomic.Pointer[func() (int, uint64, uint64)] // see WatchOIDC

	store atomic.Pointer[func() StoreCounts] // see WatchStore

	certificateExpiry *prometheus.GaugeVec
}

// New returns metrics that start at 0. Partitions are not queried until Watch is called. series is
// the maximum number of partitions that get their own series.
func New(version string, series int) *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(), Actors: newActorsMeter(), Gateway: newGatewayMeter(),
		Kafka: newClientsMeter("kafka_", " (Kafka clients only)"), SchemaRegistry: newRegistryMeter(),
	}
	m.Peers = newPeersMeter(m.node.Load)
	m.Displaced = counter("troupe_wal_displaced_logs_total",
		"Number of times that the broker closed a partition's files to free file descriptors for other "+
			"partitions. If this grows steadily, raise the open file limit.")
	m.CertificateEnds = prometheus.NewGauge(prometheus.GaugeOpts{Name: "troupe_gateway_certificate_end_timestamp_seconds",
		Help: "Expiry time of the TLS certificate configured for the client listeners, as a Unix timestamp. The " +
			"value is 0 if the broker issues and renews its own certificate."})
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "troupe_cmd_build_info", Help: "Always 1. The version label holds the Troupe version.",
		ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	m.partitions = &partitionsCollector{node: m.node.Load, series: series}
	m.registry.MustRegister(build, m.Displaced, m.CertificateEnds, m.partitions,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.registerCertificateExpiry()
	m.registry.MustRegister(&replicationCollector{node: m.node.Load})
	m.registry.MustRegister(m.Actors.collectors()...)
	m.registry.MustRegister(m.Gateway.collectors()...)
	m.registry.MustRegister(m.Kafka.collectors()...)
	m.registry.MustRegister(m.fetchSessionCollectors()...)
	m.registry.MustRegister(m.shareSessionCollectors()...)
	m.registry.MustRegister(&m.quotas)
	m.registry.MustRegister(m.SchemaRegistry.collectors()...)
	m.registry.MustRegister(m.oidcCollectors()...)
	m.registry.MustRegister(m.storeCollectors()...)
	m.registry.MustRegister(m.Peers.collectors()...)
	return m
}

// ExportLag adds consumer lag and queues to every scrape. At most series pairs of group and topic get
// their own series, and as many of queue and topic. It may be called once.
func (m *Metrics) ExportLag(series int) {
	m.registry.MustRegister(&lagCollector{node: m.node.Load, series: series})
	m.partitions.queues.Store(&queueCollector{series: series})
}

// Watch makes every scrape include the node's partitions and its view of the membership.
func (m *Metrics) Watch(node *actors.Node, members membership.Feed) {
	m.node.Store(node)
	m.Peers.feed.Store(&members)
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
}
