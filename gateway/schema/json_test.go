package schema

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func openObject(properties string, more ...string) string {
	return keywords(append(more, `"type":"object"`, `"properties":{`+properties+`}`)...)
}

func closedObject(properties string, more ...string) string {
	return openObject(properties, append(more, `"additionalProperties":false`)...)
}

const (
	stringA = `"a":{"type":"string"}`
	stringB = `"b":{"type":"string"}`
)

func TestJSONValueEvolutions(t *testing.T) {
	checkEvolutions(t, JSON, unchanged, []evolution{
		{"annotations", `{"type":"string","title":"a"}`, `{"type":"string","description":"b","x-owner":1}`, ""},
		{"integer to number", `{"type":"integer"}`, `{"type":"number"}`, ""},
		{"number to integer", `{"type":"number"}`, `{"type":"integer"}`,
			"TYPE_CHANGED: the old schema allows number, but the new schema allows integer"},
		{"null removed", `{"type":["string","null"]}`, `{"type":"string"}`, "TYPE_CHANGED"},
		{"string relaxed", `{"type":"string","minLength":2,"maxLength":3,"pattern":"a","format":"date"}`, `{"type":"string","minLength":1,"maxLength":4}`, ""},
		{"maxLength", `{"type":"string"}`, `{"type":"string","maxLength":4}`, "MAX_LENGTH_DECREASED"},
		{"pattern", `{"pattern":"a"}`, `{"pattern":"b"}`, "PATTERN_CHANGED"},
		{"lookahead kept", `{"pattern":"^(?!x)","maxLength":1}`, `{"pattern":"^(?!x)"}`, ""},
		{"lookahead on an enum", `{"enum":["x"]}`, `{"pattern":"^(?!x)"}`, "VALUE_REMOVED"},
		{"format", `{"format":"date"}`, `{"format":"date-time"}`, "FORMAT_CHANGED"},
		{"number relaxed", `{"exclusiveMinimum":0,"maximum":5,"multipleOf":0.2}`, `{"minimum":0,"exclusiveMaximum":6,"multipleOf":0.1}`, ""},
		{"integer bounds", `{"type":"integer","exclusiveMinimum":0}`, `{"type":"integer","minimum":1}`, ""},
		{"draft 4 bounds", `{"minimum":0}`, `{"minimum":0,"exclusiveMinimum":true}`, "MINIMUM_INCREASED"},
		{"multipleOf", `{"multipleOf":2}`, `{"multipleOf":4}`, "MULTIPLE_OF_CHANGED"},
		{"enum extended", `{"const":"a"}`, `{"type":"string","enum":["b","a"]}`, ""},
		{"enum to string", `{"enum":["a","b"]}`, `{"type":"string","maxLength":1}`, ""},
		{"enum narrowed", `{"enum":["a","b"]}`, `{"enum":["a"]}`, `VALUE_REMOVED: the old schema allows "b"`},
		{"enum added", `{"type":"string"}`, `{"enum":["a"]}`, "ENUM_ADDED"},
		{"array relaxed", `{"items":{"type":"integer"},"minItems":2,"maxItems":2,"uniqueItems":true}`, `{"items":{"type":"number"},"minItems":1}`, ""},
		{"item added to closed tuple", `{"items":[{"type":"string"}],"additionalItems":false}`, `{"prefixItems":[{"type":"string"},{"type":"null"}],"items":false}`, ""},
		{"item added to open tuple", `{"items":[{}]}`, `{"items":[{},{"type":"null"}]}`, "[1]: ITEM_ADDED_TO_OPEN_CONTENT_MODEL"},
		{"item removed from closed tuple", `{"items":[{},{}],"additionalItems":false}`, `{"items":[{}],"additionalItems":false}`, "[1]: ITEM_REMOVED"},
		{"contains", `{"contains":{"const":1}}`, `{"contains":{"const":2}}`, "UNSUPPORTED_KEYWORD_CHANGED"},
	})
}

