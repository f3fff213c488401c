package schemacheck

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"

	"troupe/partitions/schemas"
	"troupe/simulation/oracle"
)

// History checks the registry's responses against each other. It uses only what clients
// observe, and assumes that a write without a response may take effect at any later time.
//
// If one response arrived before another request was sent, each difference between them needs a
// write that may have taken effect in between.
type History struct {
	violate func(*oracle.Violation)
	clock   int // counts requests and responses

	hashes   map[schemas.ID]schemas.Hash
	schemas  map[schemas.ID]schemas.Schema
	subjects map[string]*subjectHistory
	names    []string                 // of subjects, in order of first use
	creators map[schemas.Hash][]*Call // the registrations and imports of each schema
}

// subjectHistory has the writes to a subject that were not rejected, and the latest observations of
// each version number.
type subjectHistory struct {
	name     string
	writes   []*Call
	versions map[int32][]versionObservation
}

// keptObservations is how many observations of a version are compared with later ones.
const keptObservations = 8

// unanswered is the end of a call that may still take effect.
const unanswered = math.MaxInt

// Call is a request and the interval in which it took effect.
type Call struct {
	client     string
	request    schemas.Request
	begin, end int
	// result has the versions that an acknowledged write returned.
	result []schemas.Version
	// gone is when the version that it registered or imported was first known to be gone, or 0.
	gone int
}

// versionObservation is the state of a version during a call. Its ID is 0 if it did not exist.
type versionObservation struct {
	schemas.Version
	call *Call
}

func (o versionObservation) String() string {
	switch {
	case o.ID == 0:
		return "missing"
	case o.Deleted:
		return fmt.Sprintf("soft-deleted with ID %d", o.ID)
	}
	return fmt.Sprintf("live with ID %d", o.ID)
}

// New returns an empty history that reports to violate.
func New(violate func(*oracle.Violation)) *History {
	return &History{
		violate: violate, hashes: map[schemas.ID]schemas.Hash{}, schemas: map[schemas.ID]schemas.Schema{},
		subjects: map[string]*subjectHistory{}, creators: map[schemas.Hash][]*Call{},
	}
}

// Hash covers what a broker's hash covers, which excludes the IDs of the references.
func Hash(s *schemas.Schema) schemas.Hash {
	b := []byte(s.Text)
	for _, ref := range s.References {
		b = fmt.Appendf(b, "\x00%s\x00%d", ref.Subject, ref.Version)
	}
	return sha256.Sum256(b)
}

func (h *History) subject(name string) *subjectHistory {
	if h.subjects[name] == nil {
		h.subjects[name] = &subjectHistory{name: name, versions: map[int32][]versionObservation{}}
		h.names = append(h.names, name)
	}
	return h.subjects[name]
}

// Forget drops the history of an empty subject. No write then explains a version that returns.
func (h *History) Forget(subject string) {
	for _, w := range slices.Clone(h.subject(subject).writes) {
		h.Rejected(w)
		if _, added := w.Target(); added != nil && len(h.creators[added.Hash]) == 0 {
			delete(h.creators, added.Hash)
		}
	}
	delete(h.subjects, subject)
	h.names = slices.DeleteFunc(h.names, func(name string) bool { return name == subject })
}

// Subjects returns the subjects in order of first use.
func (h *History) Subjects() []string { return h.names }

// Schema returns the schema that a response has shown for an ID.
func (h *History) Schema(n schemas.ID) (s schemas.Schema, known bool) {
	s, known = h.schemas[n]
	return s, known
}

// Request returns the call's request.
func (c *Call) Request() schemas.Request { return c.request }

// Target returns the subject whose versions the call may change, or "", and the schema that it may add.
func (c *Call) Target() (subject string, added *schemas.Schema) {
	switch req := c.request.(type) {
	case *schemas.Register:
		return req.Subject, &req.Schema
	case *schemas.Import:
		return req.Subject, &req.Schema
	case *schemas.Delete:
		return req.Subject, nil
	}
	return "", nil
}

// Sent records a request.
func (h *History) Sent(client string, req schemas.Request) *Call {
	h.clock++
	c := &Call{client: client, request: req, begin: h.clock, end: unanswered}
	name, added := c.Target()
	if name != "" {
		s := h.subject(name)
		s.writes = append(s.writes, c)
	}
	if added != nil {
		h.creators[added.Hash] = append(h.creators[added.Hash], c)
	}
	return c
}

// Rejected records that a request has changed nothing.
func (h *History) Rejected(c *Call) {
	isCall := func(other *Call) bool { return other == c }
	name, added := c.Target()
	if name != "" {
		h.subjects[name].writes = slices.DeleteFunc(h.subjects[name].writes, isCall)
	}
	if added != nil {
		h.creators[added.Hash] = slices.DeleteFunc(h.creators[added.Hash], isCall)
	}
}

