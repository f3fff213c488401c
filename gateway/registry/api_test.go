package registry

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/schema"
	"troupe/partitions"
	"troupe/partitions/schemas"
)

func TestEqualSchemasShareAnID(t *testing.T) {
	f := newFixture(t)
	first := f.ok("POST /subjects/a/versions?normalize=False", body(`"string"`), `"id":1`, `"version":1`)
	f.ok("POST /subjects/a/versions", body(` {"type": "string"}`), first)
	f.ok("POST /subjects/b%2Fc.proto/versions", body(`{"type":"string"}`), `"id":1`, `"subject":"b/c.proto"`)
	f.ok("POST /subjects/:.:a", "\ufeff"+body(`"string"`), first)
	spaced := strings.Join(strings.Split(body(`"string"`), ""), "\x00")
	f.ok("POST /subjects/a", "\xff\xfe"+spaced+"\x00", first) // UTF-16
	f.ok("POST /subjects/a", "\xfe\xff\x00"+spaced, first)
	f.returns("GET //subjects/", `["a","b/c.proto"]`)
	f.returns("GET /schemas/ids/1/schema?subject=other", `"string"`)
	f.ok("GET /schemas/guids/"+decodeStored[schemaResponse](first).GUID, "", `"id":1`)

	const reordered, sorted = `{"type":"object","title":"t"}`, `{"title":"t","type":"object"}`
	f.ok("POST /subjects/j/versions?normalize=True", body(reordered, `"schemaType":"JSON"`), `"id":2`)
	f.ok("POST /subjects/j/versions?normalize=true", body(sorted, `"schemaType":"JSON"`), `"id":2`)
	f.ok("PUT /config", `{"normalize":true}`)
	f.ok("POST /subjects/k/versions", body(reordered, `"schemaType":"JSON"`), `"id":2`)
	f.ok("GET /schemas/ids/1?fetchMaxId=true", "", `"maxId":2`)
	if n := strings.Count(f.audit.String(), "schema registered"); n != 4 {
		t.Errorf("%d registrations in the audit log, want 4:\n%s", n, f.audit)
	}
}

func TestHashIsStable(t *testing.T) {
	s := &schemas.Schema{
		Type: "AVRO", Text: `"int"`, Metadata: "m", RuleSet: "r",
		References: []schemas.Reference{{Name: "n", Subject: "s", Version: 2}},
	}
	if h := hashOf(s); hex.EncodeToString(h[:]) != "808907f03babd6a782c21f8b8944e8fb59b10c129fb34ee28ad77ad44c7e12bd" {
		t.Errorf("the hash changed to %x", h)
	}
}

func TestCompatibilityLevels(t *testing.T) {
	// Each history ends with the schema that is tested.
	histories := []struct {
		schemas  []string
		accepted string
	}{
		{[]string{record(requiredA), record(requiredA, optionalB)},
			"BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE"},
		{[]string{record(requiredA), record(requiredA, requiredB)}, "FORWARD FORWARD_TRANSITIVE"},
		{[]string{record(requiredA, requiredB), record(requiredA)}, "BACKWARD BACKWARD_TRANSITIVE"},
		{[]string{record(optionalA), record(), record(stringA)}, "BACKWARD FORWARD FULL"},
	}
	f := newFixture(t)
	for i, h := range histories {
		for _, l := range levels {
			subject, last := fmt.Sprintf("%s%d", l, i), len(h.schemas)-1
			f.ok("PUT /config/"+subject, `{"compatibility":"none"}`, `{"compatibility":"NONE"}`)
			for _, s := range h.schemas[:last] {
				f.ok("POST /subjects/"+subject+"/versions", body(s))
			}
			f.ok("PUT /config/"+subject, `{"compatibility":"`+string(l)+`"}`)
			want := strings.Contains(" NONE "+h.accepted+" ", " "+string(l)+" ")
			f.ok("POST /compatibility/subjects/"+subject+"/versions", body(h.schemas[last]),
				fmt.Sprintf(`{"is_compatible":%t}`, want))
			if want {
				f.ok("POST /subjects/"+subject+"/versions", body(h.schemas[last]))
			} else {
				f.fails("POST /subjects/"+subject+"/versions", body(h.schemas[last]), 409, "version 1", string(l))
			}
		}
	}
	f.ok("POST /compatibility/subjects/FULL3/versions/1?verbose=true", body(record(stringA)), "false", "version 1")
	f.ok("POST /compatibility/subjects/FULL3/versions/2?verbose=true", body(record(stringA)), `true,"messages":[]`)
	f.ok("POST /compatibility/subjects/new/versions?verbose=true", body("{"), `false,"messages":["Invalid schema: `)
	f.ok("POST /compatibility/subjects/new/versions/latest", body(record()), "true")
	f.fails("POST /compatibility/subjects/FULL3/versions/9", body(record()), codeVersionNotFound)
}

