package registry

import (
	"runtime"
	"time"

	"troupe/partitions/sizing"
)

// Limits of one broker. Those of a schema are in package schema, and those of the stored state in
// package schemas.
const (
	// maxBodyBytes leaves room for the JSON escapes in a schema of the max size.
	maxBodyBytes = 4 << 20
	// maxPendingRequests bounds the requests that wait for the coordinator or for a worker.
	maxPendingRequests = 512
	// maxListBytes bounds the schemas in the response of GET /schemas.
	maxListBytes = 32 << 20
	// maxLists is the max number of concurrent GET /schemas requests.
	maxLists = 2
	// maxCacheBytes bounds the cache of schemas. ShareMemory may lower it.
	maxCacheBytes = 64 << 20

	// coordinatorTimeout is how long one request to the coordinator is retried. It covers a failover,
	// and is below the default timeouts of Confluent's clients.
	coordinatorTimeout = 8 * time.Second
	// requestTimeout bounds a whole request, including the checks against all versions.
	requestTimeout = 30 * time.Second
)

// workerCount returns how many schemas are parsed or checked at a time. It leaves most CPUs to records.
func workerCount() int { return sizing.ForThreads(runtime.GOMAXPROCS(0)).SchemaWorkers }
