package metrics

import "github.com/prometheus/client_golang/prometheus"

// StoreCounts are the counters of the broker's client for tiered storage: see tierstore.Stats.
type StoreCounts struct {
	Requests, Errors         map[string]int64
	SentBytes, ReceivedBytes int64
}

// WatchStore makes every scrape include the requests to the object store.
func (m *Metrics) WatchStore(read func() StoreCounts) { m.store.Store(&read) }

func (m *Metrics) storeCollectors() []prometheus.Collector {
	var all []prometheus.Collector
	add := func(name, help string, labels prometheus.Labels, value func(StoreCounts) int64) {
		options := prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels}
		all = append(all, prometheus.NewCounterFunc(options, func() float64 {
			if read := m.store.Load(); read != nil {
				return float64(value((*read)()))
			}
			return 0
		}))
	}
	for _, operation := range []string{"put", "get", "list", "delete"} {
		labels := prometheus.Labels{"operation": operation}
		add("troupe_cmd_object_store_requests_total", "Requests to the object store of tiered storage, without retries.",
			labels, func(c StoreCounts) int64 { return c.Requests[operation] })
		add("troupe_cmd_object_store_errors_total", "Requests to the object store that failed after all retries.",
			labels, func(c StoreCounts) int64 { return c.Errors[operation] })
	}
	add("troupe_cmd_object_store_sent_bytes_total", "Bytes of the objects that this broker has uploaded.",
		nil, func(c StoreCounts) int64 { return c.SentBytes })
	add("troupe_cmd_object_store_received_bytes_total", "Bytes that this broker has downloaded from the object store.",
		nil, func(c StoreCounts) int64 { return c.ReceivedBytes })
	return all
}