func TestConcurrentRegistrationIsCheckedAgain(t *testing.T) {
	f := newFixture(t)
	other := f.otherBroker()
	f.ok("POST /subjects/s/versions", body(record()))
	f.broker.setIntercept(func(req schemas.Request) error {
		if _, ok := req.(*schemas.Register); ok {
			f.broker.setIntercept(nil)
			other.ok("POST /subjects/s/versions", body(record(optionalA)), `"version":2`)
		}
		return nil
	})
	f.fails("POST /subjects/s/versions", body(record(stringA)), 409, "version 2")
}

func TestDeletes(t *testing.T) {
	f := newFixture(t)
	f.ok("POST /subjects/s/versions", body(record()))
	f.ok("POST /subjects/s/versions", body(record(optionalA)))
	f.fails("DELETE /subjects/s/versions/2?permanent=true", "", codeVersionNotSoftDeleted)
	f.returns("DELETE /subjects/s/versions/latest", "2")
	f.fails("DELETE /subjects/s/versions/2", "", codeVersionSoftDeleted)
	f.fails("GET /subjects/s/versions/2", "", codeVersionNotFound)
	f.ok("GET /subjects/s/versions/2?deleted=true", "", `"deleted":true`)
	f.ok("GET /subjects/s/versions/latest?deleted=true", "", `"version":1`)
	f.ok("GET /schemas/ids/2", "")
	f.fails("POST /subjects/s", body(record(optionalA)), codeSchemaNotFound)
	f.ok("POST /subjects/s?deleted=true", body(record(optionalA)), `"version":2`)
	f.returns("GET /subjects/s/versions", "[1]")
	f.returns("GET /subjects/s/versions?deletedOnly=true", "[2]")
	f.returns("DELETE /subjects/s/versions/2?permanent=true", "2")
	f.fails("GET /schemas/ids/2", "", codeSchemaNotFound)

	f.fails("DELETE /subjects/s?permanent=true", "", codeSubjectNotSoftDeleted)
	f.returns("DELETE /subjects/s", "[1]")
	f.fails("DELETE /subjects/s", "", codeSubjectSoftDeleted)
	f.returns("GET /subjects", "[]")
	f.returns("GET /subjects?deleted=true", `["s"]`)
	f.fails("GET /subjects/s/versions", "", codeSubjectNotFound)
	f.returns("DELETE /subjects/s?permanent=true", "[1]")
	f.fails("DELETE /subjects/s", "", codeSubjectNotFound)
	f.ok("POST /subjects/s/versions", body(record(requiredB)), `"id":3`)
	if n := strings.Count(f.audit.String(), "schema versions deleted"); n != 4 {
		t.Errorf("%d deletes in the audit log, want 4", n)
	}
}