func TestJSONObjectEvolutions(t *testing.T) {
	const patterns = `"patternProperties":{"^s_":{"type":"string"}}`
	checkEvolutions(t, JSON, unchanged, []evolution{
		{"added to closed", closedObject(stringA), closedObject(stringA + "," + stringB), ""},
		{"added to open", openObject(stringA), openObject(stringA + "," + stringB),
			`b: PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL: the new schema restricts the property, but the old schema allows it ` +
				`with any value, because it does not set "additionalProperties": false`},
		{"unrestricted added to open", openObject(""), openObject(`"a":true,"b":{"title":"B"}`), ""},
		{"removed from open", openObject(stringA), openObject(""), ""},
		{"removed from closed", closedObject(stringA), closedObject(""), "a: PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"},
		{"false removed from closed", closedObject(`"a":false`), closedObject(""), ""},
		{"opened", closedObject(stringA), openObject(stringB), ""},
		{"closed", openObject(stringA), closedObject(stringA), "*: ADDITIONAL_PROPERTIES_REMOVED"},
		{"added under a pattern", closedObject("", patterns), closedObject(`"s_a":{"type":"string"}`, patterns), ""},
		{"removed under a pattern", closedObject(`"s_a":{"type":"string"}`, patterns), closedObject("", patterns), ""},
		{"pattern added", closedObject("", patterns), closedObject("", `"patternProperties":{"^s_":{"type":"string"},"^i_":{"type":"integer"}}`), ""},
		{"added under additionalProperties", openObject("", `"additionalProperties":{"type":"string"}`), openObject(stringA), ""},
		{"map values", `{"additionalProperties":{"type":"number"}}`, `{"additionalProperties":{"type":"integer"}}`, "*: TYPE_CHANGED"},
		{"no longer required", closedObject(stringA, `"required":["a"]`), closedObject(stringA), ""},
		{"required", closedObject(stringA), closedObject(stringA, `"required":["a"]`), "a: REQUIRED_PROPERTY_ADDED"},
		{"required with a default", closedObject(""), closedObject(`"a":{"type":"string","default":""}`, `"required":["a"]`), ""},
		{"dependency relaxed", `{"dependencies":{"a":["b","c"]},"minProperties":2}`, `{"dependentRequired":{"a":["b"]},"minProperties":1}`, ""},
		{"dependency added", `{}`, `{"dependencies":{"a":["b"]}}`, "a: DEPENDENCY_ADDED"},
		{"unevaluated as additional", openObject("", `"unevaluatedProperties":false`), openObject(stringA, `"unevaluatedProperties":false`), ""},
		{"dynamic anchor", `{"$schema":"https://json-schema.org/draft/2020-12/schema",` + dynamicList("string"),
			`{"$schema":"https://json-schema.org/draft/2020-12/schema",` + dynamicList("null"), "[]: UNSUPPORTED_KEYWORD_CHANGED"},
	})
}

// dynamicList is the rest of a schema in which only a dynamic anchor gives the items their type.
func dynamicList(item string) string {
	return `"$ref":"list","$defs":{"item":{"$dynamicAnchor":"T","type":"` + item + `"},
		"list":{"$id":"list","items":{"$dynamicRef":"#T"},"$defs":{"any":{"$dynamicAnchor":"T"}}}}}`
}

