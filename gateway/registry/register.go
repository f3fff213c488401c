package registry

import (
	"errors"
	"strings"

	"troupe/gateway/schema"
	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// register adds a schema to a subject, or returns the version that has it already.
func (c *call) register() (any, error) {
	requireWrite := func(subject string) error { return c.require(catalog.OperationWrite, subject) }
	if err := requireWrite(c.subject); err != nil {
		return nil, err
	}
	req, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	if req.ID > 0 {
		return retryIfStale(func() (any, error) { return c.importSchema(req) })
	}
	return retryIfStale(func() (any, error) {
		subject, err := c.pathSubject(requireWrite)
		if err != nil {
			return nil, err
		}
		return c.registerAt(*req, subject)
	})
}

// registerAt checks a schema against one revision of a subject, and registers it at that revision.
func (c *call) registerAt(req schemaRequest, subject *subjectState) (any, error) {
	completed := req
	if err := c.inheritDefinition(&completed, subject); err != nil {
		return nil, err
	}
	next, err := c.prepare(&completed, subject, false)
	if err != nil {
		return nil, err
	}
	if v, found, err := c.match(next, reusableVersions(&req, next, subject), maxComparedVersions); err != nil {
		return nil, err
	} else if found {
		return c.describeVersion(v)
	}
	if subject.mode != schemas.ModeReadWrite { // checked early, so that the error is not about compatibility
		return nil, errorf(codeNotPermitted, "subject '%s' is in %v mode, but assigning a new schema ID needs READWRITE",
			subject.name, subject.mode)
	}
	if err := req.RuleSet.validate(); err != nil {
		return nil, err
	}
	if err := c.validate(next); err != nil {
		return nil, err
	}
	problems, err := c.checkCompatibility(next, subject.config, subject.live(false))
	if err != nil {
		return nil, err
	}
	if len(problems) > 0 {
		return nil, errorf(codeIncompatible, "the schema is incompatible with an earlier schema of subject '%s' "+
			"(compatibility level %s): %s", subject.name, subject.config.Level, strings.Join(problems, "; "))
	}
	return c.addVersion(next, subject, req.Version)
}

// reusableVersions returns the versions that a registration may return instead of adding one, and
// sets the annotations that they must have.
func reusableVersions(req *schemaRequest, next *candidate, subject *subjectState) []schemas.Version {
	live, asGiven := subject.live(false), req.Schema != "" && !subject.config.annotates()
	switch {
	case req.Version > 0:
		return nil
	case req.Version == schemas.LatestVersion:
		if next.wanted.any = false; asGiven {
			next.wanted.preferred = []annotations{req.annotations()}
		}
		return live[max(len(live)-1, 0):]
	case asGiven:
		next.acceptGiven(req)
	}
	return live
}

// addVersion registers a checked schema. requested is schemaRequest.Version.
func (c *call) addVersion(next *candidate, subject *subjectState, requested int32) (any, error) {
	number := int32(1)
	if n := len(subject.versions); n > 0 {
		number += subject.versions[n-1].Number
	}
	if requested > 0 && requested != number {
		return nil, errorf(codeInvalidSchema, "the next version of subject '%s' is %d, not %d", subject.name, number,
			requested)
	}
	if requested != 0 || annotationsOf(next.Metadata, "").version != "" {
		next.Metadata = withVersion(next.Metadata, number)
	}
	next.identify()
	return commitWithFreeGUID(next, func() (any, error) {
		return c.commit("schema registered", subject.name,
			&schemas.Register{Subject: subject.name, Revision: subject.revision, Schema: next.Schema})
	})
}

// commitWithFreeGUID calls commit, and again with another GUID if an earlier release may have given
// this one to a text with other message indexes. See indexedHashOf.
func commitWithFreeGUID(n *candidate, commit func() (any, error)) (any, error) {
	result, err := commit()
	if !n.leadingMaps || !errors.Is(err, schemas.ErrConflict) {
		return result, err
	}
	marked := n.Schema
	marked.Text += indexesMark
	n.GUID = guidOf(&marked)
	return commit()
}

// inheritDefinition completes a request that has only metadata or rules with the latest version's schema.
func (c *call) inheritDefinition(req *schemaRequest, subject *subjectState) error {
	latest, err := subject.find(schemas.LatestVersion, false)
	if req.Schema != "" || !req.annotated() || err != nil {
		return nil
	}
	e, err := c.load(latest.ID)
	if err != nil {
		return err
	}
	req.Schema, req.Type, req.References = e.schema.Text, e.schema.Type, referencesOf(e.schema)
	return nil
}

// validate applies the strict rules for new schemas, which stored ones need not meet.
func (c *call) validate(next *candidate) error {
	if next.Type == string(schema.JSON) && len(next.Text) <= schema.MaxTextBytes {
		return nil // There are no further rules, and compiling is costly.
	}
	return c.parse(&next.Schema, schema.Parse, func(*schema.Schema) {})
}

// commit sends a Register, Import or Undelete request, and describes the resulting version.
func (c *call) commit(event, subject string, req schemas.Request) (*schemaResponse, error) {
	resp, err := c.storeChange(req, event, "subject", subject)
	if err != nil {
		return nil, err
	}
	v := resp.Versions[0]
	c.client.TellChange(event, "subject", v.Subject, "version", v.Number, "id", int32(v.ID))
	return c.describe(&resp.Schemas[0], v)
}

// importSchema stores a schema with its given ID and text, even if it cannot be parsed. IDs belong to
// the whole registry, so choosing one needs a permission on the cluster.
func (c *call) importSchema(req *schemaRequest) (any, error) {
	if err := c.requireCluster(catalog.OperationAlter); err != nil {
		return nil, err
	}
	s, err := c.resolve(req, true)
	if err != nil {
		return nil, err
	}
	s.ID, s.Metadata, s.RuleSet = req.ID, mergeMetadata(req.Metadata), mergeRuleSets(req.RuleSet)
	rendered := &candidate{Schema: s} // hashed like a registered schema, so that serializers find it
	err = c.parse(&s, schema.ParseStored, func(p *schema.Schema) {
		rendered.Text, rendered.leadingMaps = p.Text(), p.HasLeadingMaps()
	})
	if err != nil && codeOf(err) != codeInvalidSchema {
		return nil, err
	}
	rendered.identify()
	commit := func() (any, error) {
		s.Hash, s.GUID = rendered.Hash, rendered.GUID
		resp, err := c.commit("schema imported", c.subject, &schemas.Import{
			Subject: c.subject, Version: max(req.Version, 0), Schema: s, Deleted: req.Deleted, Created: max(req.Created, 0),
		})
		if err == nil && resp.Deleted && !req.Deleted {
			return c.commit("schema version undeleted", c.subject,
				&schemas.Undelete{Subject: c.subject, Version: resp.Version, ID: resp.ID})
		}
		return resp, err
	}
	if req.GUID == "" {
		return commitWithFreeGUID(rendered, commit)
	}
	if rendered.GUID, err = schemas.ParseGUID(req.GUID); err != nil {
		return nil, err
	}
	return commit()
}

// lookUp returns the version of a subject that has a schema.
func (c *call) lookUp() (any, error) {
	subject, err := c.pathSubject(func(subject string) error { return c.requireVersion(subject, 0) })
	if err != nil {
		return nil, err
	}
	req, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	versions := subject.live(c.flag("deleted"))
	if len(versions) == 0 {
		return nil, errSubjectNotFound(subject.name)
	}
	next, err := c.prepare(req, subject, true)
	if err != nil {
		return nil, err
	}
	next.acceptGiven(req)
	v, found, err := c.match(next, versions, len(versions))
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, errorf(codeSchemaNotFound, "Schema not found in subject '%s'", subject.name)
	}
	if err := c.requireVersion(subject.name, v.Number); err != nil {
		return nil, err
	}
	return c.describeVersion(v)
}
