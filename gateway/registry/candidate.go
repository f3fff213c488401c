package registry

import (
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/schema"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
)

// schemaRequest is the body of a registration, lookup or compatibility test.
type schemaRequest struct {
	Schema     string      `json:"schema"`
	Type       string      `json:"schemaType"`
	References []reference `json:"references"`
	Metadata   *metadata   `json:"metadata"`
	RuleSet    ruleSet     `json:"ruleSet"`
	// Version is the number that a new version must get, schemas.LatestVersion for the next, or 0.
	Version int32 `json:"version"`

	// These are refused, because a dropped tag could leave a field unencrypted.
	AddTags    []struct{} `json:"schemaTagsToAdd"`
	RemoveTags []struct{} `json:"schemaTagsToRemove"`

	// Only imports use these.
	ID      schemas.ID   `json:"id"`
	GUID    string       `json:"guid"`
	Created id.Timestamp `json:"ts"`
	Deleted bool         `json:"deleted"`
}

// annotated reports whether the request has metadata or rules of its own.
func (r *schemaRequest) annotated() bool { return r.Metadata != nil || r.RuleSet != nil }

func (r *schemaRequest) annotations() annotations {
	return annotationsOf(mergeMetadata(r.Metadata), mergeRuleSets(r.RuleSet))
}

// decodeSchema reads the request's body and checks its limits.
func (c *call) decodeSchema() (*schemaRequest, error) {
	req := new(schemaRequest)
	if err := c.decode(req); err != nil {
		return nil, err
	}
	t, err := schema.ParseType(req.Type)
	switch {
	case err != nil:
		return nil, errorf(codeInvalidSchema, "%v", err)
	case len(req.AddTags)+len(req.RemoveTags) > 0:
		return nil, errorf(codeInvalidSchema, "schemaTagsToAdd and schemaTagsToRemove are not supported: edit the text")
	case len(req.Schema) > schema.MaxTextBytes:
		return nil, errorf(codeSchemaTooLarge, "the schema has %d bytes, which exceeds the limit of %d",
			len(req.Schema), schema.MaxTextBytes)
	case len(req.References) > schema.MaxReferences:
		return nil, errorf(codeInvalidSchema, "the schema has %d references, which exceeds the limit of %d",
			len(req.References), schema.MaxReferences)
	}
	req.Type, req.Version = string(t), max(req.Version, schemas.LatestVersion)
	return req, nil
}

// resolve returns a request's schema, with its text as given and the IDs of its references.
// deleted allows references to soft-deleted versions.
func (c *call) resolve(req *schemaRequest, deleted bool) (schemas.Schema, error) {
	s := schemas.Schema{Type: req.Type, Text: req.Schema}
	if strings.TrimSpace(s.Text) == "" {
		return s, errorf(codeInvalidSchema, `the schema is empty: send its text as a string in the field "schema"`)
	}
	for _, r := range req.References {
		name, err := parseSubject(r.Subject)
		if err != nil || r.Name == "" || r.Version == 0 || r.Version < schemas.LatestVersion {
			return s, errorf(codeInvalidSchema, "invalid reference %.300q: it needs a name, a valid subject and a "+
				"version", r.Name)
		}
		// Otherwise a reference would give the client access to any subject.
		if err := c.requireVersion(name, r.Version); err != nil {
			return s, err
		}
		subject, err := c.readSubject(name)
		if err != nil {
			return s, err
		}
		v, err := subject.find(r.Version, deleted)
		if err != nil {
			return s, errorf(codeInvalidSchema, "invalid reference %.300q: %v", r.Name, err)
		}
		s.References = append(s.References, schemas.Reference{Name: r.Name, Subject: name, Version: v.Number, ID: v.ID})
	}
	return s, nil
}

// candidate is a request's schema, as it would be registered in a subject.
type candidate struct {
	schemas.Schema
	parsed *schema.Schema // nil if invalid is set
	// invalid is the parser's error. Such a schema can still match one that was imported.
	invalid     error
	normalized  bool
	leadingMaps bool // see schema.Schema.HasLeadingMaps
	// matching has the hashes of the versions that count as the same definition.
	matching    []schemas.Hash
	fingerprint schema.Fingerprint // zero until it is needed
	wanted      wantedAnnotations
}

// identify sets the hash and GUID.
func (n *candidate) identify() {
	n.Hash, n.GUID = indexedHashOf(n.Schema, n.leadingMaps), guidOf(&n.Schema)
}

