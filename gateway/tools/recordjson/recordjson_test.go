package recordjson

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
)

func Parse(line []byte) (Parsed, error) {
	return (&Parser{Advice: "omit --format json", MaxHeaders: 2}).Parse(line)
}

func TestLargeRecordIsPrintedInPieces(t *testing.T) {
	r := client.Record{
		Key: bytes.Repeat([]byte{0xff}, 100_000), Value: bytes.Repeat([]byte("\x00é\u0085😀"), 30_000), Timestamp: time.UnixMilli(1),
	}
	var line []byte
	rest := AppendInPieces(nil, "", &r, func(piece []byte) []byte {
		if len(piece) > 7*pieceBytes {
			t.Fatalf("a piece has %d bytes", len(piece))
		}
		line = append(line, piece...)
		return piece[:0]
	})
	got, err := Parse(append(line, rest...))
	if err != nil || !bytes.Equal(got.Key, r.Key) || !bytes.Equal(got.Value, r.Value) || bytes.ContainsRune(line, '\u0085') {
		t.Errorf("the record has changed, or has a raw line break: %v", err)
	}
}

func TestCommonLineNeedsNoAllocation(t *testing.T) {
	var parser Parser
	line := []byte(`{"key":"k","value":{"a":[1]},"time":"2015-05-17T10:05:03.000Z","partition":1}`)
	if n := testing.AllocsPerRun(10, func() { _, _ = parser.Parse(line) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkParse(b *testing.B) {
	var parser Parser
	line := []byte(`{"key":"k12345","value":"` + strings.Repeat("0", 100) + `"}`)
	for b.Loop() {
		if _, err := parser.Parse(line); err != nil {
			b.Fatal(err)
		}
	}
}

func TestRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	samples := [][]byte{nil, {}, []byte("null"), []byte(`{"a": 1}`), []byte("\x00\xff"), []byte("é\u2028\r\n<\"\\\ufffd")}
	times := []int64{-1, 0, 1431857103123, 1431857103123456, math.MaxInt64 - 1, 951782400000}
	pick := func() []byte { return samples[random.IntN(len(samples))] }
	for range 500 {
		r := client.Record{Partition: 2, Key: pick(), Value: pick(), Timestamp: time.UnixMilli(times[random.IntN(len(times))])}
		for range random.IntN(3) {
			r.Headers = append(r.Headers, client.Header{Key: string(pick()), Value: pick()})
		}
		line := Append(nil, &r)
		got, err := Parse(line)
		want := Parsed{Key: r.Key, Value: r.Value, Headers: r.Headers, Time: r.Timestamp, Partition: 2}
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Fatalf("%s%v (-want +got):\n%s", line, err, diff)
		}
	}
}

// A decoded string keeps its quotes, and a decoded null is not a tombstone.
func TestDecodedRoundTrip(t *testing.T) {
	for _, text := range []string{`"ann"`, `null`, `{"id":9007199254740993}`} {
		value := &Decoded{JSON: []byte(text), ID: 7, Type: "PROTOBUF", Message: "shop.Order"}
		got, err := Parse(AppendDecoded(nil, &client.Record{Value: []byte{0}, Timestamp: time.UnixMilli(1)}, nil, value))
		if err != nil || string(got.Value) != text || got.ValueSchema.Message != value.Message || got.KeySchema != nil {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
}

func TestParseAcceptsHandwrittenLines(t *testing.T) {
	got, err := Parse([]byte(` {"Key": 17, "value": {"a": [1]}, "time": "2015-05-17T12:05:03+02:00"} `))
	want := Parsed{Key: []byte("17"), Value: []byte(`{"a": [1]}`), Time: time.Unix(1431857103, 0), Partition: -1}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

var invalidLines = map[string]string{
	``:                                      "expected a JSON object",
	`hello`:                                 "omit --format json",
	`[{"value":"a"}]`:                       "jq -c '.[]'",
	`{`:                                     "span several lines",
	`{"value":"a"} {"value":"b"}`:           "one object",
	`{"value":'a'}`:                         "invalid JSON",
	"{\"value\":\"m\xfcller\"}":             "not valid UTF-8",
	`{"key":"a"}`:                           `no "value"`,
	`{"name":"ann"}`:                        `unknown field "name"`,
	`{"value":"a","value_base64":"YQ=="}`:   "cannot both be set",
	`{"value_base64":"!"}`:                  "value_base64: illegal base64",
	`{"value":"a","headers":{"k":"v"}}`:     "must be an array",
	`{"value":"a","headers":[{"value":1}]}`: `header 1: it has no "key"`,
	`{"value":"a","partition":"one"}`:       `"partition" cannot be a JSON string`,
	`{"value":"a","time":"yesterday"}`:      `invalid "time"`,
	`{"value":"a","time":-2}`:               `invalid "time"`,

	`{"key":"tag-\ud83d","value":"a"}`:                              "half of a surrogate pair",
	`{"value":"a","headers":[{"key":"\udc00"}]}`:                    "half of a surrogate pair",
	`{"value":"a","Value":"b"}`:                                     "given twice",
	`{"value":"a","headers":[{"key":"a"},{"key":"b"},{"key":"c"}]}`: "at most 2 headers",
	`{"value":"a","headers":[{"key":"a","name":"b"}]}`:              `unknown field "name"`,
	`{"value":"a",}`: "invalid JSON",
	`{"value":"a","time":"1960-01-01T00:00:00Z"}`: `invalid "time"`,
}

func TestParseNamesTheCause(t *testing.T) {
	for line, want := range invalidLines {
		if _, err := Parse([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for line := range invalidLines {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		first, err := Parse(line)
		if err != nil {
			return
		}
		r := client.Record{Key: first.Key, Value: first.Value, Headers: first.Headers, Timestamp: time.UnixMilli(1)}
		second, err := Parse(Append(nil, &r))
		if err != nil || !cmp.Equal([]any{first.Key, first.Value, first.Headers}, []any{second.Key, second.Value, second.Headers}) {
			t.Errorf("%+v became %+v: %v", first, second, err)
		}
	})
}

// TestSQLTimes parses the forms that a schema's timestamps can have. A zone is never guessed.
func TestSQLTimes(t *testing.T) {
	for clock, valid := range map[string]bool{
		" 10:05:03Z": true, "T10:05:03+0000": true, " 12:05:03+02": true, " 10:05:03.000 UTC": true,
		"t10:05:03z": true, " 04:35:03 -0530": true, " 10:05:03": false, " 10:05:03 CET": false, "": false,
	} {
		got, err := Parse([]byte(`{"value":"v","time":"2015-05-17` + clock + `"}`))
		if (err == nil) != valid || valid && got.Time.Unix() != 1431857103 {
			t.Errorf("%q: got %v and %v", clock, got.Time, err)
		}
	}
}

func TestParseKcatAndRpk(t *testing.T) {
	const start = `{"topic":"t","partition":2,"offset":7,"key":"k",`
	want := Parsed{
		Key: []byte("k"), Value: []byte("v"), Time: time.UnixMilli(5), TimeIsNumber: true, Partition: 2,
		Headers: []client.Header{{Key: "a", Value: []byte("1")}, {Key: "a"}},
	}
	for _, rest := range []string{
		`"tstype":"create","ts":5,"broker":1,"headers":["a","1","a",null],"payload":"v"}`,
		`"value":"v","headers":[{"key":"a","value":"1"},{"key":"a"}],"timestamp":5}`,
	} {
		got, err := Parse([]byte(start + rest))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", rest, err, diff)
		}
	}
	for _, line := range []string{
		`{"payload":"v"}`, `{"value":21,"timestamp":5}`, start + `"payload":"v","value":"w"}`,
		start + `"payload":"v","headers":["a"]}`, start + `"payload":null,"payload_error":"no schema"}`,
		start + `"timestamp":5}`, start + `"timestamp":5,"value":"\ufffd"}`,
	} {
		if got, err := Parse([]byte(line)); err == nil {
			t.Errorf("%s was read as %+v", line, got)
		}
	}
}
