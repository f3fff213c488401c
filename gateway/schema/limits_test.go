package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"troupe/simulation/testenv"
)

// series joins n texts, in each of which %[1]d is the index and %[2]d the next one.
func series(n int, separator, text string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(text, i, i+1)
	}
	return strings.Join(parts, separator)
}

func nest(n int, before, inner, after string) string {
	return strings.Repeat(before, n) + inner + strings.Repeat(after, n)
}

func wantLimit(t *testing.T, err error, part string) {
	t.Helper()
	if wantError(t, err, part); !errors.Is(err, ErrLimit) {
		t.Errorf("%.200v does not wrap ErrLimit", err)
	}
}

// referenceChain returns n references of which each depends on all later ones.
func referenceChain(n, padding int) (chain []Reference) {
	for i := range n {
		text := fmt.Sprintf(`{"type":"fixed","name":"F%d","size":1}`, i) + strings.Repeat(" ", padding)
		chain = append(chain, reference(Avro, fmt.Sprint("F", i), text, chain...))
	}
	return chain
}

func TestParseLimits(t *testing.T) {
	cycle := &Source{Text: `"int"`}
	cycle.References = []Reference{{Name: "self", Source: cycle}}
	mustParse(t, Avro, `"int"`, cycle.References...)
	mustParse(t, Avro, `"F0"`, referenceChain(MaxReferences, 0)[MaxReferences-1])
	mustParse(t, Avro, nest(MaxDepth, `{"type":"array","items":`, `"int"`, "}"))
	for name, c := range map[string]struct {
		src  Source
		want string
	}{
		"size":       {Source{Text: `"int"` + strings.Repeat(" ", MaxTextBytes)}, "the maximum is 1048576"},
		"references": {Source{Text: `"F0"`, References: referenceChain(MaxReferences+1, 0)[MaxReferences:]}, "more than 100 references"},
		"total size": {Source{Text: `"F0"`, References: referenceChain(9, 1_000_000)}, "more than 8388608 bytes"},
		"Avro":       {Source{Text: nest(MaxDepth+1, `{"type":"array","items":`, `"int"`, "}")}, "levels deep"},
		"JSON":       {Source{Type: JSON, Text: nest(100_000, `{"not":`, "true", "}")}, "levels deep"},
		"$ref chain": {Source{Type: JSON, Text: `{"$ref":"#/$defs/0","$defs":{"300":{},` +
			series(300, ",", `"%[1]d":{"$ref":"#/$defs/%[2]d"}`) + "}}"}, "levels deep"},
		"subschemas":  {Source{Type: JSON, Text: `{"anyOf":[` + strings.Repeat("{},", MaxSubschemas) + "{}]}"}, "subschemas"},
		"messages":    {Source{Type: Protobuf, Text: nest(50_000, "message M {", "", "}")}, "levels deep"},
		"option":      {Source{Type: Protobuf, Text: "option (a) = " + nest(100_000, "{a:", "1", "}") + ";"}, "levels deep"},
		"option name": {Source{Type: Protobuf, Text: "option (a)" + strings.Repeat(".a", 100_000) + " = 1;"}, "levels deep"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Parse(c.src)
			wantLimit(t, err, c.want)
		})
	}
}

func TestNestingOfProtobufDeclarations(t *testing.T) {
	mustParse(t, Protobuf, nest(31, "message M {", "", "}"))
	_, err := Parse(Source{Type: Protobuf, Text: nest(32, "message M {", "", "}")})
	wantError(t, err, "less than 32")
}

func TestMixedTypes(t *testing.T) {
	_, err := Parse(Source{Text: `"int"`, References: []Reference{reference(JSON, "a", "{}")}})
	wantError(t, err, `reference "a" has type JSON, not AVRO`)
	_, err = Parse(Source{Type: "XML", Text: "<a/>"})
	wantError(t, err, `unknown type "XML"`)
	if got := CheckBackward(mustParse(t, "json", "{}"), mustParse(t, "", `"int"`)); len(got) != 1 || got[0].Rule != "SCHEMA_TYPE_CHANGED" {
		t.Errorf("got %q", got)
	}
}

// doubling returns a schema that expands to 2^n subschemas.
func doubling(n int, keyword, leaf string) string {
	return fmt.Sprintf(`{"$ref":"#/$defs/0","$defs":{"%d":%s,%s}}`, n, leaf,
		series(n, ",", `"%[1]d":{"`+keyword+`":[{"$ref":"#/$defs/%[2]d"},{"$ref":"#/$defs/%[2]d"}]}`))
}

func TestCheckLimits(t *testing.T) {
	testenv.Long(t)
	// Shared definitions are compared once.
	if got := CheckBackward(mustParse(t, JSON, doubling(40, "allOf", `{"type":"number"}`)),
		mustParse(t, JSON, doubling(40, "allOf", `{"type":"integer"}`))); got != nil {
		t.Errorf("got %q", got)
	}
	choices := `{"allOf":[` + series(40, ",", `{"anyOf":[{"required":["a%[1]d"]},{"required":["b%[2]d"]}]}`) + "]}"
	got := CheckBackward(mustParse(t, JSON, `{"required":["x"]}`), mustParse(t, JSON, choices))
	if len(got) != 1 || got[0].Rule != "CHECK_LIMIT_EXCEEDED" {
		t.Errorf("2^40 cases give %q", got)
	}
	wide := mustParse(t, Avro, avroRecordOf(series(1000, ",", `{"name":"f%[1]d","type":"int","doc":"%[2]d"}`)))
	if got := CheckBackward(wide, mustParse(t, Avro, avroRecordOf(""))); len(got) != 50 {
		t.Errorf("got %d incompatibilities, want 50", len(got))
	}
}