func TestReferences(t *testing.T) {
	f := newFixture(t)
	f.fails("POST /subjects/address/versions", body(address, toCity), codeInvalidSchema, `"City"`, "not found")
	f.registerChain()
	f.returns("GET /subjects/city/versions/latest/referencedby", "[2]")
	f.fails("DELETE /subjects/city", "", codeReferenced)

	const proto = `"schemaType":"PROTOBUF"`
	const references = `"references":[{"name":"a.proto","subject":"a","version":1}]`
	f.ok("POST /subjects/a/versions", body(`syntax = "proto3"; message A {}`, proto))
	f.ok("POST /subjects/b/versions", body(`syntax = "proto3"; import "a.proto"; message B { A a = 1; }`, proto, references))
	serialized := decodeStored[schemaResponse](f.ok("GET /schemas/ids/5?format=serialized", "")).Schema
	if strings.Contains(serialized, " ") {
		t.Errorf("not base64: %s", serialized)
	}
	f.ok("POST /subjects/b/versions", body(serialized, proto, references), `"id":5`, "message B")
}

func TestImport(t *testing.T) {
	f := newFixture(t)
	const guid, spaced = "01234567-89ab-cdef-0123-456789abcdef", `{ "type": "int" }`
	imported := body(spaced, `"id":70`, `"version":4`, `"guid":"`+guid+`"`, `"metadata":{"properties":{"k":"v"}}`)
	f.fails("POST /subjects/s/versions", imported, codeNotPermitted)
	f.ok("PUT /mode", `{"mode":"IMPORT"}`)
	f.ok("POST /subjects/s/versions", imported, `"id":70`, `"version":4`)
	f.returns("GET /schemas/ids/70/schema", spaced)
	f.returns("GET /schemas/guids/"+guid+"/ids", `[{"context":".","id":70}]`)
	f.ok("POST /subjects/s/versions", body(`"int"`), `"id":70`) // a producer that is running during the import
	f.fails("POST /subjects/s/versions", body(`"long"`), codeNotPermitted, "IMPORT")
	f.fails("POST /subjects/t/versions", body(`"long"`, `"id":70`), codeNotPermitted)
	f.ok("POST /subjects/t/versions", body(`no schema`, `"id":5`))
	f.ok("POST /subjects/t", body(`no schema`), `"id":5`)
	const proto = `"schemaType":"PROTOBUF"`
	f.ok("POST /subjects/p/versions", body(`syntax="proto3"; message M { int32 b=2; oneof o { int32 a=1; } }`, proto, `"id":6`))
	f.ok("POST /subjects/p", body(`syntax="proto3"; message M { oneof o { int32 a=1; } int32 b=2; }`, proto), `"id":6`)
	f.fails("POST /subjects/p", body(`syntax="proto3"; message M { int32 a=1; int32 b=2; }`, proto), codeSchemaNotFound)

	f.returns("DELETE /mode", `{"mode":"IMPORT"}`)
	f.ok("POST /subjects/s/versions", body(`"long"`), `"id":71`, `"version":5`)
	f.fails("POST /subjects/t/versions", body(`"long"`), 409, "cannot be parsed")
	f.fails("PUT /mode", `{"mode":"IMPORT"}`, codeNotPermitted)
	f.ok("PUT /mode/s", `{"mode":"readonly"}`, "READONLY")
	f.ok("POST /subjects/s/versions", body(`"long"`), `"id":71`)
	f.fails("POST /subjects/s/versions", body(`"string"`), codeNotPermitted, "READONLY")
}

func TestConfig(t *testing.T) {
	f := newFixture(t)
	f.returns("GET /config", `{"compatibilityLevel":"BACKWARD"}`)
	f.fails("GET /config/s", "", codeConfigNotFound)
	f.fails("GET /mode/s", "", codeModeNotFound)
	f.ok("PUT /config", `{"compatibility":"FULL"}`)
	f.returns("GET /config/s?defaultToGlobal=true", `{"compatibilityLevel":"FULL"}`)
	f.ok("PUT /config/s", `{"compatibility":"FORWARD"}`)
	f.ok("PUT /config/s", `{"normalize":true}`)
	f.returns("DELETE /config/s", `{"compatibilityLevel":"FORWARD","normalize":true}`)
	f.fails("DELETE /config/s", "", codeSubjectNotFound)

	f.ok("PUT /config/old", `{"alias":"s"}`)
	f.ok("POST /subjects/old/versions", body(`"int"`), `"subject":"s"`)
	f.fails("DELETE /subjects/old", "", codeSubjectNotFound)
}

