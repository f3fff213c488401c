package registry

import (
	"container/list"
	"sync"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/schema"
	"troupe/partitions/schemas"
)

// While the cache is in use, it polls the coordinator for permanent deletes.
const (
	pollInterval = 400 * time.Millisecond
	pollTimeout  = 500 * time.Millisecond
	// maxCacheAge is the time since the last poll after which lookups wait for the next. It exceeds
	// pollInterval plus pollTimeout, so lookups under steady load never wait.
	maxCacheAge = time.Second
)

// cached is a cache entry. It is immutable.
type cached struct {
	schema *schemas.Schema
	// subjects use the schema; others may have begun to since. It is nil until an ACL check needs it.
	subjects []string
	// These come from parsing the schema, and are zero until call.render has done that.
	serialized  string // only for Protobuf
	fingerprint schema.Fingerprint
	// uses is the first page of the versions that had the schema at usesRead. See call.findUse.
	uses     []schemas.Version
	usesRead time.Time
}

// Estimates of the memory that an entry and its parts take in addition to their strings.
const (
	entryOverhead     = 576
	versionOverhead   = 72
	referenceOverhead = 48
	stringOverhead    = 24
)

func (e *cached) size() int {
	n := entryOverhead + len(e.schema.Text) + len(e.schema.Metadata) + len(e.schema.RuleSet) + len(e.serialized)
	for _, r := range e.schema.References {
		n += referenceOverhead + len(r.Name) + len(r.Subject)
	}
	for _, s := range e.subjects {
		n += stringOverhead + len(s)
	}
	for _, v := range e.uses {
		n += versionOverhead + len(v.Subject)
	}
	return n
}

// cache holds the most recently used schemas.
type cache struct {
	store exchange.SchemaStore
	meter Meter
	limit int

	mu     sync.Mutex
	byID   map[schemas.ID]*list.Element
	byGUID map[schemas.GUID]*list.Element
	recent list.List // of *cached, most recently used first
	bytes  int
	// epoch counts the times the cache was emptied. What was read in an earlier epoch is not added,
	// because it may have been deleted.
	epoch uint64

	purges  schemas.Revision // Response.Purged of the last successful poll
	polled  time.Time        // when the last poll ended, even if it failed
	polling chan struct{}    // closed when the poll in progress ends; nil if there is none
}

func newCache(store exchange.SchemaStore, meter Meter, limit int) *cache {
	return &cache{
		store: store, meter: meter, limit: limit,
		byID: map[schemas.ID]*list.Element{}, byGUID: map[schemas.GUID]*list.Element{},
	}
}

// validate must precede lookups. It waits at most pollTimeout, and returns the epoch to pass to put.
func (c *cache) validate() (epoch uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	age := time.Since(c.polled)
	if age > pollInterval && c.polling == nil {
		c.polling = make(chan struct{})
		go c.poll()
	}
	if polling := c.polling; age > maxCacheAge {
		c.mu.Unlock()
		<-polling
		c.mu.Lock()
	}
	return c.epoch
}

// poll empties the cache if anything was deleted permanently. If the coordinator is unavailable,
// the entries stay. A response that comes after pollTimeout still counts.
func (c *cache) poll() {
	responded := make(chan struct{})
	c.store.Schemas(&schemas.GetSubject{}, func(resp schemas.Response) {
		defer close(responded)
		c.mu.Lock()
		defer c.mu.Unlock()
		if resp.Err == nil && resp.Purged != c.purges {
			c.purges = resp.Purged
			c.clearLocked()
		}
	})
	select {
	case <-responded:
	case <-time.After(pollTimeout):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.polling)
	c.polled, c.polling = time.Now(), nil
}

func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clearLocked()
}

func (c *cache) clearLocked() {
	c.byID, c.byGUID = map[schemas.ID]*list.Element{}, map[schemas.GUID]*list.Element{}
	c.recent.Init()
	c.bytes = 0
	c.epoch++
	c.meter.CacheSize(0)
}

// get returns the entry of an ID, or nil.
func (c *cache) get(id schemas.ID) *cached {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.use(c.byID[id])
}

// peek is get without an effect on the metrics or the order of eviction.
func (c *cache) peek(id schemas.ID) *cached {
	c.mu.Lock()
	defer c.mu.Unlock()
	if element := c.byID[id]; element != nil {
		return element.Value.(*cached)
	}
	return nil
}

// getByGUID returns the entry of a GUID, or nil.
func (c *cache) getByGUID(guid schemas.GUID) *cached {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.use(c.byGUID[guid])
}

func (c *cache) use(element *list.Element) *cached {
	c.meter.CacheLookup(element != nil)
	if element == nil {
		return nil
	}
	c.recent.MoveToFront(element)
	return element.Value.(*cached)
}

// put adds or replaces an entry that was read after validate returned epoch.
func (c *cache) put(epoch uint64, e *cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if epoch != c.epoch {
		return
	}
	if old := c.byID[e.schema.ID]; old != nil {
		c.remove(old)
	}
	element := c.recent.PushFront(e)
	c.byID[e.schema.ID], c.byGUID[e.schema.GUID] = element, element
	for c.bytes += e.size(); c.bytes > c.limit; {
		c.remove(c.recent.Back())
	}
	c.meter.CacheSize(c.bytes)
}

func (c *cache) remove(element *list.Element) {
	e := c.recent.Remove(element).(*cached)
	delete(c.byID, e.schema.ID)
	if c.byGUID[e.schema.GUID] == element { // imports can give a GUID several IDs
		delete(c.byGUID, e.schema.GUID)
	}
	c.bytes -= e.size()
}
