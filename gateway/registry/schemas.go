package registry

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/schema"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
)

// schemaResponse describes a schema and, if Subject is set, one of its versions.
type schemaResponse struct {
	Subject    string          `json:"subject,omitempty"`
	Version    int32           `json:"version,omitempty"`
	ID         schemas.ID      `json:"id"`
	GUID       string          `json:"guid"`
	Type       string          `json:"schemaType"`
	References []reference     `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
	Schema     string          `json:"schema"`
	Created    id.Timestamp    `json:"ts,omitempty"`
	Deleted    bool            `json:"deleted,omitempty"`
	MaxID      schemas.ID      `json:"maxId,omitempty"`
	Aliases    []string        `json:"aliases,omitempty"`
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

func referencesOf(s *schemas.Schema) (all []reference) {
	for _, r := range s.References {
		all = append(all, reference{r.Name, r.Subject, r.Version})
	}
	return all
}

// describe returns the response for a schema in the requested format. v is zero if the request
// names no version.
func (c *call) describe(s *schemas.Schema, v schemas.Version) (*schemaResponse, error) {
	resp := &schemaResponse{
		Subject: v.Subject, Version: v.Number, Created: v.Created, Deleted: v.Deleted,
		ID: s.ID, GUID: s.GUID.String(), Type: s.Type, Schema: s.Text, References: referencesOf(s),
		Metadata: json.RawMessage(s.Metadata), RuleSet: json.RawMessage(s.RuleSet),
	}
	var err error
	switch format := strings.ToLower(c.query.Get("format")); {
	case format == "serialized" && s.Type == string(schema.Protobuf):
		var e *cached
		e, err = c.render(s)
		resp.Schema = e.serialized
	case format == "resolved" && s.Type == string(schema.Avro) && len(s.References) > 0:
		err = errorf(http.StatusUnprocessableEntity, "format=resolved is not supported for schemas with references")
	}
	return resp, err
}

// describeVersion loads the schema of a version and describes both.
func (c *call) describeVersion(v schemas.Version) (*schemaResponse, error) {
	e, err := c.load(v.ID)
	if err != nil {
		return nil, err
	}
	return c.describe(e.schema, v)
}

// pathSchema returns the schema whose ID is in the path, if the client may read it. The parameter
// subject does not matter here: deserializers only guess it, and IDs are global.
func (c *call) pathSchema() (*schemas.Schema, error) {
	n, err := strconv.ParseInt(c.id, 10, 32)
	if err != nil || n < 1 {
		return nil, errorf(codeSchemaNotFound, "Schema %.40s not found: an ID is a positive integer", c.id)
	}
	e, err := c.load(schemas.ID(n))
	if err != nil {
		return nil, err
	}
	return e.schema, c.requireSchema(e)
}

func (c *call) getSchema() (any, error) {
	s, err := c.pathSchema()
	if err != nil {
		return nil, err
	}
	var resp struct {
		*schemaResponse
		Deleted bool `json:"deleted"` // even if false
	}
	v := c.findUse(s.ID)
	resp.Deleted = v.Deleted
	if resp.schemaResponse, err = c.describe(s, v); err != nil || !c.flag("fetchMaxId") {
		return resp, err
	}
	global, err := c.store(&schemas.GetSubject{})
	resp.MaxID = global.NextID - 1
	return resp, err
}

func (c *call) getSchemaText() (any, error) {
	s, err := c.pathSchema()
	if err != nil {
		return nil, err
	}
	resp, err := c.describe(s, schemas.Version{})
	return rawText(resp.Schema), err
}

func (c *call) pathGUID() (schemas.GUID, error) {
	guid, err := schemas.ParseGUID(c.id)
	if err != nil {
		return guid, errorf(codeSchemaNotFound, "Schema %.64s not found: it is not a GUID", c.id)
	}
	return guid, nil
}

func (c *call) getSchemaByGUID() (any, error) {
	guid, err := c.pathGUID()
	if err != nil {
		return nil, err
	}
	c.cache.validate()
	e := c.cache.getByGUID(guid)
	if e == nil || !c.mayReadCached(e) {
		readable, err := c.readableIDs()
		if err != nil {
			return nil, err
		}
		e = readable[0]
	}
	return c.describe(e.schema, schemas.Version{})
}

// readableIDs returns the schemas that have the path's GUID and that the client may read. There is
// at least one. Imports can give a GUID several IDs.
func (c *call) readableIDs() (readable []*cached, err error) {
	guid, err := c.pathGUID()
	if err != nil {
		return nil, err
	}
	resp, err := c.store(&schemas.FindGUID{GUID: guid})
	if errors.Is(err, schemas.ErrSchemaNotFound) {
		err = errSchemaNotFound(guid)
	}
	for _, id := range resp.IDs {
		var e *cached
		if e, err = c.load(id); err != nil {
			return nil, err
		}
		if err = c.requireSchema(e); err == nil {
			readable = append(readable, e)
		}
	}
	if len(readable) == 0 {
		return nil, err
	}
	return readable, nil
}

func (c *call) listGUIDIDs() (any, error) {
	type contextID struct {
		Context string     `json:"context"`
		ID      schemas.ID `json:"id"`
	}
	readable, err := c.readableIDs()
	ids := make([]contextID, len(readable))
	for i, e := range readable {
		ids[i] = contextID{defaultContext, e.schema.ID}
	}
	return ids, err
}

type subjectVersion struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// usages returns the selected versions that use the path's schema, in subjects that the client may read.
func (c *call) usages() (all []subjectVersion, err error) {
	s, err := c.pathSchema()
	if err != nil {
		return nil, err
	}
	err = c.eachVersion(schemas.ListVersions{ID: s.ID}, func(v schemas.Version) {
		if c.selects(v.Deleted) && c.mayRead(v.Subject) {
			all = append(all, subjectVersion{v.Subject, v.Number})
		}
	})
	return all, err
}

func (c *call) listSchemaVersions() (any, error) {
	all, err := c.usages()
	if err != nil {
		return nil, err
	}
	return paginate(c, all)
}

func (c *call) listSchemaSubjects() (any, error) {
	all, err := c.usages()
	if err != nil {
		return nil, err
	}
	subjects := make([]string, len(all))
	for i, v := range all {
		subjects[i] = v.Subject
	}
	return paginate(c, slices.Compact(subjects))
}

// listSchemas lists versions with their schemas, ordered by subject and version.
func (c *call) listSchemas() (any, error) {
	if err := c.acquire(c.lists); err != nil {
		return nil, err
	}
	c.cleanups = append(c.cleanups, func() { <-c.lists }) // after the response is encoded
	var versions []schemas.Version
	latestOnly := c.flag("latestOnly")
	var aliases map[string][]string
	var err error
	prefix := c.subjectPrefix()
	req := schemas.ListVersions{Prefix: prefix}
	if c.flag("aliases") {
		if aliases, err = c.aliasesOf(prefix); err != nil {
			return nil, err
		}
		req.Prefix = ""
	}
	err = c.eachVersion(req, func(v schemas.Version) {
		switch last := len(versions) - 1; {
		case !strings.HasPrefix(v.Subject, prefix) && aliases[v.Subject] == nil:
		case !c.selects(v.Deleted) || !c.mayRead(v.Subject):
		case latestOnly && last >= 0 && versions[last].Subject == v.Subject:
			versions[last] = v
		default:
			versions = append(versions, v)
		}
	})
	if ruleType := c.query.Get("ruleType"); err == nil && ruleType != "" {
		versions, err = c.withRuleType(versions, ruleType)
	}
	if err == nil {
		versions, err = paginate(c, versions)
	}
	if err != nil {
		return nil, err
	}
	return c.describeVersions(versions, aliases)
}

// describeVersions describes the versions whose schemas still exist, up to maxListBytes.
func (c *call) describeVersions(versions []schemas.Version, aliases map[string][]string) ([]*schemaResponse, error) {
	uses := map[schemas.ID]int{}
	var ids []schemas.ID
	for _, v := range versions {
		if uses[v.ID]++; uses[v.ID] == 1 {
			ids = append(ids, v.ID)
		}
	}
	loaded, size := map[schemas.ID]*schemas.Schema{}, 0
	for i := 0; i < len(versions) && size <= maxListBytes; i++ {
		for _, alias := range aliases[versions[i].Subject] {
			size += stringOverhead + len(alias)
		}
	}
	err := c.loadEach(ids, func(s *schemas.Schema) bool {
		loaded[s.ID] = s
		size += uses[s.ID] * (&cached{schema: s}).size()
		return size <= maxListBytes
	})
	if err != nil {
		return nil, err
	}
	if size > maxListBytes {
		return nil, errorf(http.StatusRequestEntityTooLarge, "the response would exceed the limit of %d MiB; "+
			"request fewer schemas with offset and limit, or subjectPrefix", maxListBytes>>20)
	}
	if err := c.reserve(c.held, encodedFactor*size); err != nil {
		return nil, err
	}
	all := make([]*schemaResponse, 0, len(versions))
	for _, v := range versions {
		if s := loaded[v.ID]; s != nil {
			resp, err := c.describe(s, v)
			if err != nil {
				return nil, err
			}
			resp.Aliases = aliases[v.Subject]
			all = append(all, resp)
		}
	}
	return all, nil
}
