package schema

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
)

func avroRecordOf(fields string) string {
	return `{"type":"record","name":"R","fields":[` + fields + `]}`
}

func TestAvroIncompatibilitiesNameFieldAndRule(t *testing.T) {
	const address = `{"name":"home","type":["null",{"type":"record","name":"Address","fields":[
		{"name":"lines","type":{"type":"array","items":"%s"}}]}]}`
	const list = `{"name":"v","type":"%s"},{"name":"next","type":["null","R"]}`
	logical := func(base, name string) string {
		return `{"name":"a","type":{"type":"` + base + `","logicalType":` + name + `}}`
	}
	checkEvolutions(t, Avro, avroRecordOf, []evolution{
		{"field with default", ``, `{"name":"age","type":"int","default":0}`, ""},
		{"field without default", ``, `{"name":"age","type":"int"}`,
			"age: READER_FIELD_MISSING_DEFAULT_VALUE: the field has no default in the new schema, and is missing from the old schema"},
		{"nested type", fmt.Sprintf(address, "string"), fmt.Sprintf(address, "int"), "home.lines[]: TYPE_MISMATCH: int in the new"},
		{"branch", `{"name":"a","type":["null","int"]}`, `{"name":"a","type":["string","long"]}`, "a: MISSING_UNION_BRANCH"},
		{"symbol", `{"name":"a","type":{"type":"enum","name":"E","symbols":["X","Y"]}}`,
			`{"name":"a","type":{"type":"enum","name":"E","symbols":["X"]}}`, "a: MISSING_ENUM_SYMBOLS"},
		{"size", `{"name":"a","type":{"type":"fixed","name":"F","size":1}}`,
			`{"name":"a","type":{"type":"fixed","name":"F","size":2}}`, "a: FIXED_SIZE_MISMATCH"},
		{"name", `{"name":"a","type":{"type":"fixed","name":"F","size":1}}`,
			`{"name":"a","type":{"type":"fixed","name":"G","size":1}}`, "a: NAME_MISMATCH"},
		{"decimal scale", `{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}}`,
			`{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":1}}`,
			"a: LOGICAL_TYPE_CHANGED: decimal(5, 1) in the new schema would misread decimal(4, 2) in the old schema"},
		{"more digits", logical("bytes", `"decimal","precision":4`), logical("bytes", `"decimal","precision":5`), ""},
		{"big decimal", logical("bytes", `"decimal","precision":4`), logical("bytes", `"big-decimal"`), "a: LOGICAL_TYPE_CHANGED"},
		{"decimal as a UUID", logical("bytes", `"decimal","precision":4`), logical("string", `"uuid"`), "a: LOGICAL_TYPE_CHANGED"},
		{"fewer digits", logical("bytes", `"decimal","precision":5`), logical("bytes", `"decimal","precision":4`), "a: LOGICAL_TYPE_CHANGED"},
		{"unit", logical("long", `"timestamp-millis"`), logical("long", `"timestamp-micros"`), "a: LOGICAL_TYPE_CHANGED"},
		{"promoted date", logical("int", `"date"`), logical("long", `"timestamp-millis"`), "a: LOGICAL_TYPE_CHANGED"},
		{"unit in a union", logical("long", `"timestamp-millis"`),
			`{"name":"a","type":["null",{"type":"long","logicalType":"timestamp-nanos"}]}`, "a: LOGICAL_TYPE_CHANGED"},
		{"logical type added", `{"name":"a","type":"long"}`, logical("long", `"timestamp-millis"`), ""},
		{"logical type dropped", logical("int", `"date"`), `{"name":"a","type":"int"}`, ""},
		{"recursive, promoted", fmt.Sprintf(list, "int"), fmt.Sprintf(list, "long"), ""},
		{"recursive, narrowed", fmt.Sprintf(list, "long"), fmt.Sprintf(list, "int"), "v: TYPE_MISMATCH"},
	})
}

func TestAvroIdentity(t *testing.T) {
	for _, c := range []struct{ given, text, normalized string }{
		{given: ` {"type": "string"} `, text: `"string"`},
		{given: "\uFEFF/* licence */\r\n[\"null\", {\"type\":\"int\"}] // end", text: `["null","int"]`},
		{given: `{"fields":[{"type":{"type":"enum","name":"E","namespace":"a.b","symbols":["X"]},"name":"e","order":"ascending"},
			{"name":"f","type":"a.b.E","default":"X"},{"name":"g","type":{"type":"fixed","name":"F","namespace":"","size":1}}],
			"name":"a.b.R","namespace":"ignored","type":"record"}`,
			text: `{"type":"record","name":"R","namespace":"a.b","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["X"]}},` +
				`{"name":"f","type":"E","default":"X"},{"name":"g","type":{"type":"fixed","name":"F","namespace":"","size":1}}]}`},
		{given: `{"z":{"b":1,"a":1.50},"aliases":["n.Y","X",".W"],"doc":"d","y":1,"size":2,"name":"n.F","type":"fixed"}`,
			text:       `{"type":"fixed","name":"F","namespace":"n","doc":"d","size":2,"z":{"b":1,"a":1.50},"y":1,"aliases":["Y","X",".W"]}`,
			normalized: `{"type":"fixed","name":"F","namespace":"n","doc":"d","size":2,"y":1,"z":{"a":1.50,"b":1},"aliases":[".W","X","Y"]}`},
	} {
		s := mustParse(t, Avro, c.given)
		if c.normalized == "" {
			c.normalized = c.text
		}
		if s.Text() != c.text || s.Normalized() != c.normalized {
			t.Errorf("got\n%s\n%s\nwant\n%s\n%s", s.Text(), s.Normalized(), c.text, c.normalized)
		}
		checkFixedPoints(t, s)
	}
}

