package registry

import (
	"slices"
	"strings"
	"time"

	"troupe/partitions/schemas"
)

// maxUsesAge is how long the versions that use a schema are cached.
const maxUsesAge = time.Minute

// findUse returns a readable version that has a schema, in the subject that the request names if it
// names one. It returns the zero Version rather than an error, because clients need only the schema.
func (c *call) findUse(id schemas.ID) schemas.Version {
	epoch, e := c.cache.validate(), c.cache.peek(id)
	if e == nil {
		return schemas.Version{}
	}
	v, age := c.chooseUse(e.uses), time.Since(e.usesRead)
	if age < maxCacheAge || v.Number != 0 && age < maxUsesAge || c.admit() != nil {
		return v
	}
	updated, done := *e, make(chan schemas.Response, 1)
	c.broker.Schemas(&schemas.ListVersions{ID: id}, func(resp schemas.Response) { done <- resp })
	select {
	case resp := <-done:
		if resp.Err == nil {
			updated.uses = resp.Versions
		}
	case <-time.After(pollTimeout):
	}
	updated.usesRead = time.Now()
	c.cache.put(epoch, &updated)
	return c.chooseUse(updated.uses)
}

// chooseUse prefers live versions.
func (c *call) chooseUse(uses []schemas.Version) (chosen schemas.Version) {
	subject := strings.TrimPrefix(c.query.Get("subject"), defaultContextPrefix)
	for _, v := range slices.Backward(uses) {
		if (subject == "" || v.Subject == subject) && c.mayRead(v.Subject) {
			if chosen = v; !v.Deleted {
				break
			}
		}
	}
	return chosen
}
