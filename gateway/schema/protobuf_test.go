package schema

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/structpb"
)

const proto3 = `syntax = "proto3"; `

const orderProto = `// An order.
syntax = "proto3";
package shop;
import "money.proto";
import "google/protobuf/timestamp.proto";
import "confluent/meta.proto";
option java_package = "com.shop";
message Order {
  string note = 3 [(confluent.field_meta) = {tags: "PII"}];
  message Line { int32 count = 1; }
  map<string, Line> lines = 2;
  message Gift { optional bool wrapped = 1; }
  oneof payment { Money cash = 5; string card_id = 4; }
  google.protobuf.Timestamp at = 1;
  enum State { NEW = 0; PAID = 1; }
  State state = 6;
  reserved 9 to 11;
}
message Refund { sint64 id = 1; }`

var moneyProto = reference(Protobuf, "money.proto", proto3+`package shop; message Money { int64 cents = 1; }`)

func descriptorOf(t *testing.T, s *Schema) *descriptorpb.FileDescriptorProto {
	t.Helper()
	file := &descriptorpb.FileDescriptorProto{}
	b, err := base64.StdEncoding.DecodeString(s.Serialized())
	if err == nil {
		err = proto.Unmarshal(b, file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestProtobufIdentity(t *testing.T) {
	const want = `syntax = "proto3";
package shop;
import "money.proto";
import "google/protobuf/timestamp.proto";
import "confluent/meta.proto";
option java_package = "com.shop";
message Order {
  string note = 3 [(confluent.field_meta) = { tags: [ "PII" ] }];
  message Line {
    int32 count = 1;
  }
  map<string, Line> lines = 2;
  oneof payment {
    Money cash = 5;
    string card_id = 4;
  }
  google.protobuf.Timestamp at = 1;
  State state = 6;
  message Gift {
    optional bool wrapped = 1;
  }
  reserved 9 to 11;
  enum State {
    NEW = 0;
    PAID = 1;
  }
}
message Refund {
  sint64 id = 1;
}
`
	s := mustParse(t, Protobuf, orderProto, moneyProto)
	if s.Text() != want {
		t.Errorf("got\n%s", s.Text())
	}
	checkFixedPoints(t, s, moneyProto)

	a := mustParse(t, Protobuf, proto3+`package p; import "google/type/date.proto"; import "confluent/meta.proto";
		option java_package = "x"; option go_package = "y"; message M { M b = 2; map<int32, M> c = 3; int32 a = 1; }`)
	b := mustParse(t, Protobuf, proto3+`package p; import "confluent/meta.proto"; import "google/type/date.proto";
		option go_package = "y"; option java_package = "x"; message M { int32 a = 1; map<int32, p.M> c = 3; .p.M b = 2; }`)
	const normalized = `syntax = "proto3";
package p;
import "confluent/meta.proto";
import "google/type/date.proto";
option go_package = "y";
option java_package = "x";
message M {
  int32 a = 1;
  .p.M b = 2;
  map<int32, .p.M> c = 3;
}
`
	if a.Text() == b.Text() || a.Normalized() != normalized || b.Normalized() != normalized {
		t.Errorf("got\n%s\nand\n%s", a.Normalized(), b.Normalized())
	}
}

// TestProtobufRenderingKeepsMeaning covers what a printer can get wrong.
func TestProtobufRenderingKeepsMeaning(t *testing.T) {
	for name, text := range map[string]string{
		"shadowed name": proto3 + `package p; message A {} message B { message A { int32 x = 1; } .p.A outer = 1; A inner = 2; }`,
		"scalar name":   proto3 + `message string {} message B { .string s = 1; }`,
		"nested order":  proto3 + `message M { message A {} map<int32, A> m = 1; message B {} map<int32, B> n = 2; message C {} }`,
		"proto2": `message M { message A {} required int32 a = 1 [default = -3]; optional group G = 2 { optional bytes b = 1 [default = "\0\xff"]; }
			extensions 10 to max; } extend M { repeated double d = 10 [packed = true]; }`,
		"edition": `edition = "2023"; message M { int32 a = 1 [features.field_presence = IMPLICIT]; M m = 2 [features.message_encoding = DELIMITED]; }`,
		"service": proto3 + `message M { string s = 1 [json_name = "S", deprecated = true]; } service S { rpc Do(stream M) returns (M); }`,
	} {
		t.Run(name, func(t *testing.T) {
			s, want := mustParse(t, Protobuf, text), compileProto(t, text)
			checkFixedPoints(t, s)
			if name == "nested order" { // A, B and C keep the positions of the text.
				n := want.MessageType[0].NestedType
				n[1], n[2], n[3], n[4] = n[2], n[4], n[1], n[3]
			}
			for _, rendering := range []string{s.Text(), s.Normalized(), s.Serialized()} {
				if got := descriptorOf(t, mustParse(t, Protobuf, rendering)); !proto.Equal(got, want) {
					t.Errorf("%s\ncompiles to\n%v\nwant\n%v", rendering, got, want)
				}
			}
			if _, err := s.Decode([]byte{0}); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestProtobufDescriptors(t *testing.T) {
	text := mustParse(t, Protobuf, orderProto, moneyProto)
	serializedMoney := reference(Protobuf, "money.proto", mustParse(t, Protobuf, moneyProto.Source.Text).Serialized())
	if got := mustParse(t, Protobuf, text.Serialized(), serializedMoney); got.Fingerprint() != text.Fingerprint() {
		t.Errorf("the descriptor renders as\n%s\nand the text as\n%s", got.Text(), text.Text())
	}
	if got := descriptorOf(t, text).Dependency; !slices.Contains(got, "money.proto") {
		t.Errorf("the descriptor imports %q", got)
	}
	_, err := Parse(Source{Type: Protobuf, Text: text.Serialized()})
	wantError(t, err, "money.proto")

	// This descriptor comes from protoc.
	b, _ := proto.Marshal(protodesc.ToFileDescriptorProto(structpb.File_google_protobuf_struct_proto))
	s := mustParse(t, Protobuf, base64.StdEncoding.EncodeToString(b))
	if !strings.Contains(s.Text(), "map<string, Value> fields = 1;") {
		t.Errorf("got\n%s", s.Text())
	}
}

func TestProtobufExplicitMapEntry(t *testing.T) {
	explicit := mustParse(t, Protobuf, proto3+`message M { repeated .M.TagsEntry tags = 1 [deprecated = true];
		message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }`)
	if want := mustParse(t, Protobuf, proto3+`message M { map<string, int32> tags = 1 [deprecated = true]; }`); explicit.Text() != want.Text() {
		t.Errorf("got\n%s", explicit.Text())
	}
}

func TestProtobufBuiltInImports(t *testing.T) {
	var imports, fields strings.Builder
	for i, pair := range strings.Fields(`confluent/meta:confluent.Meta confluent/type/decimal:confluent.type.Decimal
		confluent/type/variant:confluent.type.Variant confluent/types/decimal:confluent.type.Decimal
		any:Any duration:Duration empty:Empty field_mask:FieldMask struct:Struct timestamp:Timestamp wrappers:BoolValue
		type/calendar_period:CalendarPeriod type/color:Color type/date:Date type/datetime:DateTime type/dayofweek:DayOfWeek
		type/decimal:Decimal type/expr:Expr type/fraction:Fraction type/interval:Interval type/latlng:LatLng
		type/localized_text:LocalizedText type/money:Money type/month:Month type/phone_number:PhoneNumber
		type/postal_address:PostalAddress type/quaternion:Quaternion type/timeofday:TimeOfDay`) {
		path, name, _ := strings.Cut(pair, ":")
		if strings.HasPrefix(path, "type/") {
			path, name = "google/"+path, "google.type."+name
		} else if !strings.HasPrefix(path, "confluent/") {
			path, name = "google/protobuf/"+path, "google.protobuf."+name
		}
		fmt.Fprintf(&imports, `import "%s.proto";`, path)
		fmt.Fprintf(&fields, "%s f%d = %d;", name, i, i+1)
	}
	// Some serializers also register the built-in files.
	s := mustParse(t, Protobuf, proto3+imports.String()+"message M {"+fields.String()+"}",
		reference(Protobuf, "google/protobuf/empty.proto", proto3+"package google.protobuf; message Empty {}"))
	if _, err := s.Decode([]byte{0}); err != nil {
		t.Error(err)
	}
}

func TestInvalidProtobuf(t *testing.T) {
	for text, want := range map[string]string{
		proto3 + "\nmessage M { int32 a = ; }":                  "invalid schema: line 2, column 23: syntax error",
		proto3 + "message M { Missing a = 1; }":                 "unknown type Missing",
		proto3 + "message M { int32 a = 1; bool b = 1; }":       "both have the same tag",
		proto3 + `import "other.proto"; message M { O o = 1; }`: `"other.proto": no such import`,
		proto3 + `import "default"; message M {}`:               "cycle",
		`{"type":"string"}`:                                     "syntax error",
		"AAAA":                                                  "neither a .proto file nor a descriptor",
		base64.StdEncoding.EncodeToString([]byte("\"\x00")):     "invalid schema", // a message without a name
	} {
		_, err := Parse(Source{Type: Protobuf, Text: text})
		wantError(t, err, want)
	}
}

func TestProtobufEvolutions(t *testing.T) {
	m := func(body string) string { return "message M {" + body + "}" }
	checkEvolutions(t, Protobuf, func(text string) string { return proto3 + text }, []evolution{
		{"add, remove and rename", m(`int32 a = 1; string b = 2;`), m(`int32 renamed = 1; M c = 3;`), ""},
		{"same encoding", m(`int32 a = 1; string b = 2; sint32 c = 3; fixed32 d = 4; E e = 5; enum E { X = 0; }`),
			m(`int64 a = 1; bytes b = 2; sint64 c = 3; fixed32 d = 4; int32 e = 5;`), ""},
		{"fewer bits", m(`int64 a = 1;`), m(`int32 a = 1;`),
			"M.a: FIELD_TYPE_NARROWED: field 1 is int32 in the new schema and int64 in the old schema"},
		{"one bit", m(`int64 a = 1;`), m(`bool a = 1;`), "M.a: FIELD_TYPE_NARROWED"},
		{"no sign", m(`int32 a = 1;`), m(`uint64 a = 1;`), "M.a: FIELD_TYPE_NARROWED"},
		{"a sign", m(`fixed32 a = 1;`), m(`sfixed32 a = 1;`), "M.a: FIELD_TYPE_NARROWED"},
		{"only text", m(`bytes a = 1;`), m(`string a = 1;`), "M.a: FIELD_TYPE_NARROWED"},
		{"one of several", m(`repeated string a = 1;`), m(`string a = 1;`), "M.a: REPEATED_FIELD_NARROWED"},
		{"type", m(`int32 a = 1;`), m(`sint32 a = 1;`),
			"M.a: FIELD_TYPE_CHANGED: field 1 is sint32 in the new schema and int32 in the old schema"},
		{"message type", m(`A a = 1; message A {} message B {}`), m(`B a = 1; message A {} message B {}`), "M.a: FIELD_NAMED_TYPE_CHANGED"},
		{"repeated string and message", m(`string a = 1; M b = 2;`), m(`repeated string a = 1; repeated M b = 2;`), ""},
		{"repeated number", m(`repeated int32 a = 1;`), m(`int32 a = 1;`), "M.a: FIELD_NUMERIC_LABEL_CHANGED"},
		{"optional", m(`int32 a = 1; optional int32 b = 2;`), m(`optional int32 a = 1; int32 b = 2;`), ""},
		{"map renamed", m(`map<string, int32> a = 1;`), m(`map<string, int64> b = 1;`), ""},
		{"map value", m(`map<string, int32> a = 1;`), m(`map<string, string> a = 1;`), "M.AEntry.value: FIELD_TYPE_CHANGED"},
		{"map removed", m(`map<string, int32> a = 1;`), m(``), ""},
		{"package", `package a;` + m(``), `package b;` + m(``), "PACKAGE_CHANGED"},
		{"message added first", m(``), `message First {}` + m(``), ""},
		{"message removed", m(`message N {}`), m(``), "M.N: MESSAGE_REMOVED"},
		{"one field into a new oneof", m(`int32 a = 1;`), m(`oneof o { int32 a = 1; string b = 2; }`), ""},
		{"two fields into a oneof", m(`int32 a = 1; int32 b = 2;`), m(`oneof o { int32 a = 1; int32 b = 2; }`), "M.b: MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
		{"into an existing oneof", m(`oneof o { int32 a = 1; } int32 b = 2;`), m(`oneof o { int32 a = 1; int32 b = 2; }`), "M.b: MULTIPLE_FIELDS"},
		{"out of a oneof", m(`oneof o { int32 a = 1; int32 b = 2; }`), m(`oneof o { int32 a = 1; }`), "M.b: ONEOF_FIELD_REMOVED"},
	})
	checkEvolutions(t, Protobuf, m, []evolution{
		{"required added", ``, `required int32 a = 1;`, "M.a: REQUIRED_FIELD_ADDED"},
		{"required removed", `required int32 a = 1;`, ``, "M.a: REQUIRED_FIELD_REMOVED"},
		{"closed enum", `optional int32 a = 1;`, `optional E a = 1; enum E { X = 0; }`, "M.a: FIELD_TYPE_NARROWED"},
		{"required enum", `required E a = 1; enum E { X = 0; Y = 1; }`, `required E a = 1; enum E { X = 0; }`, "M.a: REQUIRED_ENUM_NARROWED"},
	})
	changed := reference(Protobuf, "money.proto", proto3+`package shop; message Money { string cents = 1; }`)
	got := CheckBackward(mustParse(t, Protobuf, orderProto, changed), mustParse(t, Protobuf, orderProto, moneyProto))
	if len(got) != 1 || got[0].Path != "Money.cents" {
		t.Errorf("a changed reference gives %q", got)
	}
}

func TestProtobufPayloads(t *testing.T) {
	s := mustParse(t, Protobuf, orderProto, moneyProto)
	if got := strings.Join(s.Messages(), " "); got != "shop.Order shop.Order.Line shop.Order.Gift shop.Refund" {
		t.Errorf("messages: %s", got)
	}
	for _, c := range []struct{ message, payload, json string }{
		{"shop.Order", "\x00\x0a\x02\x08\x01\x30\x01\x2a\x02\x08\x07",
			`{"note":"","lines":{},"cash":{"cents":"7"},"at":"1970-01-01T00:00:01Z","state":"PAID"}`},
		{"shop.Refund", "\x02\x02\x08\x03", `{"id":"-2"}`},
		{"shop.Order.Line", "\x04\x00\x00", `{"count":0}`},
		{"shop.Order.Gift", "\x04\x00\x02\x08\x00", `{"wrapped":false}`}, // the text hides the map's entry
	} {
		if got, err := s.Decode([]byte(c.payload)); string(got) != c.json || s.MessageOf([]byte(c.payload)) != c.message {
			t.Errorf("%q decodes as %s, %v; want %s", c.payload, got, err, c.json)
		}
		short := c.message[strings.LastIndex(c.message, ".")+1:]
		if got, err := s.Encode([]byte("id"), []byte(c.json), short); string(got) != "id"+c.payload {
			t.Errorf("%s encodes as %q, %v; want id and %q", c.json, got, err, c.payload)
		}
	}
	if got := s.MessageOf([]byte("\x04\x00\x04")); got != "shop.Order.Gift" {
		t.Errorf("an index that counts hidden map entries selects %q", got)
	}
	for payload, want := range map[string]string{
		"": "message indexes", "\x01": "message indexes", "\x02": "message indexes", "\x02\x04": "no message with index 2",
		"\x00\x1a\x05a": "not a valid shop.Order: field 3", "\x00\x1a\x01\xff": "invalid UTF-8",
	} {
		_, err := s.Decode([]byte(payload))
		wantError(t, err, want)
	}
	_, err := s.Encode(nil, []byte(`{"nte":""}`), "")
	wantError(t, err, `unknown field "nte"`)
	_, err = s.Encode(nil, []byte(`{}`), "Money")
	wantError(t, err, `no message "Money"; it has shop.Order, `)
}

func TestProtobufAny(t *testing.T) {
	s := mustParse(t, Protobuf, proto3+`import "google/protobuf/any.proto"; message M { google.protobuf.Any any = 1; int32 n = 2; }`)
	for url, json := range map[string]string{
		"x/M":       `{"any":{"@type":"x/M","n":5},"n":0}`,
		"x/Unknown": `{"any":{"@type":"x/Unknown","value":"EAU="},"n":0}`,
	} {
		payload := fmt.Sprintf("\x00\x0a%c\x0a%c%s\x12\x02\x10\x05", len(url)+6, len(url), url)
		if got, err := s.Decode([]byte(payload)); string(got) != json {
			t.Errorf("got %s, %v; want %s", got, err, json)
		}
		if got, err := s.Encode(nil, []byte(json), ""); string(got) != payload {
			t.Errorf("got %q, %v; want %q", got, err, payload)
		}
	}
}