func TestAvroReferences(t *testing.T) {
	money := func(amount string) Reference {
		return reference(Avro, "x.Money", `{"type":"record","name":"x.Money","fields":[{"name":"amount","type":"`+amount+`"}]}`)
	}
	order := func(amount string) *Schema {
		return mustParse(t, Avro, avroRecordOf(`{"name":"line","type":"x.Line"},{"name":"total","type":"x.Money"}`), money(amount),
			reference(Avro, "x.Line", `{"type":"record","name":"x.Line","fields":[{"name":"price","type":"Money"}]}`, money(amount)))
	}
	if got, err := order("int").Decode([]byte{2, 4}); string(got) != `{"line":{"price":{"amount":1}},"total":{"amount":2}}` {
		t.Errorf("got %s, %v", got, err)
	}
	if text := order("int").Text(); strings.Contains(text, "amount") {
		t.Errorf("the rendering embeds a reference: %s", text)
	}
	if got := CheckBackward(order("int"), order("long")); len(got) == 0 || got[0].Path != "line.price.amount" {
		t.Errorf("a changed reference gives %q", got)
	}
}

func TestInvalidAvro(t *testing.T) {
	for _, c := range []struct {
		text, want string
		storable   bool
	}{
		{`{"type":` + "\n" + `string}`, "line 2, column 1", false},
		{`"Missing"`, `unknown type "Missing"`, false},
		{`["int","int"]`, "contains int twice", false},
		{`[["int"]]`, "cannot contain a union", false},
		{`{"type":"fixed","name":"F","size":-1}`, `needs a "size"`, false},
		{`{"type":"array"}`, `"items" is missing`, false},
		{avroRecordOf(`{"name":"a","type":"int"},{"name":"a","type":"int"}`), `two fields named "a"`, false},
		{avroRecordOf(`{"name":"a","type":` + avroRecordOf("") + `}`), "field a: record R is defined twice", false},
		{avroRecordOf(`{"name":"a","type":"string","default":null}`), "field a: invalid default: expected string, got null", true},
		{avroRecordOf(`{"name":"a","type":"R","default":{}}`), "levels deep", true},
		{`{"type":"enum","name":"my-team.E","symbols":[]}`, `invalid name "my-team"`, true},
		{`{"type":"enum","name":"E","symbols":["A"],"default":"B"}`, "not one of its symbols", true},
	} {
		_, err := Parse(Source{Text: c.text})
		wantError(t, err, c.want)
		if !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrLimit) {
			t.Errorf("%v is of neither kind", err)
		}
		if _, err := ParseStored(Source{Text: c.text}); (err == nil) != c.storable {
			t.Errorf("ParseStored(%s): %v", c.text, err)
		}
	}
}

// TestAvroJSONForms takes the payloads from an independent implementation.
func TestAvroJSONForms(t *testing.T) {
	logical := func(base, name string) string { return `{"type":` + base + `,"logicalType":` + name + `}` }
	decimal := logical(`"bytes"`, `"decimal","precision":6,"scale":3`)
	at := time.Date(1969, 12, 31, 23, 59, 58, 250_000_000, time.UTC)
	type object = map[string]any
	for _, c := range []struct {
		schema string
		value  any
		json   string
	}{
		{`"long"`, int64(-1 << 63), `-9223372036854775808`},
		{`"float"`, float32(0.1), `0.1`},
		{`"string"`, "é<\x1b\n", `"é<\u001b\n"`},
		{`["null","bytes"]`, []byte{'a', 0, 0xff}, `"a\u0000ÿ"`},
		{decimal, big.NewRat(-5, 100), `-0.050`},
		{decimal, big.NewRat(128, 1000), `0.128`},
		{logical(`"fixed","name":"F","size":4`, `"decimal","precision":6`), big.NewRat(-129, 1), `-129`},
		{logical(`"int"`, `"date"`), at.Truncate(24 * time.Hour), `"1969-12-31"`},
		{logical(`"int"`, `"time-millis"`), 13*time.Hour + 5*time.Millisecond, `"13:00:00.005"`},
		{logical(`"long"`, `"timestamp-millis"`), at, `"1969-12-31T23:59:58.250Z"`},
		{logical(`"long"`, `"local-timestamp-micros"`), at, `"1969-12-31T23:59:58.250000"`},
		{logical(`"long"`, `"timestamp-millis"`), int64(1 << 60), `1152921504606846976`},
		{logical(`"fixed","name":"F","size":16`, `"uuid"`), [16]byte{0: 0xab, 15: 1}, `"ab000000-0000-0000-0000-000000000001"`},
		{logical(`"fixed","name":"F","size":12`, `"duration"`), avro.Duration{Months: 1, Days: 2, Milliseconds: 3},
			`{"months":1,"days":2,"milliseconds":3}`},
		{`["null","long","string"]`, int64(7), `7`},
		{`["null","int","long"]`, object{"long": int64(7)}, `{"long":7}`},
		{`["null",` + avroRecordOf(`{"name":"z","type":"boolean"},{"name":"a","type":"null"}`) + `]`,
			object{"z": true, "a": nil}, `{"z":true,"a":null}`},
		{`["string",{"type":"map","values":"string"}]`, object{"map": object{"string": "x"}}, `{"map":{"string":"x"}}`},
	} {
		payload, err := avro.MustParse(c.schema).Encode(c.value)
		if err != nil {
			t.Fatal(err)
		}
		s := mustParse(t, Avro, c.schema)
		if got, err := s.Decode(payload); string(got) != c.json {
			t.Errorf("%s decodes as %s, %v; want %s", c.schema, got, err, c.json)
		}
		if got, err := s.Encode([]byte("id"), []byte(c.json), ""); string(got) != "id"+string(payload) {
			t.Errorf("%s encodes as %q, %v; want id and %q", c.json, got, err, payload)
		}
	}
}

