package registry

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"troupe/gateway/schema"
	"troupe/partitions/schemas"
)

const asProtobuf, asJSON = `"schemaType":"PROTOBUF"`, `"schemaType":"JSON"`

func (f fixture) generated(name string) string {
	f.t.Helper()
	b, err := os.ReadFile("../schema/testdata/generated/" + name)
	if err != nil {
		f.t.Fatal(err)
	}
	return string(b)
}

// finds expects a lookup and a registration to return an ID.
func (f fixture) finds(subject, query, body string, id int) {
	f.t.Helper()
	f.ok("POST /subjects/"+subject+query, body, fmt.Sprintf(`"id":%d,`, id))
	f.ok("POST /subjects/"+subject+"/versions"+query, body, fmt.Sprintf(`"id":%d,`, id))
}

func TestGeneratedAvroClassFindsItsFile(t *testing.T) {
	for mode, id := range map[string]string{"READWRITE": `"id":0`, "IMPORT": `"id":2`} {
		f := newFixture(t)
		f.ok("POST /subjects/a/versions", body(f.generated("address.avsc")))
		f.ok("PUT /mode/c", `{"mode":"`+mode+`"}`)
		f.ok("POST /subjects/c/versions",
			body(f.generated("customer.avsc"), id, `"references":[{"name":"geo.Address","subject":"a","version":1}]`))
		class := f.generated("customer_java.txt")
		f.otherBroker().finds("c", "", body(class), 2)
		f.fails("POST /subjects/c", body(strings.Replace(class, "1.5", "1.6", 1)), codeSchemaNotFound)
	}
}

func TestLookupComparesAllVersions(t *testing.T) {
	f := newFixture(t)
	for i := range maxComparedVersions + 1 {
		f.ok("POST /subjects/s/versions", body(fmt.Sprintf(`{"title":"t","maximum":%d.50}`, i), asJSON))
	}
	f.ok("POST /subjects/s", body(`{"title":"t","maximum":0.5}`, asJSON), `"id":1,`)
	f.fails("POST /subjects/s", body(`{"maximum":7.5,"title":"t"}`, asJSON), codeSchemaNotFound)
	f.finds("s", "?normalize=true", body(`{"maximum":7.5,"title":"t"}`, asJSON), 8)
}

func TestOtherMessageIndexesGetAnotherID(t *testing.T) {
	f := newFixture(t)
	file, java := body(f.generated("order.proto"), asProtobuf), body(f.generated("order_java.txt"), asProtobuf)
	f.ok("POST /subjects/s/versions", file, `"id":1`, "map<")
	f.fails("POST /subjects/s", java, codeSchemaNotFound)
	f.ok("POST /subjects/s/versions", java, `"id":2`, "message LabelsEntry")
	f.finds("s", "", file, 1)
	f.finds("s", "", body(f.generated("order_python.txt"), asProtobuf), 2)
	f.finds("s", "?normalize=true", java, 1)
}

// TestHashesOfEarlierReleases stores a text as release 680d66ca did: with the hash and GUID of its
// rendering, which never spelled out a map entry.
func TestHashesOfEarlierReleases(t *testing.T) {
	const rendered = "syntax = \"proto3\";\nmessage M {\n  map<string, string> a = 1;\n  message N {\n  }\n}\n"
	const spelled = `syntax = "proto3"; message M { repeated AEntry a = 1;
		message AEntry { option map_entry = true; string key = 1; string value = 2; } message N {} }`
	for stored, other := range map[string]string{rendered: spelled, spelled: rendered} {
		f := newFixture(t)
		s := schemas.Schema{ID: 1, Type: string(schema.Protobuf), Text: rendered}
		s.Hash, s.GUID = hashOf(&s), guidOf(&s)
		s.Text = stored
		f.broker.Schemas(&schemas.Import{Subject: "s", Schema: s, AnyMode: true}, func(schemas.Response) {})
		f.fails("POST /subjects/s", body(other, asProtobuf), codeSchemaNotFound)
		f.ok("POST /subjects/t/versions", body(other, asProtobuf), `"id":2`)
		f.ok("POST /subjects/s/versions", body(other, asProtobuf), `"id":2`)
		f.finds("s", "", body(stored, asProtobuf), 1)
		f.returns("GET /schemas/ids/1/schema", stored)
		if stored == rendered {
			f.ok("POST /subjects/u/versions", body(stored, asProtobuf), `"id":1`)
		}
	}
}

func TestExplicitVersions(t *testing.T) {
	f := newFixture(t)
	const register = "POST /subjects/s/versions"
	f.ok(register, body(`"int"`))
	f.ok(register, body(`"int"`, `"version":-1`), `"id":1`)
	f.fails(register, body(`"int"`, `"version":3`), codeInvalidSchema, "is 2, not 3")
	f.ok(register, body(`"int"`, `"version":2`), `"id":2`, `"confluent:version":"2"`)
	f.ok(register, body(`"int"`, `"version":-1`), `"id":2`)
	f.finds("s", "", body(`"int"`), 1)
	f.finds("s", "", body(`"int"`, `"metadata":{"properties":{"confluent:version":"2"}}`), 2)
	f.ok(register, body(`"long"`), `"confluent:version":"3"`)
	f.ok(register, `{"ruleSet":{"domainRules":[{"name":"r","type":"CEL"}]}}`, `"id":4`)
	f.finds("s", "", body(`"long"`), 4)
}
