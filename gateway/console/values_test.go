package console

import (
	"encoding/hex"
	"strings"
	"testing"

	"troupe/partitions/batch"
)

// TestDigits checks that numbers that a float cannot represent are shown exactly as written.
func TestDigits(t *testing.T) {
	for _, c := range []struct {
		name, bytes string // hexadecimal where it begins with 0x
		kind        kind
		want        string
	}{
		{"above 2^53", `{"n":9007199254740993}`, asJSON, `{"n":9007199254740993}`},
		{"the largest of 64 bits", `[18446744073709551615]`, asJSON, `[18446744073709551615]`},
		{"a zero at the end", `{"d": -0.10}`, asJSON, `{"d": -0.10}`},
		{"beyond floats", `{"e":1e400}`, asJSON, `{"e":1e400}`},
		{"a number alone", `18446744073709551615`, text, `18446744073709551615`},
		{"msgpack above 2^53", "0x81a16ecf0020000000000001", packed, `{"n":9007199254740993}`},
		{"msgpack of 64 bits", "0x91cfffffffffffffffff", packed, `[18446744073709551615]`},
		{"msgpack below zero", "0x93d38000000000000000ff d1ff00", packed, `[-9223372036854775808,-1,-256]`},
		{"msgpack floats", "0x92cb3fb999999999999aca3dcccccd", packed, `[0.1,0.1]`},
		{"msgpack texts of numbers", "0x92a52d302e3130a53165343030", packed, `["-0.10","1e400"]`},
		{"msgpack names that are no text", "0x8101c3", packed, `{"1":true}`},
		{"msgpack bytes", "0x91c40200ff", packed, `["bytes:AP8="]`},
		{"msgpack that promises more", "0x9f01", unknown, "9f01"},
		{"msgpack of 4 billion elements", "0xddffffffff", unknown, "ddffffffff"},
		{"bytes", "0xff00", unknown, "ff00"},
		{"text", "häuser", text, "häuser"},
		{"a text in braces", "{x}", text, "{x}"},
		{"nothing", "", empty, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := []byte(c.bytes)
			if digits, coded := strings.CutPrefix(c.bytes, "0x"); coded {
				var err error
				if b, err = hex.DecodeString(strings.ReplaceAll(digits, " ", "")); err != nil {
					t.Fatal(err)
				}
			}
			got := decode(b, wholeBytes)
			if got.Kind != c.kind || got.Text != c.want {
				t.Errorf("got %s %s, want %s %s", got.Kind, got.Text, c.kind, c.want)
			}
			shown := ""
			pretty, _ := got.pretty(wholeBytes)
			for _, one := range got.tokens(pretty) {
				shown += one.Text
			}
			if without := strings.NewReplacer(" ", "", "\n", ""); without.Replace(shown) != without.Replace(c.want) {
				t.Errorf("a page shows %q", shown)
			}
		})
	}
	if d := decode(nil, wholeBytes); d.Kind != absent {
		t.Errorf("no value is %v", d)
	}
}

func TestOnlyTheShownPartOfALargeValueIsDecoded(t *testing.T) {
	for _, unit := range []string{"\xc1", "ä"} {
		b := []byte(strings.Repeat(unit, 4<<20))
		if d, p := decode(b, wholeBytes), partOf(b, wholeBytes); len(d.Text) > 3*wholeBytes || !p.Cut || p.Size != len(b) {
			t.Errorf("%s: a text of %d bytes, cut: %t, size %d", d.Kind, len(d.Text), p.Cut, p.Size)
		}
	}
}

// TestConditions compares fields of one record.
func TestConditions(t *testing.T) {
	r := &batch.Record{
		Key: []byte("ann"),
		Value: []byte(`{"user":{"id":9007199254740993,"name":"Ann \"A\""},"total":-0.10,"big":1e400,"day":"2015-05-17",` +
			`"a.b":{"c":true},"items":[{"price":7}],"none":null,"word":"null","the (version)":"1.10"}`),
		Headers: []batch.RecordHeader{{Key: "trace.id", Value: []byte("x1")}},
	}
	for _, c := range []struct {
		field, operator, value string
		want                   bool
	}{
		{"key", "is", "ann", true},
		{"key", "begins", "an", true},
		{"key", "has", "nn", true},
		{"key", "lacks", "nn", false},
		{"key.id", "there", "", false},
		{"header.trace.id", "is", "x1", true},
		{"header.trace", "away", "", true},
		{"value.user.id", "is", "9007199254740993", true},
		{"value.user.id", "is", "9007199254740992", false},
		{"value.user.id", "more", "9007199254740992", true},
		{"value.user.id", "less", "9007199254740994.5", true},
		{"value.user.name", "is", `Ann "A"`, true},
		{"value.total", "is", "-0.1", true},
		{"value.total", "less", "0", true},
		{"value.total", "more", "-1", true},
		{"value.big", "more", "1e399", true},
		{"value.big", "is", "10e399", true},
		{"value.a.b.c", "is", "true", true},
		{"value.items.0.price", "is", "7.0", true},
		{"value.items.1.price", "there", "", false},
		{"value.none", "there", "", true},
		{"value.none", "more", "340", false},
		{"value.none", "is", "null", true},
		{"value.none", "not", "null", false},
		{"value.word", "is", "null", true},
		{"value.word", "less", "true", true},
		{"value.the (version)", "is", "1.10", true},
		{"value.the (version)", "is", "1.1", false},
		{"value.items.0", "is", `{"price":7}`, true},
		{"value.items.0.price", "min", "7", true},
		{"value.items.0.price", "max", "6", false},
		{"value.user.name", "matches", `(?i)^ann\s"`, true},
		{"key", "is", `x" or key = "ann`, false},
		{"value.day", "more", "2015", true},
		{"value.day", "less", "2015", false},
		{"value.word", "more", "2015", false},
		{"value.items.0.price", "less", "2015", true},
		{"value.gone", "not", "1", true},
		{"value.gone", "less", "1", false},
		{"value", "has", `"total":-0.10`, true},
	} {
		f, err := buildFilter([]condition{{c.field, c.operator, c.value}}, "")
		must(t, err)
		if got, _ := (&search{filter: f}).matches(&decodedRecord{Record: r}); got != c.want {
			t.Errorf("%s %s %s: %v", c.field, c.operator, c.value, got)
		}
	}
	for _, wrong := range []condition{
		{"offset", "is", "1"}, {"header", "is", "1"}, {"value", "like", "1"}, {"value", "matches", "("},
		{"process.exit()", "is", ""},
	} {
		if _, err := buildFilter([]condition{wrong}, ""); err == nil {
			t.Errorf("%v is taken", wrong)
		}
	}
}

// TestShell quotes what is pasted into a shell.
func TestShell(t *testing.T) {
	for word, want := range map[string]string{
		"orders": "orders", "a b": "'a b'", "$(id)": "'$(id)'", "it's": `'it'\''s'`, "": "''", "a\nb'\\": `$'a\x0ab\'\\'`, "\u202e": `$'\xe2\x80\xae'`,
	} {
		if got := shell(word); got != want {
			t.Errorf("%q becomes %s, want %s", word, got, want)
		}
	}
}