// Succeeded records and checks a response without an error.
func (h *History) Succeeded(c *Call, resp schemas.Response) {
	h.clock++
	c.end, c.result = h.clock, resp.Versions
	for _, s := range resp.Schemas {
		h.checkSchema(c, s)
	}
	for _, v := range resp.Versions {
		h.checkID(c, v.ID, v.Hash)
	}
	switch req := c.request.(type) {
	case *schemas.Register:
		h.checkAdded(c, schemas.Version{Subject: req.Subject, Hash: req.Schema.Hash})
	case *schemas.Import:
		h.checkAdded(c, schemas.Version{Subject: req.Subject, Hash: req.Schema.Hash, ID: req.Schema.ID, Number: req.Version})
	case *schemas.Delete:
		for _, v := range resp.Versions {
			if req.Permanent {
				v = schemas.Version{Subject: v.Subject, Number: v.Number}
			}
			h.observe(c, v)
		}
	case *schemas.GetSubject:
		h.observeSubject(c, h.subject(req.Subject))
	case *schemas.Export:
		h.observeExport(c, !resp.More)
	case *schemas.GetSchemas:
		for _, n := range req.IDs {
			found := slices.ContainsFunc(resp.Schemas, func(s schemas.Schema) bool { return s.ID == n })
			if found || !resp.More {
				h.observeID(c, n, found)
			}
		}
	}
}

// checkID checks that an ID has always stood for the same schema.
func (h *History) checkID(c *Call, n schemas.ID, hash schemas.Hash) {
	if before, known := h.hashes[n]; known && before != hash {
		h.violate(oracle.NewViolation("schema-id-reused",
			"%s got schema ID %d for the schema with hash %x, but it stood for the one with hash %x before",
			c.client, n, hash[:4], before[:4]))
	}
	h.hashes[n] = hash
}

// checkSchema is checkID for a whole schema, including the IDs that it refers to.
func (h *History) checkSchema(c *Call, s schemas.Schema) {
	h.checkID(c, s.ID, s.Hash)
	if Hash(&s) != s.Hash {
		h.violate(oracle.NewViolation("schema-changed", "%s got %.40q with references %+v for schema ID %d, "+
			"which no client sent with that hash", c.client, s.Text, s.References, s.ID))
	}
	if before, known := h.schemas[s.ID]; known && !slices.Equal(before.References, s.References) {
		h.violate(oracle.NewViolation("schema-id-reused", "%s got the references %+v for schema ID %d, which had %+v before",
			c.client, s.References, s.ID, before.References))
	}
	h.schemas[s.ID] = s
}

// checkAdded checks the response to a registration or an import. want's ID and Number may be 0.
func (h *History) checkAdded(c *Call, want schemas.Version) {
	got := c.result[0]
	if got.Subject != want.Subject || got.Hash != want.Hash || want.ID != 0 && got.ID != want.ID ||
		want.Number != 0 && got.Number != want.Number {
		h.violate(oracle.NewViolation("schema-changed", "%s asked to add %+v, but was acknowledged %+v", c.client, want, got))
	}
	h.observe(c, got)
}

// CheckBasis checks an acknowledged registration against the versions that its revision came with.
// Unless another call may have added the schema, it must directly follow them.
func (h *History) CheckBasis(c *Call, basis []schemas.Version) {
	got, want := c.result[0], int32(1)
	if len(basis) > 0 {
		want = basis[len(basis)-1].Number + 1
	}
	shared := slices.ContainsFunc(h.creators[got.Hash], func(other *Call) bool {
		name, _ := other.Target()
		return other != c && name == got.Subject
	})
	if got.Number != want && !shared {
		h.violate(oracle.NewViolation("schema-stale", "%s registered version %d of %s with the revision at which %d was next",
			c.client, got.Number, got.Subject, want))
	}
}

// observeExport records the first page of an export. In a long run, that may not be all of it.
func (h *History) observeExport(c *Call, complete bool) {
	if !complete {
		for _, v := range c.result {
			h.observe(c, v)
		}
		return
	}
	for _, name := range h.names {
		h.observeSubject(c, h.subjects[name])
	}
}

// observeSubject records a response that has all versions of a subject.
func (h *History) observeSubject(c *Call, s *subjectHistory) {
	missing := slices.Sorted(maps.Keys(s.versions))
	for _, v := range c.result {
		if v.Subject == s.name {
			h.observe(c, v)
			missing = slices.DeleteFunc(missing, func(n int32) bool { return n == v.Number })
		}
	}
	for _, n := range missing {
		h.observe(c, schemas.Version{Subject: s.name, Number: n})
	}
}

