package registry

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"troupe/partitions"
	"troupe/partitions/schemas"
)

func unavailable(schemas.Request) error { return partitions.ErrUnavailable }

func TestCacheOutlivesTheCoordinatorButNotADelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		guid := decodeStored[schemaResponse](f.ok("POST /subjects/s/versions", body(`"int"`))).GUID
		f.ok("POST /subjects/t/versions", body(`"long"`))
		reader := f.otherBroker().as("ann", "read subject *")
		reader.ok("GET /schemas/ids/1", "")

		f.broker.setIntercept(unavailable)
		reader.fails("GET /schemas/ids/2", "", codeTimeout, "coordinator")
		reader.ok("GET /schemas/ids/1", "")
		reader.ok("GET /schemas/guids/"+guid, "")

		f.broker.setIntercept(nil)
		f.ok("DELETE /subjects/s", "")
		f.ok("DELETE /subjects/s?permanent=true", "")
		<-time.After(maxCacheAge + time.Millisecond)
		reader.fails("GET /schemas/ids/1", "", codeSchemaNotFound)
		reader.fails("GET /schemas/guids/"+guid, "", codeSchemaNotFound)
	})
}

func TestCacheIsBounded(t *testing.T) {
	c := newCache(newFixture(t).broker, noMeter{}, 3*entryOverhead)
	epoch := c.validate()
	entry := func(id schemas.ID) *cached {
		return &cached{schema: &schemas.Schema{ID: id, GUID: schemas.GUID{byte(id)}}}
	}
	for id := range schemas.ID(10) {
		c.put(epoch, entry(id))
		c.put(epoch, entry(id))
		c.get(0)
	}
	if len(c.byID) != 3 || len(c.byGUID) != 3 || c.get(0) == nil || c.get(9) == nil {
		t.Errorf("the cache holds %v", c.byID)
	}
	c.clear()
	if c.put(epoch, entry(1)); c.get(1) != nil {
		t.Error("a schema that was read before a delete was cached after it")
	}
}

func TestWaitingRequestsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.ok("POST /subjects/s/versions", body(`"int"`))
		f.ok("GET /schemas/ids/1", "")
		f.broker.setIntercept(unavailable)
		var waiting sync.WaitGroup
		for i := range maxPendingRequests {
			waiting.Go(func() { f.fails(fmt.Sprint("GET /schemas/ids/", i+2), "", codeTimeout) })
		}
		synctest.Wait()
		f.fails("GET /subjects", "", codeTooManyRequests, "limit")
		f.ok("GET /schemas/ids/1", "")
		f.registry.Close()
		waiting.Wait()
		synctest.Wait()
		if n, bytes := len(f.registry.pending), f.registry.memory.Load().Used(); n != 0 || bytes != 0 {
			t.Errorf("%d requests with %d bytes are still pending", n, bytes)
		}
	})
}