// TestLargeSchemasStayWithinLimits checks that the limits leave room for large real schemas.
func TestLargeSchemasStayWithinLimits(t *testing.T) {
	testenv.Long(t)
	for name, c := range map[string]struct {
		typ      Type
		generate func(n int) string
		n        int
	}{
		"Avro union": {Avro, func(n int) string {
			return "[" + series(n, ",", `{"type":"record","name":"R%[1]d","fields":[{"name":"f%[2]d","type":"int"}]}`) + "]"
		}, 1000},
		"Protobuf fields": {Protobuf, func(n int) string { return proto3 + "message M {" + series(n, "", "int32 f%[1]d = %[2]d;") + "}" }, 5000},
		"JSON properties": {JSON, func(n int) string { return closedObject(series(n, ",", `"p%[1]d":{"maximum":%[2]d}`)) }, 10_000},
		"JSON enum":       {JSON, func(n int) string { return `{"enum":[` + series(n, ",", `"v%[1]d-%[2]d"`) + "]}" }, 20_000},
		"JSON events": {JSON, func(n int) string {
			event := closedObject(`"a":{"type":"string"},"id":{"maximum":%[2]d},"kind":{"const":"k%[1]d"}`, `"required":["a","id","kind"]`)
			return `{"oneOf":[` + series(n, ",", event) + "]}"
		}, 200},
	} {
		t.Run(name, func(t *testing.T) {
			if got := CheckBackward(mustParse(t, c.typ, c.generate(c.n+1)), mustParse(t, c.typ, c.generate(c.n))); got != nil {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestPayloadLimits(t *testing.T) {
	testenv.Long(t)
	huge := string(binary.AppendVarint(nil, 1<<62))
	nested := []byte{}
	for range MaxDepth {
		nested = append(binary.AppendUvarint([]byte{0x0a}, uint64(len(nested))), nested...)
	}
	longName := strings.Repeat("n", 100_000)
	for name, c := range map[string]struct {
		typ                   Type
		schema, payload, want string
	}{
		"size":            {JSON, "{}", strings.Repeat(" ", MaxPayloadBytes) + "1", "payload has more than"},
		"JSON depth":      {JSON, "{}", nest(MaxDepth+1, "[", "", "]"), "levels deep"},
		"empty items":     {Avro, `{"type":"array","items":"null"}`, huge, "values"},
		"long names":      {Avro, `{"type":"array","items":` + avroRecordOf(`{"name":"`+longName+`","type":"null"}`) + "}", huge, "JSON form"},
		"infinite record": {Avro, avroRecordOf(`{"name":"r","type":"R"}`), "", "levels deep"},
		"message depth":   {Protobuf, proto3 + "message M { M m = 1; }", "\x00" + string(nested), "levels deep"},
		"empty messages":  {Protobuf, proto3 + "message M { repeated M m = 1; }", "\x00" + strings.Repeat("\x0a\x00", 1<<20), "values"},
		"default values": {Protobuf, proto3 + "message M { repeated M m = 1; int32 " + longName + " = 2; }",
			"\x00" + strings.Repeat("\x0a\x00", 1000), "JSON form"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := mustParse(t, c.typ, c.schema).Decode([]byte(c.payload))
			wantLimit(t, err, c.want)
		})
	}
}

func TestEncodeLimits(t *testing.T) {
	testenv.Long(t)
	// Each level fits both records until the innermost value fails.
	const twins = `{"type":"record","name":"A","fields":[{"name":"x","type":["A",
		{"type":"record","name":"B","fields":[{"name":"x","type":["A","B"]}]}]}]}`
	for name, c := range map[string]struct {
		typ                Type
		schema, json, want string
	}{
		"values":       {Avro, `{"type":"array","items":"int"}`, "[" + strings.Repeat("0,", MaxValues) + "0]", "values"},
		"backtracking": {Avro, twins, nest(60, `{"x":`, "1", "}"), "steps"},
		"validation":   {JSON, doubling(40, "allOf", "{}"), "1", "steps"},
		"failures":     {JSON, doubling(40, "anyOf", "false"), "1", "steps"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := mustParse(t, c.typ, c.schema).Encode(nil, []byte(c.json), "")
			wantLimit(t, err, c.want)
		})
	}
}

// TestConcurrentUse is for the race detector.
func TestConcurrentUse(t *testing.T) {
	var group sync.WaitGroup
	for s, json := range map[*Schema]string{
		mustParse(t, Avro, avroRecordOf(`{"name":"id","type":"int"}`)): `{"id":1}`,
		mustParse(t, Protobuf, orderProto, moneyProto):                 `{"note":"n"}`,
		mustParse(t, JSON, generatedModel):                             `{"id":1,"price":"1.5"}`,
	} {
		for range 4 {
			group.Go(func() {
				payload, err := s.Encode(nil, []byte(json), "")
				if err == nil {
					_, err = s.Decode(payload)
				}
				if err != nil || s.Normalized() == "" || s.Serialized() == "" || CheckBackward(s, s) != nil {
					t.Errorf("%s: %v", s.Type(), err)
				}
			})
		}
	}
	group.Wait()
}
