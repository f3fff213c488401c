package registry

import (
	"slices"

	"troupe/gateway/schema"
	"troupe/partitions/schemas"
)

// load returns a schema from the cache or the coordinator.
func (c *call) load(id schemas.ID) (*cached, error) {
	epoch := c.cache.validate()
	if e := c.cache.get(id); e != nil {
		return e, nil
	}
	resp, err := c.store(&schemas.GetSchemas{IDs: []schemas.ID{id}})
	if err != nil {
		return nil, err
	}
	if len(resp.Schemas) == 0 {
		return nil, errSchemaNotFound(id)
	}
	e := &cached{schema: &resp.Schemas[0]}
	c.cache.put(epoch, e)
	return e, nil
}

// render returns a schema's entry with what is derived from parsing it, and caches that if the
// schema is cached.
func (c *call) render(s *schemas.Schema) (*cached, error) {
	epoch, e := c.cache.validate(), cached{schema: s}
	old := c.cache.peek(s.ID)
	if old != nil {
		if e = *old; e.fingerprint != (schema.Fingerprint{}) {
			return old, nil
		}
	}
	err := c.derive(&e)
	if err == nil && old != nil {
		c.cache.put(epoch, &e)
	}
	return &e, err
}

// derive sets the fields of an entry that come from parsing its schema.
func (c *call) derive(e *cached) error {
	if e.schema.Type == string(schema.JSON) {
		return c.work(func() (err error) {
			if e.fingerprint, err = schema.JSONFingerprint(e.schema.Text); err != nil {
				return errorf(codeInvalidSchema, "%v", err)
			}
			return nil
		})
	}
	return c.parse(e.schema, schema.ParseStored, func(p *schema.Schema) {
		if e.fingerprint = p.Fingerprint(); p.Type() == schema.Protobuf {
			e.serialized = p.Serialized()
		}
	})
}

// maxIDsAtOnce is the max number of IDs in one request to the coordinator.
const maxIDsAtOnce = 256

// loadEach calls visit for the schemas of the IDs that exist, in order, until it returns false. It
// bypasses the cache, so that a listing does not evict the schemas that consumers use.
func (c *call) loadEach(ids []schemas.ID, visit func(*schemas.Schema) bool) error {
	for len(ids) > 0 {
		some := ids[:min(len(ids), maxIDsAtOnce)]
		resp, err := c.store(&schemas.GetSchemas{IDs: some})
		if err != nil {
			return err
		}
		for i := range resp.Schemas {
			if !visit(&resp.Schemas[i]) {
				return nil
			}
		}
		if n := len(resp.Schemas); resp.More && n > 0 {
			some = some[:slices.Index(some, resp.Schemas[n-1].ID)+1]
		}
		ids = ids[len(some):]
	}
	return nil
}

// eachVersion calls visit for the versions that req selects, including soft-deleted ones.
func (c *call) eachVersion(req schemas.ListVersions, visit func(schemas.Version)) error {
	for {
		page := req // the coordinator may still hold the previous request
		resp, err := c.store(&page)
		if err != nil {
			return err
		}
		for _, v := range resp.Versions {
			visit(v)
			req.AfterSubject, req.AfterVersion = v.Subject, v.Number
		}
		if !resp.More {
			return nil
		}
	}
}

// eachSubject calls visit for the subjects with a prefix, including those that have only settings.
func (c *call) eachSubject(prefix string, visit func(schemas.Subject)) error {
	for after, more := "", true; more; {
		resp, err := c.store(&schemas.ListSubjects{Prefix: prefix, After: after})
		if err != nil {
			return err
		}
		for _, s := range resp.Subjects {
			visit(s)
			after = s.Name
		}
		more = resp.More
	}
	return nil
}

// source returns a schema with all that it refers to, ready for parsing.
func (c *call) source(s *schemas.Schema) (schema.Source, error) {
	t, err := schema.ParseType(s.Type)
	if err != nil {
		return schema.Source{}, errorf(codeInvalidSchema, "%v", err)
	}
	loader := sourceLoader{call: c, sources: map[schemas.ID]*schema.Source{}}
	references, err := loader.references(s)
	return schema.Source{Type: t, Text: s.Text, References: references}, err
}

// sourceLoader loads each referenced schema once, and stops at the parser's limits.
type sourceLoader struct {
	call    *call
	sources map[schemas.ID]*schema.Source
	bytes   int
}

func (l *sourceLoader) references(s *schemas.Schema) ([]schema.Reference, error) {
	references := make([]schema.Reference, len(s.References))
	for i, r := range s.References {
		if l.sources[r.ID] == nil {
			if err := l.add(r.ID); err != nil {
				return nil, err
			}
		}
		references[i] = schema.Reference{Name: r.Name, Source: l.sources[r.ID]}
	}
	return references, nil
}

func (l *sourceLoader) add(id schemas.ID) error {
	if len(l.sources) == schema.MaxReferences {
		return errorf(codeInvalidSchema, "the schema refers to more than %d schemas, directly or indirectly",
			schema.MaxReferences)
	}
	e, err := l.call.load(id)
	if err != nil {
		return err
	}
	if l.bytes += len(e.schema.Text); l.bytes > schema.MaxTotalBytes {
		return errorf(codeInvalidSchema, "the schema's references exceed the limit of %d MiB", schema.MaxTotalBytes>>20)
	}
	source := &schema.Source{Type: schema.Type(e.schema.Type), Text: e.schema.Text}
	l.sources[id] = source
	source.References, err = l.references(e.schema)
	return err
}

// parse parses a schema on a worker, and calls then there too. parser is schema.Parse or
// schema.ParseStored. An invalid schema is reported with codeInvalidSchema.
func (c *call) parse(s *schemas.Schema, parser func(schema.Source) (*schema.Schema, error),
	then func(*schema.Schema)) error {
	source, err := c.source(s)
	if err != nil {
		return err
	}
	return c.work(func() error {
		parsed, err := parser(source)
		if err != nil {
			return errorf(codeInvalidSchema, "%v", err)
		}
		then(parsed)
		return nil
	})
}
