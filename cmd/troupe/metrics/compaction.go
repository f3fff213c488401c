package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

var (
	compactedBytesDesc = gauge("troupe_wal_compacted_bytes",
		"Total size of the compacted segments on this broker. It is included in troupe_wal_log_bytes.")
	compactedRecordsDesc = gauge("troupe_wal_compacted_records", "Records in the compacted segments on this broker.")
	uncompactedDesc      = gauge("troupe_partitions_uncompacted_records",
		"Records that no compaction pass has processed yet, summed over this broker's replicas of compacted topics.")
	compactionsRunningDesc = gauge("troupe_partitions_compactions_running",
		"Replicas on this broker with a compaction pass in progress or queued.")
	compactionsWaitingDesc = gauge("troupe_partitions_compactions_waiting",
		"Replicas on this broker that cannot compact, because disk space is low or their last compaction pass failed.")
	lastPassDesc = gauge("troupe_partitions_compaction_last_pass_timestamp_seconds",
		"Time at which a compaction pass last finished on this broker, as a Unix timestamp. The value is 0 if no "+
			"pass has finished since the broker started.")
	longestPassDesc = gauge("troupe_partitions_compaction_max_pass_duration_seconds",
		"Duration of each replica's most recent compaction pass: the maximum over the replicas on this broker.")

	compactionDescs = []*prometheus.Desc{compactedBytesDesc, compactedRecordsDesc, uncompactedDesc,
		compactionsRunningDesc, compactionsWaitingDesc, lastPassDesc, longestPassDesc}
)

// collectCompaction sends the compaction gauges, which sum up all replicas of a broker.
func collectCompaction(all []partitions.Status, state *catalog.State, send func(*prometheus.Desc, float64, ...string)) {
	var bytes, records, uncompacted, running, waiting, last, longest int64
	for i := range all {
		s, c := &all[i], &all[i].Compaction
		bytes, records = bytes+c.Bytes, records+c.Records
		last, longest = max(last, int64(c.LastPass)), max(longest, c.LastMillis)
		if c.Running {
			running++
		}
		if c.Waiting != "" {
			waiting++
		}
		if topic := state.Topics.At(s.Partition.Topic); topic != nil && topic.Compacted() {
			uncompacted += s.Gaps.Count(max(s.LogStart, c.End), s.HighWatermark)
		}
	}
	send(compactedBytesDesc, float64(bytes))
	send(compactedRecordsDesc, float64(records))
	send(uncompactedDesc, float64(uncompacted))
	send(compactionsRunningDesc, float64(running))
	send(compactionsWaitingDesc, float64(waiting))
	send(lastPassDesc, float64(last)/1000)
	send(longestPassDesc, float64(longest)/1000)
}