// prepare parses a request's schema leniently, so that it can match an imported one.
func (c *call) prepare(req *schemaRequest, subject *subjectState, deleted bool) (*candidate, error) {
	given, err := c.resolve(req, deleted)
	if err != nil {
		return nil, err
	}
	if err := c.annotate(&given, req, subject); err != nil {
		return nil, err
	}
	normalize := c.flag("normalize") || subject.config.Normalize != nil && *subject.config.Normalize
	merged := annotationsOf(given.Metadata, given.RuleSet)
	merged.version = req.annotations().version // An inherited number selects nothing.
	next := &candidate{Schema: given, normalized: normalize, wanted: wantedAnnotations{
		preferred: []annotations{merged}, any: !req.annotated(),
	}}
	addHashes := func() {
		next.matching = append(next.matching, hashOf(&next.Schema), indexedHashOf(next.Schema, next.leadingMaps))
	}
	err = c.parse(&given, schema.ParseStored, func(p *schema.Schema) {
		next.parsed, next.Text, next.leadingMaps = p, p.Text(), p.HasLeadingMaps()
		addHashes()
		if normalize {
			next.Text, next.References = p.Normalized(), sortedByName(given.References)
			addHashes()
		}
	})
	if err != nil && codeOf(err) == codeInvalidSchema {
		next.invalid, err = err, nil
		addHashes()
	}
	if normalize && next.leadingMaps { // A serializer that normalizes counts messages in the normalized text.
		err = c.parse(&next.Schema, schema.ParseStored, func(p *schema.Schema) { next.parsed = p })
	}
	return next, err
}

// acceptGiven lets the candidate match a version with just the request's annotations, which lacks
// what the config and the latest version add.
func (n *candidate) acceptGiven(req *schemaRequest) {
	if req.annotated() {
		n.wanted.preferred = append(n.wanted.preferred, req.annotations())
	}
}

// annotate sets a schema's metadata and rules. Each comes from the request or else from the subject's
// latest version, and is merged with the defaults and overrides in the config.
func (c *call) annotate(s *schemas.Schema, req *schemaRequest, subject *subjectState) error {
	own, rules := req.Metadata, req.RuleSet
	if latest, err := subject.find(schemas.LatestVersion, false); err == nil && (own == nil || rules == nil) {
		e, err := c.load(latest.ID)
		if err != nil {
			return err
		}
		if own == nil {
			own = decodeStored[*metadata](e.schema.Metadata)
		}
		if rules == nil {
			rules = decodeStored[ruleSet](e.schema.RuleSet)
		}
	}
	s.Metadata = mergeMetadata(subject.config.DefaultMetadata, own, subject.config.OverrideMetadata)
	s.RuleSet = mergeRuleSets(subject.config.DefaultRuleSet, rules, subject.config.OverrideRuleSet)
	return nil
}

func sortedByName(references []schemas.Reference) []schemas.Reference {
	return slices.SortedStableFunc(slices.Values(references),
		func(a, b schemas.Reference) int { return cmp.Compare(a.Name, b.Name) })
}

// definitionHashBytes is the length of a hash's first part.
const definitionHashBytes = 16

// hashOf returns a schema's identity. Hashes are stored, so this must not change. The first part
// alone finds a schema for a serializer, which does not know its metadata and rules.
//
//	+-----------------------------------+-------------------------------+
//	| SHA-256 of type, text, references | SHA-256 of metadata, rule set |
//	| first 16 bytes                    | first 16 bytes                |
//	+-----------------------------------+-------------------------------+
//
// Each string is preceded by its decimal length and a colon. A reference is its name, its subject,
// and its decimal version and a semicolon.
func hashOf(s *schemas.Schema) (h schemas.Hash) {
	definition := sha256.New()
	fmt.Fprintf(definition, "%d:%s%d:%s", len(s.Type), s.Type, len(s.Text), s.Text)
	for _, r := range s.References {
		fmt.Fprintf(definition, "%d:%s%d:%s%d;", len(r.Name), r.Name, len(r.Subject), r.Subject, r.Version)
	}
	annotations := sha256.Sum256(fmt.Appendf(nil, "%d:%s%d:%s", len(s.Metadata), s.Metadata, len(s.RuleSet), s.RuleSet))
	copy(h[:definitionHashBytes], definition.Sum(nil))
	copy(h[definitionHashBytes:], annotations[:])
	return h
}

// indexesMark is appended to a text to give it another hash or GUID. No valid text ends with it.
const indexesMark = "\x00indexes"

// indexedHashOf returns the hash to store. Earlier releases hashed an imported Protobuf text with its
// map entries hidden. With leading maps, a plain hash can therefore belong to a text with other
// message indexes, whose ID the coordinator must not reuse.
func indexedHashOf(s schemas.Schema, leadingMaps bool) schemas.Hash {
	if leadingMaps {
		s.Text += indexesMark
	}
	return hashOf(&s)
}

// guidOf returns the GUID of a new schema: the MD5 of its parts. Types other than Avro are included,
// because one text can be valid in two formats. The coordinator rejects a collision.
func guidOf(s *schemas.Schema) schemas.GUID {
	b := []byte(s.Text)
	for _, r := range s.References {
		b = binary.BigEndian.AppendUint32(append(append(b, r.Name...), r.Subject...), uint32(r.Version))
	}
	b = append(append(b, s.Metadata...), s.RuleSet...)
	if s.Type != string(schema.Avro) {
		b = append(b, s.Type...)
	}
	return md5.Sum(b)
}
