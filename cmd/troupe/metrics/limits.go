package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
)

var (
	limitUsedDesc = gauge("troupe_partitions_limit_used",
		"Usage of a fixed limit on stored state. For a limit of one partition, coordinator or group, it is the "+
			"highest usage among those that this broker leads.", "limit")
	limitMaxDesc = gauge("troupe_partitions_limit_max",
		"Value of a fixed limit on stored state, in the unit of troupe_partitions_limit_used.", "limit")
)

// limitCollector exports how much of each fixed limit is used.
type limitCollector struct {
	node                     func() *actors.Node // returns nil before the broker has opened its data
	maxTopics, maxPartitions int
}

// ExportLimits adds the usage of fixed limits to every scrape. The arguments are the broker's limits
// on the cluster's topics and partitions. It may be called once.
func (m *Metrics) ExportLimits(maxTopics, maxPartitions int) {
	m.registry.MustRegister(&limitCollector{node: m.node.Load, maxTopics: maxTopics, maxPartitions: maxPartitions})
}

// Describe implements prometheus.Collector.
func (c *limitCollector) Describe(to chan<- *prometheus.Desc) {
	to <- limitUsedDesc
	to <- limitMaxDesc
	to <- nextToExpireDesc
	to <- keptDesc
	to <- refusedDesc
}

// Collect implements prometheus.Collector.
func (c *limitCollector) Collect(to chan<- prometheus.Metric) {
	node := c.node()
	if node == nil {
		return
	}
	collectHeldRecords(to, node.HeldRecords(), node.Router().Catalog())
	usage := node.LimitUsage()
	collectIdleGroups(to, usage)
	for _, u := range append(usage, node.Router().Catalog().LimitUsage(c.maxTopics, c.maxPartitions)...) {
		to <- prometheus.MustNewConstMetric(limitUsedDesc, prometheus.GaugeValue, float64(u.Used), u.Limit.String())
		to <- prometheus.MustNewConstMetric(limitMaxDesc, prometheus.GaugeValue, float64(u.Max), u.Limit.String())
	}
}
