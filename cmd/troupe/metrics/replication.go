package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/gateway/native"
)

var (
	underReplicatedDesc = gauge("troupe_partitions_under_replicated",
		"Under-replicated partitions (a replica is down or catching up) that this broker leads. For the cluster "+
			"total, sum over all brokers.")
	offlineDesc = gauge("troupe_partitions_offline",
		"Partitions in the whole cluster that have no live leader. Every broker reports the cluster total, so "+
			"aggregate with max, not sum.")
)

// replicationCollector exports the partition counts and demotions of `troupe cluster status`. It
// sends no requests, so it works without a majority.
type replicationCollector struct {
	node func() *actors.Node // returns nil until the data is open
}

// Describe implements prometheus.Collector.
func (c *replicationCollector) Describe(to chan<- *prometheus.Desc) {
	to <- underReplicatedDesc
	to <- offlineDesc
	to <- demotedSinceDesc
	to <- demotionLatencyDesc
	to <- brokenLinksDesc
}

// Collect implements prometheus.Collector.
func (c *replicationCollector) Collect(to chan<- prometheus.Metric) {
	node := c.node()
	if node == nil {
		return
	}
	cluster := native.DescribeCluster(node.Router())
	collectDemotion(to, cluster, node.Router().Catalog())
	offline := cluster.Leaderless
	if cluster.CatalogLeader == 0 && !cluster.CatalogCutOff {
		offline = max(offline, 1) // a broker that has not loaded the catalog knows no other partition
	}
	to <- prometheus.MustNewConstMetric(offlineDesc, prometheus.GaugeValue, float64(offline))
	for _, n := range cluster.Nodes {
		if n.Node == cluster.Self {
			to <- prometheus.MustNewConstMetric(underReplicatedDesc, prometheus.GaugeValue, float64(n.UnderReplicated))
		}
	}
}
