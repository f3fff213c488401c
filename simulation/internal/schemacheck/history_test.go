package schemacheck

import (
	"cmp"
	"testing"

	"troupe/partitions/schemas"
	"troupe/simulation/oracle"
)

// schemaScript writes a history of version 1 of one subject.
type schemaScript struct{ *History }

func scriptedSchema(text string, n schemas.ID) schemas.Schema {
	s := schemas.Schema{ID: n, Text: text}
	s.Hash = Hash(&s)
	return s
}

func scriptedVersion(text string, n schemas.ID, deleted bool) []schemas.Version {
	return []schemas.Version{{Subject: "s", Number: 1, ID: n, Hash: scriptedSchema(text, n).Hash, Deleted: deleted}}
}

func (s schemaScript) ask(req schemas.Request, versions []schemas.Version) {
	s.Succeeded(s.Sent("client", req), schemas.Response{Versions: versions})
}

func (s schemaScript) register(text string, n schemas.ID) {
	s.ask(&schemas.Register{Subject: "s", Schema: scriptedSchema(text, 0)}, scriptedVersion(text, n, false))
}

func (s schemaScript) read(versions []schemas.Version) {
	s.ask(&schemas.GetSubject{Subject: "s"}, versions)
}

func (s schemaScript) lookUp(found ...schemas.Schema) {
	s.Succeeded(s.Sent("client", &schemas.GetSchemas{IDs: []schemas.ID{1}}), schemas.Response{Schemas: found})
}

func TestSchemaHistory(t *testing.T) {
	soft, hard := &schemas.Delete{Subject: "s", Version: 1}, &schemas.Delete{Subject: "s", Version: 1, Permanent: true}
	live, deleted := scriptedVersion("a", 1, false), scriptedVersion("a", 1, true)
	purge := func(s schemaScript) { s.ask(soft, deleted); s.ask(hard, deleted) }
	// Each history begins with the registration of schema "a" with ID 1.
	for _, tt := range []struct {
		name, want string
		run        func(s schemaScript)
	}{
		{"version is reused after a permanent delete", "", func(s schemaScript) { purge(s); s.register("b", 2) }},
		{"ID is reused after a permanent delete", "schema-id-reused", func(s schemaScript) { purge(s); s.register("b", 1) }},
		{"version is reused after a soft delete", "schema-version-reused", func(s schemaScript) {
			s.ask(soft, deleted)
			s.register("b", 2)
		}},
		{"version is missing", "schema-lost", func(s schemaScript) { s.read(nil) }},
		{"version is soft-deleted", "schema-lost", func(s schemaScript) { s.read(deleted) }},
		{"ID is missing after a soft delete", "schema-lost", func(s schemaScript) { s.ask(soft, deleted); s.lookUp() }},
		{"unanswered deletes take effect late", "", func(s schemaScript) {
			s.Sent("other", soft)
			s.Sent("other", hard)
			s.read(live)
			s.read(nil)
			s.lookUp()
		}},
		{"rejected delete takes effect", "schema-lost", func(s schemaScript) {
			s.Rejected(s.Sent("other", soft))
			s.read(deleted)
		}},
		{"soft delete is undone", "schema-resurrected", func(s schemaScript) { s.ask(soft, deleted); s.read(live) }},
		{"version is back", "schema-resurrected", func(s schemaScript) { purge(s); s.read(deleted) }},
		{"ID is back", "schema-resurrected", func(s schemaScript) { purge(s); s.lookUp(scriptedSchema("a", 1)) }},
		{"read is concurrent with the deletes", "", func(s schemaScript) {
			read := s.Sent("other", &schemas.GetSubject{Subject: "s"})
			purge(s)
			s.Succeeded(read, schemas.Response{Versions: live})
		}},
		{"pages are incomplete", "", func(s schemaScript) {
			s.Succeeded(s.Sent("client", &schemas.Export{}), schemas.Response{More: true})
			s.Succeeded(s.Sent("client", &schemas.GetSchemas{IDs: []schemas.ID{1}}), schemas.Response{More: true})
		}},
		{"text is changed", "schema-changed", func(s schemaScript) {
			s.lookUp(schemas.Schema{ID: 1, Hash: live[0].Hash, Text: "b"})
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := ""
			s := schemaScript{New(func(v *oracle.Violation) { got = cmp.Or(got, v.Invariant) })}
			s.register("a", 1)
			tt.run(s)
			if got != tt.want {
				t.Errorf("got the violation %q, want %q", got, tt.want)
			}
		})
	}
}