// observe compares the state of a version with its earlier ones, and records it.
func (h *History) observe(c *Call, v schemas.Version) {
	s, now := h.subject(v.Subject), versionObservation{v, c}
	earlier := s.versions[v.Number]
	if earlier == nil {
		earlier = []versionObservation{{schemas.Version{Number: v.Number}, &Call{client: "the empty registry"}}}
	}
	for _, before := range slices.Backward(earlier) {
		if before.call.end > c.begin {
			continue
		}
		if invariant := s.unexplained(before, now); invariant != "" {
			h.violate(oracle.NewViolation(invariant, "version %d of %s was %v for %s and then %v for %s, "+
				"but no write in between explains that", v.Number, s.name, before, before.call.client, now, c.client))
		}
	}
	s.versions[v.Number] = append(earlier[max(0, len(earlier)+1-keptObservations):], now)
	for _, w := range s.writes {
		if w.gone == 0 && w.end < c.begin && w.returned(v.Number) && w.result[0].ID != v.ID {
			w.gone = c.end
		}
	}
}

// observeID checks the result of a lookup by ID against the versions that have, or had, the ID.
func (h *History) observeID(c *Call, n schemas.ID, found bool) {
	if found {
		if !slices.ContainsFunc(h.creators[h.hashes[n]], func(w *Call) bool { return w.gone == 0 || w.gone > c.begin }) {
			h.violate(oracle.NewViolation("schema-resurrected",
				"%s found schema ID %d after all of its versions were deleted permanently", c.client, n))
		}
		return
	}
	for _, name := range h.names {
		s := h.subjects[name]
		for _, number := range slices.Sorted(maps.Keys(s.versions)) {
			for _, before := range s.versions[number] {
				if before.ID == n && before.call.end < c.begin && !s.mayBeRemoved(before) {
					h.violate(oracle.NewViolation("schema-lost", "version %d of %s was %v for %s and was not deleted "+
						"permanently, but %s did not find that ID", number, name, before, before.call.client, c.client))
				}
			}
		}
	}
}

// unexplained returns the invariant that a change of a version violates, or "".
func (s *subjectHistory) unexplained(before, now versionObservation) string {
	switch {
	case before.ID == now.ID && before.Deleted == now.Deleted:
		return ""
	case before.ID == now.ID && now.Deleted:
		if !s.mayBeSoftDeleted(before) {
			return "schema-lost"
		}
		return ""
	case before.ID != 0 && !s.mayBeRemoved(before):
		switch now.ID {
		case 0:
			return "schema-lost"
		case before.ID:
			return "schema-resurrected"
		}
		return "schema-version-reused"
	case now.ID != 0 && !s.since(before, func(w *Call) bool { return w.mayAdd(now.Version) }):
		return "schema-resurrected"
	}
	return ""
}

// since reports whether a write that matches may have taken effect after an observation.
func (s *subjectHistory) since(o versionObservation, matches func(*Call) bool) bool {
	return slices.ContainsFunc(s.writes, func(w *Call) bool {
		return w.end > o.call.begin && w != o.call && matches(w)
	})
}

func (s *subjectHistory) mayBeSoftDeleted(o versionObservation) bool {
	return o.Deleted || s.since(o, func(w *Call) bool { return w.mayDelete(o.Number, false) })
}

func (s *subjectHistory) mayBeRemoved(o versionObservation) bool {
	return s.mayBeSoftDeleted(o) &&
		s.since(o, func(w *Call) bool { return w.mayDelete(o.Number, true) || w.mayReplace(o.Version) })
}

// returned reports whether the response has a version.
func (c *Call) returned(number int32) bool {
	return slices.ContainsFunc(c.result, func(v schemas.Version) bool { return v.Number == number })
}

func (c *Call) mayAdd(v schemas.Version) bool {
	_, added := c.Target()
	return added != nil && added.Hash == v.Hash && (c.end == unanswered || c.returned(v.Number))
}

func (c *Call) mayDelete(number int32, permanently bool) bool {
	req, ok := c.request.(*schemas.Delete)
	if !ok || req.Permanent != permanently {
		return false
	}
	if c.end != unanswered {
		return c.returned(number)
	}
	return req.Version == number || req.Version == schemas.AllVersions || req.Version == schemas.LatestVersion
}

// mayReplace reports whether the call may have registered the schema of v again, which removes v if
// that is soft-deleted.
func (c *Call) mayReplace(v schemas.Version) bool {
	req, ok := c.request.(*schemas.Register)
	return ok && req.Schema.Hash == v.Hash && (c.end == unanswered || c.result[0].Number > v.Number)
}