func TestMetadataAndRules(t *testing.T) {
	f := newFixture(t)
	f.ok("PUT /config", `{"compatibilityGroup":"major","defaultMetadata":{"properties":{"major":"1","owner":"x"}},`+
		`"overrideRuleSet":{"domainRules":[{"name":"r","type":"CEL","expr":"forced"}]}}`)
	f.ok("POST /subjects/s/versions", body(`"int"`, `"metadata":{"properties":{"owner":"y"}}`,
		`"ruleSet":{"domainRules":[{"name":"r","type":"CEL"},{"name":"own","type":"CEL"}]}`),
		`{"properties":{"major":"1","owner":"y"}}`,
		`{"domainRules":[{"name":"own","type":"CEL"},{"expr":"forced","name":"r","type":"CEL"}]}`)
	f.ok("POST /subjects/s/versions", body(`"long"`), `"version":2`, `"owner":"y"`, `"own"`)
	f.fails("POST /subjects/s/versions", body(`"string"`), 409)
	f.ok("POST /subjects/s/versions", body(`"string"`, `"metadata":{"properties":{"major":"2"}}`), `"version":3`)
	f.ok("POST /subjects/s/versions", `{"metadata":{"properties":{"major":"3"}}}`, `"version":4`, `string`)
	f.ok("POST /subjects/s/versions", body(`"int"`), `"version":1`) // a serializer knows no metadata
	f.ok("GET /subjects/s/metadata?key=major&value=1", "", `"version":2`)
	f.fails("GET /subjects/s/metadata?key=major&value=9", "", codeSchemaNotFound)
}

func TestListsArePaged(t *testing.T) {
	f := newFixture(t)
	f.registerChain()
	f.ok("POST /subjects/city/versions", body(strings.Replace(city, "[]", "["+optionalA+"]", 1)))
	f.returns("GET /subjects?offset=1&limit=1", `["city"]`)
	f.returns("GET /subjects?subjectPrefix=:*:o&limit=-1", `["orders-value"]`)
	for query, want := range map[string]string{
		"": "[2 1 4 3]", "latestOnly=true": "[2 4 3]", "offset=1&limit=2": "[1 4]", "subjectPrefix=c": "[1 4]", "offset=9": "[]",
	} {
		var ids []schemas.ID
		for _, s := range decodeStored[[]schemaResponse](f.ok("GET /schemas?"+query, "")) {
			ids = append(ids, s.ID)
		}
		if fmt.Sprint(ids) != want {
			t.Errorf("%s: got IDs %v, want %s", query, ids, want)
		}
	}
}

