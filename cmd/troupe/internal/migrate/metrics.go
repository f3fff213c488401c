package migrate

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// maxScrapes limits the concurrent requests for metrics.
const maxScrapes = 4

func metric(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("troupe_migrate_"+name, help, labels, nil)
}

var (
	recordsMetric  = metric("records_total", "Records that this run has copied.")
	bytesMetric    = metric("bytes_total", "Bytes of the batches that this run has copied.")
	groupsMetric   = metric("groups", "Groups whose offsets are copied.")
	problemsMetric = metric("problems", "Gaps, truncations, writes after a cut-over, and topics that cannot be copied.")
	omittedMetric  = metric("omissions", "Groups, queues, schemas and denials that cannot be copied.")
	stateMetric    = metric("topic_state", "1 for the state that the topic is in.", "topic", "state")
	lagMetric      = metric("lag_offsets", "Offsets of the source that are not copied yet.", "topic")
	ageMetric      = metric("oldest_uncopied_age_seconds", "Age of the oldest record that is not copied yet.", "topic")
	blockedMetric  = metric("blocked_partitions", "Partitions that wait for an open transaction in the source.", "topic")
	lostMetric     = metric("lost_offsets", "Offsets that the source deleted before they were copied.", "topic")
	seenMetric     = metric("source_seen_timestamp_seconds",
		"Time by which the source last reported the offsets of all partitions, or 0.", "topic")
)

// Metrics exports the last status of a run to Prometheus. The zero value is ready to use.
type Metrics struct {
	status atomic.Pointer[Status]
}

// Update replaces the status.
func (m *Metrics) Update(s *Status) { m.status.Store(s) }

// Handler returns the handler of /metrics.
func (m *Metrics) Handler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(m.collect))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
}

func (m *Metrics) collect(out chan<- prometheus.Metric) {
	s := m.status.Load()
	if s == nil {
		return
	}
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	out <- prometheus.MustNewConstMetric(recordsMetric, prometheus.CounterValue, float64(s.Copied.Records))
	out <- prometheus.MustNewConstMetric(bytesMetric, prometheus.CounterValue, float64(s.Copied.Bytes))
	gauge(groupsMetric, float64(s.Copied.Groups))
	gauge(problemsMetric, float64(len(s.Problems)))
	gauge(omittedMetric, float64(s.omissions))
	for _, t := range s.Topics {
		summary, seen := t.Summary(time.Now()), int64(0)
		if !summary.Updated.IsZero() {
			seen = summary.Updated.Unix()
		}
		gauge(stateMetric, 1, t.Topic, t.State)
		gauge(lagMetric, float64(t.Lag), t.Topic)
		gauge(ageMetric, summary.Age.Seconds(), t.Topic)
		gauge(blockedMetric, float64(summary.Blocked), t.Topic)
		gauge(lostMetric, float64(summary.Lost), t.Topic)
		gauge(seenMetric, float64(seen), t.Topic)
	}
}

// TopicSummary combines the partitions of a topic.
type TopicSummary struct {
	Age     time.Duration // of the oldest record that is not copied, or 0
	Blocked int           // partitions that wait for a transaction
	Lost    int64         // offsets in gaps
	Updated time.Time     // the earliest of the partitions
}

// Summary combines the topic's partitions.
func (t *TopicStatus) Summary(now time.Time) (s TopicSummary) {
	for i, p := range t.Partitions {
		if !p.Oldest.IsZero() {
			s.Age = max(s.Age, now.Sub(p.Oldest))
		}
		if p.Blocked {
			s.Blocked++
		}
		for _, gap := range p.Gaps {
			s.Lost += int64(gap.Next - gap.First)
		}
		if i == 0 || p.Updated.Before(s.Updated) {
			s.Updated = p.Updated
		}
	}
	return s
}
