package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/partitions"
)

// Only leaders report tiered records, because all replicas share them. So sums over brokers count
// each object once.
var (
	tieredBytesDesc = gauge("troupe_partitions_tiered_bytes",
		"Size in the object store of the partitions that this broker leads. It is not included in troupe_wal_log_bytes.")
	tieredSegmentsDesc = gauge("troupe_partitions_tiered_segments",
		"Segments in the object store of the partitions that this broker leads.")
	tierBacklogDesc = gauge("troupe_partitions_tier_backlog_bytes",
		"Estimated size of the records that have left local retention and are not uploaded yet, summed over the "+
			"partitions that this broker leads. Up to one segment per partition is normal.")
	tierFailingDesc = gauge("troupe_partitions_tier_failing_partitions",
		"Partitions that this broker leads and that cannot upload, download or delete their tiered records.")
	tierOrphansDesc = gauge("troupe_partitions_tier_orphans",
		"Objects of the partitions that this broker leads that no manifest lists, and that stay until "+
			"`troupe tier clean` deletes them.")
	tierCacheDesc = gauge("troupe_actors_tier_cache_bytes",
		"Memory that holds segments and manifests from the object store.")
	tierUploadedDesc = prometheus.NewDesc("troupe_actors_tier_uploaded_bytes_total",
		"Size of the segments that this broker has uploaded and committed.", nil, nil)

	tierEndDesc = gauge("troupe_partitions_tier_end_offset",
		"Offset below which a tiered partition's records are read from the object store. Only its leader reports it.",
		"topic", "partition")
	partitionTieredDesc = gauge("troupe_wal_partition_tiered_bytes",
		"Size of a tiered partition in the object store. Only its leader reports it.", "topic", "partition")
	partitionBacklogDesc = gauge("troupe_wal_partition_tier_backlog_bytes",
		"Estimated size of a tiered partition's records that wait for their upload. Only its leader reports it.",
		"topic", "partition")

	tieringDescs = []*prometheus.Desc{tieredBytesDesc, tieredSegmentsDesc, tierBacklogDesc, tierFailingDesc,
		tierOrphansDesc, tierCacheDesc, tierUploadedDesc, tierEndDesc, partitionTieredDesc, partitionBacklogDesc}
)

// collectTiering sends the totals of tiered storage.
func collectTiering(to chan<- prometheus.Metric, all []partitions.Status, usage actors.TierUsage) {
	var bytes, segments, backlog, failing, orphans int64
	for i := range all {
		if t := &all[i].Tier; all[i].Role == partitions.RoleLeader {
			bytes, segments, backlog = bytes+t.Bytes, segments+t.Segments, backlog+t.Backlog
			orphans += t.Orphans
			if t.Problem != "" {
				failing++
			}
		}
	}
	for d, value := range map[*prometheus.Desc]int64{
		tieredBytesDesc: bytes, tieredSegmentsDesc: segments, tierBacklogDesc: backlog, tierFailingDesc: failing,
		tierCacheDesc: usage.CacheBytes, tierOrphansDesc: orphans,
	} {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value))
	}
	to <- prometheus.MustNewConstMetric(tierUploadedDesc, prometheus.CounterValue, float64(usage.UploadedBytes))
}

// collectTieredPartition sends the series of a tiered partition that this broker leads.
func collectTieredPartition(t partitions.TierStatus, send func(*prometheus.Desc, float64, ...string), labels ...string) {
	send(tierEndDesc, offset(t.End), labels...)
	send(partitionTieredDesc, float64(t.Bytes), labels...)
	send(partitionBacklogDesc, float64(t.Backlog), labels...)
}
