package exchange

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/gateway/schema/wire"
	"troupe/partitions/schemas"
)

const (
	// schemaRefreshAge is the age from which using a subject's entry refreshes it in the background.
	schemaRefreshAge = 10 * time.Second
	// schemaMaxAge is the age from which an entry is no longer used. It bounds how long a deleted
	// version is accepted while the registry is available.
	schemaMaxAge = time.Minute
)

// subjectKey identifies the subject of a topic's keys or values.
type subjectKey struct {
	topic string
	part  *recordPart
}

// String returns the subject's name.
func (k subjectKey) String() string { return k.topic + "-" + k.part.name }

// schemaIDCache has the IDs of the live versions of the subjects that were recently validated
// against. It never caches that an ID is invalid, so a schema is accepted as soon as it is
// registered. The zero value is empty.
type schemaIDCache struct {
	mu       sync.Mutex
	subjects map[subjectKey]*subjectIDs
	swept    time.Duration // monotonic time at which old entries were last removed
}

type subjectIDs struct {
	ids   []schemas.ID             // ascending
	guids map[wire.GUID]schemas.ID // those that records have used; each value is in ids
	// loaded is when the request for ids was sent, and checked when the last refresh began. A refresh
	// that fails still counts, so producers keep writing while the registry is unavailable.
	loaded, checked time.Duration
}

func (e *subjectIDs) has(n schemas.ID) bool {
	_, found := slices.BinarySearch(e.ids, n)
	return found
}

// allows reports whether an ID is known to belong to a subject.
func (c *schemaIDCache) allows(b Broker, subject subjectKey, id wire.ID) bool {
	now := b.Now().Elapsed
	c.mu.Lock()
	e := c.subjects[subject]
	if e == nil || now-e.checked >= schemaMaxAge {
		c.mu.Unlock()
		return false
	}
	n := schemas.ID(id.Number)
	if n == 0 {
		n = e.guids[id.GUID]
	}
	allowed, refresh := e.has(n), now-e.checked >= schemaRefreshAge
	if refresh {
		e.checked = now
	}
	c.mu.Unlock()
	if refresh {
		c.loadSubject(b, subject, func([]schemas.ID, error) {})
	}
	return allowed
}

// load asks the registry whether an ID belongs to a subject, and caches what it learns.
func (c *schemaIDCache) load(b Broker, subject subjectKey, id wire.ID, done func(allowed bool, err error)) {
	c.loadSubject(b, subject, func(live []schemas.ID, err error) {
		if err != nil || id.Number != 0 {
			done(slices.Contains(live, schemas.ID(id.Number)), err)
			return
		}
		b.Schemas(&schemas.FindGUID{GUID: schemas.GUID(id.GUID)}, func(resp schemas.Response) {
			if resp.Err != nil && !errors.Is(resp.Err, schemas.ErrSchemaNotFound) {
				done(false, resp.Err)
				return
			}
			i := slices.IndexFunc(resp.IDs, (&subjectIDs{ids: live}).has)
			if i >= 0 {
				c.storeGUID(subject, id.GUID, resp.IDs[i])
			}
			done(i >= 0, nil)
		})
	})
}

// loadSubject reads and caches the IDs of a subject's live versions, in ascending order.
func (c *schemaIDCache) loadSubject(b Broker, subject subjectKey, done func([]schemas.ID, error)) {
	sent := b.Now().Elapsed
	b.Schemas(&schemas.GetSubject{Subject: subject.String()}, func(resp schemas.Response) {
		var live []schemas.ID
		for _, v := range resp.Versions {
			if !v.Deleted {
				live = append(live, v.ID)
			}
		}
		if slices.Sort(live); resp.Err == nil {
			c.store(subject, live, sent)
		}
		done(live, resp.Err)
	})
}

func (c *schemaIDCache) store(subject subjectKey, live []schemas.ID, sent time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sent-c.swept >= schemaMaxAge {
		c.swept = sent
		maps.DeleteFunc(c.subjects, func(_ subjectKey, e *subjectIDs) bool { return sent-e.checked >= schemaMaxAge })
	}
	if c.subjects == nil {
		c.subjects = map[subjectKey]*subjectIDs{}
	}
	e := c.subjects[subject]
	if e == nil {
		e = &subjectIDs{guids: map[wire.GUID]schemas.ID{}}
		c.subjects[subject] = e
	}
	if sent >= e.loaded {
		e.ids, e.loaded, e.checked = live, sent, max(sent, e.checked)
		maps.DeleteFunc(e.guids, func(_ wire.GUID, n schemas.ID) bool { return !e.has(n) })
	}
}

func (c *schemaIDCache) storeGUID(subject subjectKey, guid wire.GUID, n schemas.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.subjects[subject]; e != nil && e.has(n) {
		e.guids[guid] = n
	}
}