func TestJSONCombinatorEvolutions(t *testing.T) {
	event := func(kind string) string { return openObject(`"kind":{"const":"`+kind+`"}`, `"required":["kind"]`) }
	of := func(keyword string, branches ...string) string {
		return `"` + keyword + `":[` + strings.Join(branches, ",") + "]"
	}
	const text, integer, null = `{"type":"string"}`, `{"type":"integer"}`, `{"type":"null"}`
	a, b := openObject(stringA, `"required":["a"]`), openObject(stringB, `"required":["b"]`)
	tree := func(value string) string {
		return `"$ref":"#/definitions/N","definitions":{"N":` +
			closedObject(`"v":{"type":"`+value+`"},"children":{"type":"array","items":{"$ref":"#/definitions/N"}}`) + "}"
	}
	checkEvolutions(t, JSON, func(body string) string { return "{" + body + "}" }, []evolution{
		{"into a union", `"type":"string"`, of("oneOf", null, text), ""},
		{"types into a union", `"type":["string","null"]`, of("anyOf", text, null, integer), ""},
		{"union into types", of("oneOf", text, null), `"type":["null","string"]`, ""},
		{"branch removed", of("oneOf", text, null), of("oneOf", text), "VALUE_REMOVED: the old schema allows null"},
		{"branch replaced", of("anyOf", text, integer), of("anyOf", text, null), "UNION_NARROWED: the old schema allows integer"},
		{"discriminated branch added", of("oneOf", event("a"), event("b")), of("oneOf", event("c"), event("b"), event("a")), ""},
		{"closed branch added", of("oneOf", closedObject(stringA)), of("oneOf", closedObject(stringA), b), ""},
		{"overlapping branches reordered", of("oneOf", a, b), of("oneOf", b, null, a), ""},
		{"overlapping branch added", of("oneOf", a), of("oneOf", a, b), "ONE_OF_OVERLAP"},
		{"closed event extended", of("oneOf", closedObject(stringA), closedObject(stringB)),
			of("oneOf", closedObject(stringA+`,"c":{}`), closedObject(stringB)), ""},
		{"closed event added", of("oneOf", closedObject(stringA+`,"id":{}`), closedObject(stringB+`,"id":{}`)),
			of("oneOf", closedObject(stringA+`,"id":{}`), closedObject(stringB+`,"id":{}`), closedObject(`"c":{},"id":{}`)), ""},
		{"overlap widened", of("oneOf", closedObject(stringA), closedObject(stringB)),
			of("oneOf", closedObject(stringA+","+stringB), closedObject(stringB)), "ONE_OF_OVERLAP"},
		{"empty object was valid", of("oneOf", closedObject(stringA), closedObject(`"b":{"default":1}`, `"required":["b"]`)),
			of("oneOf", closedObject(stringA), closedObject(`"b":{}`)), "ONE_OF_OVERLAP"},
		{"oneOf to anyOf", of("oneOf", a), of("anyOf", a, b), ""},
		{"allOf reduced", of("allOf", a, b), of("allOf", b), ""},
		{"allOf merged", of("allOf", a, b), `"properties":{` + stringA + "," + stringB + `},"required":["a","b"]`, ""},
		{"allOf extended", of("allOf", a), of("allOf", a, `{"required":["c"]}`), "c: REQUIRED_PROPERTY_ADDED"},
		{"kept beside a change", `"not":` + a + `,"if":` + b + `,"then":{"minProperties":3},"maxProperties":5`,
			`"not":` + a + `,"if":` + b + `,"then":{"minProperties":2}`, ""},
		{"not added", ``, `"not":` + a, "NOT_CHANGED"},
		{"definition extracted", `"properties":{` + stringA + `}`, `"properties":{"a":{"$ref":"#/$defs/S"}},"$defs":{"S":` + text + "}", ""},
		{"recursive, widened", tree("integer"), tree("number"), ""},
		{"recursive, narrowed", tree("number"), tree("integer"), "v: TYPE_CHANGED"},
	})
}

