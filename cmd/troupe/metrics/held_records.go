package metrics

import (
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/partitions/catalog"
)

const (
	keptName = "troupe_partitions_queue_kept_expired_records"
	keptHelp = "Expired records that the topic's inherited retention keeps for the queue's unfinished jobs or dead " +
		"letters; absent if there is none. Covers the partitions that this broker leads."
	refusedName = "troupe_partitions_queue_writes_refused"
	refusedHelp = "1 if the topic refuses writes because the expired records that it keeps for the queue would fill " +
		"a disk; absent if it keeps none. Covers the partitions that this broker leads."

	// maxKeptSeries bounds the pairs of a queue and a topic that are exported. They are the largest ones.
	maxKeptSeries = 100
)

var (
	keptDesc    = gauge(keptName, keptHelp, "queue", "topic")
	refusedDesc = gauge(refusedName, refusedHelp, "queue", "topic")
)

// collectHeldRecords sends the metrics of the expired records that topics keep for queues.
func collectHeldRecords(to chan<- prometheus.Metric, all []actors.HeldRecords, state *catalog.State) {
	sent := map[[2]string]bool{} // a queue may hold both jobs and dead letters in a topic; the larger hold counts
	for _, h := range all[:min(len(all), maxKeptSeries)] {
		t, queue := state.Topics.At(h.Topic), strings.TrimPrefix(h.Name, catalog.RedrivePrefix)
		if t == nil || !utf8.ValidString(queue) || sent[[2]string{queue, string(t.Name)}] {
			continue
		}
		sent[[2]string{queue, string(t.Name)}] = true
		refused := 0.0
		if h.Refuses() {
			refused = 1
		}
		to <- prometheus.MustNewConstMetric(keptDesc, prometheus.GaugeValue, float64(h.Records), queue, string(t.Name))
		to <- prometheus.MustNewConstMetric(refusedDesc, prometheus.GaugeValue, refused, queue, string(t.Name))
	}
}
