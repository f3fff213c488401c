package rest

import (
	"time"

	"troupe/gateway/exchange"
)

// The bounds, as listed in docs/reference/REST.md.
const (
	maxBodyBytes        = 12 << 20 // of a request, also after decompression; Vector sends 10 MB and its framing
	maxWriteRecords     = 250_000  // Fluent Bit cannot split its chunks of 2 MB, which may hold 100,000
	maxPageRecords      = 10_000
	maxAcks             = 10_000
	maxAcquireRecords   = 1000
	maxAcquireBytes     = 8 << 20 // of the records in a response, plus one
	maxCursorPartitions = 256
	maxConnections      = 4096
	// maxRejecting bounds the connections beyond maxConnections that get a response before they are closed.
	maxRejecting = 256

	// smallBytes is the size up to which a body or a response is not charged to the broker's budget, so that
	// clients with large ones cannot stop the others.
	smallBytes = exchange.SmallBodyBytes

	maxWait = 20 * time.Second // of a long poll
	// retryTimeout is how long a request waits for a partition that has no leader or is busy.
	retryTimeout = 30 * time.Second
	// stopRetryTimeout replaces it once the broker stops.
	stopRetryTimeout = 3 * time.Second
	// readRetryTimeout replaces it for reads, unless they ask for a longer wait.
	readRetryTimeout = 10 * time.Second
	// keyRetryTimeout replaces it for requests by key.
	keyRetryTimeout = 5 * time.Second
	// writeTimeout is how long a client may take to accept smallBytes of a response. shortWriteTimeout
	// replaces it when the broker stops, or when other clients need the memory of the response.
	writeTimeout      = 30 * time.Second
	shortWriteTimeout = time.Second
	// After an early error, the rest of a request is discarded within these bounds.
	maxDiscardBytes = 64 << 20
	discardTimeout  = 10 * time.Second
	// maxMemoryWait is how long a request waits for the memory of its body, at each step.
	maxMemoryWait = 5 * time.Second
	// maxQuotaPause is the longest that a request is delayed for a quota. Beyond it, it gets a 429.
	maxQuotaPause = time.Second
)
