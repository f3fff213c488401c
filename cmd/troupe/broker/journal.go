package broker

import "troupe/cmd/troupe/metrics"

// exportJournal adds the commit journal of the open data directory to the metrics.
func (b *service) exportJournal() {
	directory := b.directory
	b.http.metrics.ExportJournal(func() metrics.JournalCounts {
		s := directory.JournalStats()
		return metrics.JournalCounts{
			Syncs: s.Syncs, Commits: s.Commits, Bytes: s.Bytes, Overflows: s.Overflows, Errors: s.Errors,
		}
	})
}
