// Package downloads fetches and caches the parts of tiered objects for all partitions of a broker.
//
// Readers that need the same part share one download, which outlives them. So a store that is slower
// than a fetch's max wait still serves it on a later attempt. The package reads no clock and starts
// no goroutine, and the same calls in the same order have the same effects.
//
//   - cache.go: the entry points, and waiting for a part.
//   - download.go: one request, which delivers its parts as they arrive.
//   - read_ahead.go and readers.go: how much is downloaded ahead of each consumer.
//   - lru.go: eviction. A chunk's buffer is reused once the cache and all readers have released it.
package downloads