// generatedModel has the form that Pydantic 2 gives a model with extra="forbid".
const generatedModel = `{"$defs":{
	"Address":{"additionalProperties":false,"properties":{"zip":{"title":"Zip","type":"string"}},"required":["zip"],"title":"Address","type":"object"},
	"Cat":{"properties":{"kind":{"const":"cat","title":"Kind","type":"string"},"lives":{"type":"integer"}},"required":["kind"],"type":"object"},
	"Dog":{"properties":{"kind":{"const":"dog","title":"Kind","type":"string"}},"required":["kind"],"type":"object"},
	"Role":{"enum":["admin","user"],"title":"Role","type":"string"}},
	"additionalProperties":false,"properties":{
	"id":{"exclusiveMinimum":0,"title":"Id","type":"integer"},
	"home":{"anyOf":[{"$ref":"#/$defs/Address"},{"type":"null"}],"default":null},
	"role":{"$ref":"#/$defs/Role","default":"user"},
	"point":{"maxItems":2,"minItems":2,"prefixItems":[{"type":"number"},{"type":"number"}],"type":"array"},
	"price":{"anyOf":[{"type":"number"},{"pattern":"^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$","type":"string"}]},
	"pet":{"discriminator":{"propertyName":"kind"},"oneOf":[{"$ref":"#/$defs/Cat"}]}},
	"required":["id"],"title":"User","type":"object"}`

func TestGeneratedJSONSchemaEvolutions(t *testing.T) {
	edit := func(name, old, replacement, want string) evolution {
		if !strings.Contains(generatedModel, old) {
			t.Fatalf("%s: the model has no %s", name, old)
		}
		return evolution{name, generatedModel, strings.ReplaceAll(generatedModel, old, replacement), want}
	}
	checkEvolutions(t, JSON, unchanged, []evolution{
		edit("nested field added", `{"zip":`, `{"city":{"anyOf":[{"type":"string"},{"type":"null"}],"default":null},"zip":`, ""),
		edit("class renamed", "Address", "Location", ""),
		edit("made optional", `"exclusiveMinimum":0,"title":"Id","type":"integer"`, `"anyOf":[{"type":"integer"},{"type":"null"}]`, ""),
		edit("enum member added", `"admin",`, `"admin","guest",`, ""),
		edit("union member added", `{"$ref":"#/$defs/Cat"}`, `{"$ref":"#/$defs/Dog"},{"$ref":"#/$defs/Cat"}`, ""),
		edit("union member widened", `"lives":{"type":"integer"}`, `"lives":{"type":"number"}`, ""),
		edit("reference wrapped", `"$ref":"#/$defs/Role"`, `"allOf":[{"$ref":"#/$defs/Role"}]`, ""),
		edit("enum member removed", `"admin",`, ``, "role: VALUE_REMOVED"),
		edit("nested type", `"Zip","type":"string"`, `"Zip","type":"integer"`, "home.zip: TYPE_CHANGED"),
		edit("tuple item", `{"type":"number"}],"type":"array"`, `{"type":"integer"}],"type":"array"`, "point[1]: TYPE_CHANGED"),
	})
}

func TestJSONIdentity(t *testing.T) {
	s := mustParse(t, JSON, "{\r\n \"type\": \"object\", \"required\": [\"b\", \"a\"], \"properties\": {\"b\": true, \"\\u0061\": {\"maximum\": 1.50}}}")
	if want := `{"type":"object","required":["b","a"],"properties":{"b":true,"a":{"maximum":1.50}}}`; s.Text() != want {
		t.Errorf("got %s", s.Text())
	}
	if want := `{"properties":{"a":{"maximum":1.50},"b":true},"required":["b","a"],"type":"object"}`; s.Normalized() != want {
		t.Errorf("got %s", s.Normalized())
	}
}

func TestJSONReferences(t *testing.T) {
	for _, c := range []struct{ id, ref, name string }{
		{"", "id.json", "id.json"},
		{"", "../common/my id.json", "../common/my id.json"},
		{"https://example.com/a/order.json", "id.json", "id.json"},
		{"", "https://example.com/id.json", "https://example.com/id.json"},
		{"", "urn:example:id", "any name"},
	} {
		order := func(typ string) *Schema {
			return mustParse(t, JSON, fmt.Sprintf(`{"$id":%q,"properties":{"id":{"$ref":"%s#/definitions/ID"}}}`, c.id, c.ref),
				reference(JSON, c.name, `{"$id":"urn:example:id","definitions":{"ID":{"$ref":"urn:example:base"}}}`,
					reference(JSON, "urn:example:base", `{"type":"`+typ+`"}`)))
		}
		if got := CheckBackward(order("integer"), order("number")); len(got) != 1 || got[0].Path != "id" {
			t.Errorf("%v: a changed reference gives %q", c, got)
		}
	}
}

