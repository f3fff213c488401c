package registry

import (
	"time"

	"troupe/gateway/exchange"
)

// A request is charged to the broker's budget as the body of a REST request is, until its response is sent.
const (
	// defaultMemoryBytes is the budget of a registry that shares none.
	defaultMemoryBytes = 256 << 20
	// parsedFactor estimates the memory of a request with its parsed schema, relative to its body. Up to
	// smallSchemaBytes, maxPendingRequests bounds it instead.
	parsedFactor     = 24
	smallSchemaBytes = 8 << 10
	// encodedFactor is the memory for encoding a list, relative to its schemas: the buffers grow by doubling.
	encodedFactor = 4
	// maxMemoryWait is how long a request waits for memory, at each step.
	maxMemoryWait = 5 * time.Second
)

// ShareMemory makes requests draw from the broker's budget, and limits the cache to a quarter of its size.
func (r *Registry) ShareMemory(b *exchange.Budget) {
	r.memory.Store(b)
	r.cache.mu.Lock()
	defer r.cache.mu.Unlock()
	r.cache.limit = min(maxCacheBytes, b.Limit()/4)
}

// reserve waits until a request holds n bytes.
func (r *Registry) reserve(m *exchange.BodyMemory, n int) error {
	block := func(granted <-chan struct{}) {
		select {
		case <-granted:
		case <-time.After(maxMemoryWait):
		case <-r.closed.Done():
		}
	}
	if m.Reserve(n, block) {
		return nil
	}
	return errorf(codeTooManyRequests, "the requests in progress exceed the limit of %d MiB; retry later",
		r.memory.Load().BulkLimit()>>20)
}
