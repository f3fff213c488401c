package metrics

import "github.com/prometheus/client_golang/prometheus"

// JournalCounts are the counters of the commit journal: see wal.JournalStats.
type JournalCounts struct{ Syncs, Commits, Bytes, Overflows, Errors int64 }

// ExportJournal adds the commit journal's counters to every scrape. It may be called once.
func (m *Metrics) ExportJournal(read func() JournalCounts) {
	count := func(name, help string, value func() int64) {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help},
			func() float64 { return float64(value()) }))
	}
	count("troupe_wal_journal_syncs_total",
		"Fsyncs of the commit journal. One fsync covers the pending writes of all partitions.",
		func() int64 { return read().Syncs })
	count("troupe_wal_journal_commits_total", "Log writes that the commit journal made durable.",
		func() int64 { return read().Commits })
	count("troupe_wal_journal_bytes_total", "Bytes of log writes in the commit journal, including padding.",
		func() int64 { return read().Bytes })
	count("troupe_wal_journal_overflows_total", "Small log writes that needed their own fsync because the "+
		"commit journal was full.", func() int64 { return read().Overflows })
	count("troupe_wal_journal_errors_total", "Failures to write, flush or replay the commit journal. If this "+
		"grows, check the broker's log and the disk.", func() int64 { return read().Errors })
}
