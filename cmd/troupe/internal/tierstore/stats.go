package tierstore

import (
	"io"
	"sync/atomic"
)

// Stats counts what a Store has done. The retries within a call are not counted.
type Stats struct {
	// Requests and Errors count the finished calls by operation: put, get, list or delete.
	Requests, Errors         map[string]int64
	SentBytes, ReceivedBytes int64
}

type counters struct {
	put, get, list, delete callCounters
	sent, received         atomic.Int64
}

type callCounters struct{ requests, errors atomic.Int64 }

func (c *callCounters) count(err error) {
	c.requests.Add(1)
	if err != nil {
		c.errors.Add(1)
	}
}

// countingReader adds the bytes that it reads to a counter.
type countingReader struct {
	reader io.Reader
	bytes  *atomic.Int64
}

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.reader.Read(p)
	r.bytes.Add(int64(n))
	return n, err
}

// Stats returns the current counts.
func (s *Store) Stats() Stats {
	c := &s.counters
	stats := Stats{
		Requests: map[string]int64{}, Errors: map[string]int64{},
		SentBytes: c.sent.Load(), ReceivedBytes: c.received.Load(),
	}
	for name, calls := range map[string]*callCounters{"put": &c.put, "get": &c.get, "list": &c.list, "delete": &c.delete} {
		stats.Errors[name], stats.Requests[name] = calls.errors.Load(), calls.requests.Load()
	}
	return stats
}