func TestInvalidRequests(t *testing.T) {
	f := newFixture(t)
	const register = "POST /subjects/s/versions"
	for _, c := range []struct {
		request, body string
		code          int
		message       string
	}{
		{"GET /exporters", "", 404, "no endpoint"},
		{"PUT /subjects", "", 405, "GET"},
		{"GET subjects", "", 400, "path"},
		{"GET /subjects?limit=x", "", 400, "limit"},
		{"GET /subjects/:.other:s/versions", "", codeInvalidSubject, "contexts"},
		{"GET /subjects/a%00b/versions", "", codeInvalidSubject, ""},
		{"GET /subjects/s/versions/0", "", codeInvalidVersion, "latest"},
		{"GET /schemas/ids/4294967297", "", codeSchemaNotFound, ""},
		{"GET /schemas/guids/1", "", codeSchemaNotFound, "GUID"},
		{"PUT /config", `{"compatibilityLevel":"FULL"}`, codeInvalidLevel, `"compatibility"`},
		{"PUT /config", `{"compatibility":"SOME"}`, codeInvalidLevel, "FULL_TRANSITIVE"},
		{"PUT /mode", `{}`, codeInvalidMode, "READONLY"},
		{register, body(`"int"`, `"schemaTagsToAdd":[{"tags":["PII"]}]`), codeInvalidSchema, "schemaTagsToAdd"},
		{register, "", 422, "body"},
		{register, `{"schema":`, 400, "JSON"},
		{register, "{\x00}\x00", 400, "UTF-16"},
		{register, `{"schema":{"type":"int"}}`, 400, "must be a string"},
		{register, record(), codeInvalidSchema, `"schema"`},
		{register, body(`"nothing"`), codeInvalidSchema, "nothing"},
		{register, body(record(`{"name":"a","type":"int","default":"x"}`)), codeInvalidSchema, "default"},
		{register, body(`"int"`, `"schemaType":"XML"`), codeInvalidSchema, "XML"},
		{register, body(`"int"`, `"ruleSet":{"domainRules":[{}]}`), codeInvalidRuleSet, "name"},
		{register, body(strings.Repeat(" ", schema.MaxTextBytes+1)), codeSchemaTooLarge, "limit"},
		{register, strings.Repeat(" ", maxBodyBytes+1), 413, "limit"},
	} {
		f.fails(c.request, c.body, c.code, c.message)
	}
	f.returns("GET /subjects?deleted=true", "[]")

}

func TestOnlySafeRequestsAreRetried(t *testing.T) {
	f := newFixture(t)
	attempts := 0
	f.broker.setIntercept(func(req schemas.Request) error {
		switch req.(type) {
		case *schemas.Register, *schemas.Delete:
			if attempts++; attempts%2 == 1 {
				return partitions.ErrOutcomeUnknown
			}
		}
		return nil
	})
	f.ok("POST /subjects/s/versions", body(`"int"`))
	f.fails("DELETE /subjects/s/versions/latest", "", codeTimeout)
}

// TestAssociationsAreEmpty checks the request with which serializers choose a topic's subject.
func TestAssociationsAreEmpty(t *testing.T) {
	newFixture(t).as("nobody").returns("GET /associations/resources/-/orders?resourceType=topic", `[]`)
}

func TestSchemaByIDNamesAReadableVersion(t *testing.T) {
	f := newFixture(t)
	f.ok("POST /subjects/a/versions", body(`"long"`))
	f.ok("POST /subjects/b/versions", body(`"int"`))
	f.ok("POST /subjects/b/versions", body(`"long"`))
	f.ok("GET /schemas/ids/1?subject=a", "", `"subject":"a","version":1`, `"deleted":false`)
	f.ok("GET /schemas/ids/1?subject=b", "", `"subject":"b","version":2`)
	ann := f.as("ann", "read subject a")
	ann.ok("GET /schemas/ids/1", "", `"subject":"a"`)
	ann.ok("GET /schemas/ids/1?subject=b", "", `{"id":1,`)
}

func TestListsByAliasAndRule(t *testing.T) {
	f := newFixture(t)
	f.ok("POST /subjects/a/versions", body(`"int"`))
	f.ok("POST /subjects/b/versions", body(`"int"`, `"ruleSet":{"domainRules":[{"name":"r","type":"CEL"}]}`))
	f.ok("PUT /config/old", `{"alias":"b"}`)
	f.ok("GET /schemas?subjectPrefix=o&aliases=true", "", `[{"subject":"b"`, `"aliases":["old"]`)
	f.ok("GET /schemas?ruleType=CEL&limit=1", "", `[{"subject":"b"`)
	f.as("ann", "read subject old").returns("GET /schemas?aliases=true", "[]")
}

func TestServerMetadata(t *testing.T) {
	f := newFixture(t)
	f.ok("GET /v1/metadata/id", "", `"kafka-cluster":"`+f.broker.state.Cluster.String())
	f.ok("GET /v1/metadata/version", "", `"version":"8.2.0"`)
	f.returns("GET /contexts?offset=1", "[]")
}