func TestParsingReadsNoFileAndOpensNoConnection(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("the parser requested %s", r.URL)
	}))
	defer server.Close()
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"a.json": `{"type":"string"}`, "a.proto": proto3 + "message A {}"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	path, _ := filepath.Abs("a")
	for _, location := range []string{"a", path, "file://" + path, server.URL + "/a"} {
		_, err := Parse(Source{Type: JSON, Text: `{"$ref":"` + location + `.json"}`})
		wantError(t, err, "no reference has that name")
		_, err = Parse(Source{Type: Protobuf, Text: proto3 + `import "` + location + `.proto"; message M { A a = 1; }`})
		wantError(t, err, "no such import")
		mustParse(t, JSON, `{"$schema":"`+location+`.json"}`)
	}
}

func TestInvalidJSONSchema(t *testing.T) {
	for text, want := range map[string]string{
		`"string"`:                        "an object or a boolean",
		`{"properties":{"a":{"type":1}}}`: "/properties/a/type",
		`{"$ref":"#/definitions/none"}`:   "#/definitions/none",
		`{"anyOf":[{"$ref":"#"}]}`:        "refers to itself",
		`{"pattern":"("}`:                 "missing closing )",
		`{"maximum":1e999999}`:            "too many digits",
	} {
		_, err := Parse(Source{Type: JSON, Text: text})
		wantError(t, err, want)
	}
}

func TestHarmlessMetaschemaViolations(t *testing.T) {
	const draft4 = `"$schema":"http://json-schema.org/draft-04/schema#",`
	for _, flaw := range []string{
		`"examples":"x"`, `"$comment":1`, `"items":{"required":["a","a"]}`, `"type":["object","object"]`,
		draft4 + `"required":[]`, draft4 + `"dependencies":{"a":[]}`, draft4 + `"items":{"enum":[1,1.0]}`,
	} {
		text := `{` + flaw + `,"properties":{"examples":{"enum":[{"required":[]}]}}}`
		s := mustParse(t, JSON, text)
		if _, err := s.Encode(nil, []byte(`{"examples":{"required":[]}}`), ""); err != nil || s.Text() != text {
			t.Errorf("%s became %s, %v", text, s.Text(), err)
		}
		_, err := s.Encode(nil, []byte(`{"examples":{}}`), "")
		wantError(t, err, "/examples")
	}
}

func TestJSONPayloads(t *testing.T) {
	s := mustParse(t, JSON, closedObject(`"n":{"type":"integer"},"at":{"format":"date-time"},"s":{"pattern":"^\\u00e9"}`))
	const compact = `{"s":"é","n":12345678901234567890,"at":"2024-02-29T13:45:00"}`
	spaced := []byte(strings.ReplaceAll(compact, ",", ",\n "))
	if got, err := s.Decode(spaced); string(got) != compact {
		t.Errorf("decoded %s, %v", got, err)
	}
	if got, err := s.Encode([]byte("id"), spaced, ""); string(got) != "id"+compact {
		t.Errorf("encoded %s, %v", got, err)
	}
	for input, want := range map[string]string{
		`{"n":"1"}`: "at '/n': got string, want integer", `{"x":1}`: "'x' not allowed", `{"s":"e"}`: "at '/s'", `{} {}`: "not JSON",
		`{"n":1,"n":2}`: `the field "n" is given twice`,
	} {
		_, err := s.Encode(nil, []byte(input), "")
		wantError(t, err, want)
	}
	_, err := s.Decode([]byte("\"\xff\""))
	wantError(t, err, "not UTF-8")
}
