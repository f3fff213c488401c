package registry

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Broker is what a Registry needs of its broker. actors.Router implements it.
type Broker interface {
	exchange.SchemaStore
	Catalog() *catalog.State
	Now() partitions.Moment
}

// Meter receives a Registry's metrics. Its methods are called concurrently.
type Meter interface {
	// Request reports a response. operation is a method and a route, such as "GET /schemas/ids/{id}".
	Request(operation string, status int, latency time.Duration)
	// CacheLookup reports whether a schema was in the cache.
	CacheLookup(hit bool)
	// CacheSize reports the memory that the cache holds.
	CacheSize(bytes int)
}

type noMeter struct{}

func (noMeter) Request(string, int, time.Duration) {}
func (noMeter) CacheLookup(bool)                   {}
func (noMeter) CacheSize(int)                      {}

// Registry is one broker's schema registry. It is safe for concurrent use.
type Registry struct {
	broker Broker
	meter  Meter
	log    *slog.Logger
	cache  *cache

	closed context.Context
	close  context.CancelFunc

	// Semaphores.
	pending, workers, lists chan struct{}

	memory atomic.Pointer[exchange.Budget]
}

// New returns the registry of a broker. meter may be nil.
func New(broker Broker, meter Meter, log *slog.Logger) *Registry {
	r := &Registry{
		broker: broker, meter: cmp.Or[Meter](meter, noMeter{}), log: log,
		pending: make(chan struct{}, maxPendingRequests), workers: make(chan struct{}, workerCount()),
		lists: make(chan struct{}, maxLists),
	}
	r.cache = newCache(broker, r.meter, maxCacheBytes)
	r.memory.Store(exchange.NewBudget(defaultMemoryBytes))
	r.closed, r.close = context.WithCancel(context.Background())
	return r
}

// Close makes requests fail that wait for the coordinator or for a worker, now or later.
func (r *Registry) Close() { r.close() }

// CallRegistry implements exchange.Registry.
func (r *Registry) CallRegistry(client *access.Identity, method, path string, body []byte, done func(int, []byte)) {
	go func() {
		target, err := url.ParseRequestURI(path)
		if err != nil {
			done(r.reject(errorf(http.StatusBadRequest, "invalid path %.200q", path)))
			return
		}
		memory := r.memory.Load().BodyMemory("registry")
		status, response := r.serve(&memory, client, method, target, body)
		memory.Shrink(0)
		done(status, response)
	}()
}

// otherOperation is the operation, in metrics, of requests that match no route or are rejected before routing.
const otherOperation = "other"

// reject returns the response to a request that does not reach a handler.
func (r *Registry) reject(err error) (int, []byte) {
	status, body := encodeError(err)
	r.meter.Request(otherOperation, status, 0)
	return status, body
}

// serve executes a request of an admitted client.
func (r *Registry) serve(memory *exchange.BodyMemory, client *access.Identity, method string, target *url.URL,
	body []byte) (status int, response []byte) {
	began := time.Now()
	if len(body) > maxBodyBytes {
		return r.reject(errBodyTooLarge)
	} else if len(body) > smallSchemaBytes {
		if err := r.reserve(memory, parsedFactor*len(body)); err != nil {
			return r.reject(err)
		}
	}
	c := &call{Registry: r, client: client, state: r.broker.Catalog(), query: target.Query(), body: body, held: memory}
	defer c.finish()
	route, err := c.findRoute(method, target.EscapedPath())
	if err != nil {
		return r.reject(err)
	}
	if result, err := c.run(route); err != nil {
		status, response = encodeError(err)
	} else {
		status, response = http.StatusOK, encode(result)
	}
	r.meter.Request(route.operation, status, time.Since(began))
	return status, response
}

// rawText is a response that is sent as it is, not as a JSON string.
type rawText string

// encode returns a response's body.
func encode(v any) []byte {
	if text, ok := v.(rawText); ok {
		return []byte(text)
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // this package's types always encode
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
