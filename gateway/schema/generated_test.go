package schema

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func generated(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/generated/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestGeneratedProtobuf(t *testing.T) {
	user, order := mustParse(t, Protobuf, generated(t, "user.proto")), mustParse(t, Protobuf, generated(t, "order.proto"))
	fromJava := mustParse(t, Protobuf, generated(t, "order_java.txt"))
	for _, language := range []string{"python", "csharp", "protoc", "java"} {
		if s := mustParse(t, Protobuf, generated(t, "user_"+language+".txt")); s.Text() != user.Text() {
			t.Errorf("%s: got\n%s", language, s.Text())
		}
		s := mustParse(t, Protobuf, generated(t, "order_"+language+".txt"))
		checkFixedPoints(t, s)
		if s.Fingerprint() != fromJava.Fingerprint() || s.Fingerprint() == order.Fingerprint() ||
			s.Normalized() != order.Normalized() || CheckBackward(s, order) != nil || CheckForward(s, order) != nil {
			t.Errorf("%s must differ from the file in its indexes only:\n%s", language, s.Text())
		}
	}
}

func TestMessageIndexesFollowTheText(t *testing.T) {
	const mixed = `message Order { map<string, string> a = 1; repeated BEntry b = 2; message Created {}
		message BEntry { option map_entry = true; optional string key = 1; optional Created value = 2; }
		message Cancelled {} }`
	for text, index := range map[string]byte{
		generated(t, "order.proto"): 1, generated(t, "order_java.txt"): 2, generated(t, "order_python.txt"): 2, mixed: 2,
	} {
		given := mustParse(t, Protobuf, text)
		for _, s := range []*Schema{given, mustParse(t, Protobuf, given.Text()), mustParse(t, Protobuf, given.Serialized())} {
			payload, err := s.Encode(nil, []byte("{}"), "Cancelled")
			if string(payload) != string([]byte{4, 0, 2 * index}) || !strings.HasSuffix(s.MessageOf(payload), ".Cancelled") ||
				!strings.HasPrefix(strings.Split(s.Text(), "message ")[2+index], "Cancelled") ||
				descriptorOf(t, s).MessageType[0].NestedType[index].GetName() != "Cancelled" {
				t.Errorf("got %v, %v, want index %d in\n%s", payload, err, index, s.Text())
			}
		}
	}
}

func TestOtherWaysToCountMessages(t *testing.T) {
	for name, foreign := range map[string]string{"order.proto": "\x04\x00\x06", "order_java.txt": "\x04\x00\x00"} {
		s := mustParse(t, Protobuf, generated(t, name))
		for entries, payload := range map[MapEntries]string{AllMapEntries: "\x04\x00\x04", NoMapEntries: "\x04\x00\x02"} {
			if got := s.Counting(entries).MessageOf([]byte(payload)); got != "shop.Order.Cancelled" {
				t.Errorf("%s, rule %d: got %q", name, entries, got)
			}
		}
		if _, err := s.Decode([]byte(foreign)); !errors.Is(err, ErrMapEntries) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestBuiltInsNeedNoImport(t *testing.T) {
	row := generated(t, "row_connect.txt")
	want := mustParse(t, Protobuf, row+`import "confluent/meta.proto";`)
	for _, text := range []string{row, strings.ReplaceAll(row, "import", "//")} {
		s := mustParse(t, Protobuf, text)
		checkFixedPoints(t, s)
		if _, err := s.Encode(nil, []byte(`{"small":1}`), ""); err != nil || s.Fingerprint() != want.Fingerprint() {
			t.Errorf("got %v and\n%s", err, s.Text())
		}
	}
}

func TestShadowedBuiltInsAreQualified(t *testing.T) {
	s := mustParse(t, Protobuf, generated(t, "row_connect.txt")+"package io.confluent.demo;")
	checkFixedPoints(t, s)
	if !strings.Contains(s.Text(), "(.confluent.field_meta)") || !strings.Contains(s.Text(), " .confluent.type.Decimal") {
		t.Errorf("protoc cannot compile\n%s", s.Text())
	}
}

func TestUnknownOptionsAreKept(t *testing.T) {
	inner := reference(Protobuf, "inner.proto", proto3+`import "gone.proto"; message Inner { option (gone) = 1; }`)
	with := func(value string) *Schema {
		return mustParse(t, Protobuf, proto3+`import "rules.proto"; import public "inner.proto"; option plain = -1.5;
			message M { Inner i = 1 [(rules).text = `+value+`, deprecated = true]; enum E { X = 0 [(label) = "x"]; } }`, inner)
	}
	s := with(`{min: 1 in: 'a' in: 'b' n <x: true>}`)
	checkFixedPoints(t, s, inner)
	for _, part := range []string{`"rules.proto"`, "plain = -1.5", `(label) = "x"`, `(rules).text = { in: ["a", "b"], min: 1`} {
		if !strings.Contains(s.Text(), part) {
			t.Errorf("no %s in\n%s", part, s.Text())
		}
	}
	if with(`{in: ["a", "b"], n: {x: true}, min: 1}`).Text() != s.Text() || with("{min: 2}").Fingerprint() == s.Fingerprint() {
		t.Error("an option must count by its value")
	}
	file := descriptorOf(t, s)
	if options := file.MessageType[0].Field[0].Options; len(file.Dependency) != 1 || file.PublicDependency[0] != 0 ||
		len(options.UninterpretedOption) > 0 || !options.GetDeprecated() {
		t.Errorf("clients cannot load %v", file)
	}
	if _, err := s.Encode(nil, []byte(`{"i":{}}`), ""); err != nil {
		t.Error(err)
	}
}

func TestAvroTypesUsedBeforeTheirDefinition(t *testing.T) {
	s := mustParse(t, Avro, `[{"type":"record","name":"a.A","fields":[{"name":"f","type":"b.F"},{"name":"b","type":"b.B"}]},
		{"type":"record","name":"b.B","fields":[{"name":"f","type":["a.A",{"type":"fixed","name":"F","size":1}]}]}]`)
	checkFixedPoints(t, s)
	if got, err := s.Decode([]byte("\x00x\x02y")); string(got) != `{"a.A":{"f":"x","b":{"f":"y"}}}` {
		t.Errorf("got %s, %v", got, err)
	}
	const fixed = `{"type":"fixed","name":"F","size":1}`
	_, err := Parse(Source{Text: avroRecordOf(`{"name":"a","type":"F"},{"name":"b","type":` + fixed + `},{"name":"c","type":` + fixed + `}`)})
	wantError(t, err, "defined twice")
	_, err = Parse(Source{Text: "[" + series(1000, ",", `{"type":"record","name":"R%[1]d","fields":[{"name":"f","type":"R%[2]d"}]}`) + "]"})
	wantLimit(t, err, "levels deep")
}

func TestNumbersCountByValue(t *testing.T) {
	for _, typ := range []Type{Avro, JSON} {
		groups := []string{"0 0.00 0e5", "0.0001 1.0E-4", "100 1e+2 100.0", "10", "-10", "9007199254740992", "9007199254740993", `"10"`}
		seen := map[Fingerprint]bool{}
		for i, group := range groups {
			for number := range strings.FieldsSeq(group) {
				if seen[mustParse(t, typ, `{"type":"string","x":[`+number+`]}`).Fingerprint()] = true; len(seen) != i+1 {
					t.Fatalf("%s: %s is not in the group %s", typ, number, group)
				}
			}
		}
	}
}

func TestTimestampsOfSQLExports(t *testing.T) {
	for s, form := range map[*Schema]string{
		mustParse(t, Avro, `["null",{"type":"long","logicalType":"timestamp-millis"}]`): `"AT"`,
		mustParse(t, Protobuf, proto3+`message M { map<int32, N> m = 1; string s = 2; }
			message N { repeated google.protobuf.Timestamp t = 1; }`): `{"m":{"1":{"t":["AT"]}},"s":"2024-02-29 13:45:00Z"}`,
	} {
		for _, at := range []string{" 12:45:00.25Z", "T13:45:00.25+0100", " 13:45:00.25+01", " 07:15:00.25 -05:30", " 12:45:00.25 UTC"} {
			payload, err := s.Encode(nil, []byte(strings.Replace(form, "AT", "2024-02-29"+at, 1)), "")
			if got, _ := s.Decode(payload); string(got) != strings.Replace(form, "AT", "2024-02-29T12:45:00.250Z", 1) {
				t.Errorf("%s: got %s, %v", at, got, err)
			}
		}
		_, err := s.Encode(nil, []byte(strings.Replace(form, "AT", "2024-02-29 12:45:00", 1)), "") // in which zone?
		wantError(t, err, "12:45:00")
	}
}