func TestAvroEncode(t *testing.T) {
	s := mustParse(t, Avro, avroRecordOf(`{"name":"id","type":"int"},{"name":"note","type":["string","null"]},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"},"default":1000},
		{"name":"prices","type":{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":3,"scale":1}},"default":["\u0001"]}`))
	for input, want := range map[string]string{
		`{"id":1e1}`: `{"id":10,"note":null,"at":"1970-01-01T00:00:01.000Z","prices":[0.1]}`,
		`{"prices":["2"],"at":"2024-01-01T02:00:00+02:00","note":{"string":"x"},"id":1}`: `{"id":1,"note":"x","at":"2024-01-01T00:00:00.000Z","prices":[2.0]}`,
		`{}`:                         "field id: the field is missing and has no default",
		`{"id":1,"ids":2}`:           "field ids: record R has no such field",
		`{"id":2147483648}`:          "field id: 2147483648 is out of range for an int",
		`{"id":1.5}`:                 "field id: expected int, got 1.5",
		`{"id":1,"note":5}`:          "field note: 5 fits no branch of union [string, null]",
		`{"id":1,"at":"today"}`:      `field at: expected a timestamp-millis such as "2024-02-29T13:45:00.000Z", got "today"`,
		`{"id":1,"prices":[1,0.25]}`: "field prices[1]: expected a decimal with up to 2 digits before the point and 1 after it, got 0.25",
		`{"id":1,"prices":[100]}`:    "field prices[0]: expected a decimal with up to 2 digits before the point and 1 after it, got 100",
	} {
		got, err := s.Encode(nil, []byte(input), "")
		if err == nil {
			got, err = s.Decode(got)
		}
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != want {
			t.Errorf("%s gives\n%s, want\n%s", input, got, want)
		}
	}
}

func TestAvroPayloads(t *testing.T) {
	const ints = `{"type":"array","items":"int"}`
	for _, c := range []struct{ schema, payload, want string }{
		{`"bytes"`, "raw", `"raw"`},
		{ints, "\x03\x04\x02\x04\x02\x06\x00", `[1,2,3]`}, // a block with its size, then one without
		{ints, "\x02", "field [0]: the payload ends early"},
		{ints, "\x00\x00", "1 bytes follow the end of the value"},
		{`"string"`, "\xfe\xff\xff\xff\xff\xff\xff\xff\x7f", "the payload ends early"},
		{`"string"`, "\x01", "negative length -1"},
		{`"string"`, "\x02\xff", "a string is not UTF-8"},
		{`"boolean"`, "\x02", "2 is not a boolean"},
		{`["null","int"]`, "\x04", "union [null, int] has no index 2"},
	} {
		got, err := mustParse(t, Avro, c.schema).Decode([]byte(c.payload))
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != c.want {
			t.Errorf("%s, %q: got %s, want %s", c.schema, c.payload, got, c.want)
		}
	}
}

func TestAvroDecodeThenEncodeGivesTheSameBytes(t *testing.T) {
	for seed := range uint64(pairs(3000)) {
		generated, r := generateAvro(dice{seed: seed}), rand.New(rand.NewPCG(seed, 0))
		s := mustParse(t, Avro, generated.json)
		checkFixedPoints(t, s)
		rendered := mustParse(t, Avro, s.Normalized())
		for range 5 {
			payload := generated.write(nil, r, 0)
			json, err := s.Decode(payload)
			if err != nil {
				t.Fatalf("%s\n%q: %v", generated.json, payload, err)
			}
			if got, err := rendered.Encode(nil, json, ""); err != nil || !bytes.Equal(got, payload) {
				t.Fatalf("%s\n%s\ngot  %q, %v\nwant %q", generated.json, json, got, err, payload)
			}
		}
	}
}
