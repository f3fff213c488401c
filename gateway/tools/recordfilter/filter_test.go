package recordfilter

import (
	"errors"
	"strings"
	"testing"

	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

type record struct {
	key, value               []byte
	headers                  []batch.RecordHeader
	decodedKey, decodedValue string
}

func (r *record) JSON(part schemaclient.Part) []byte {
	if part == schemaclient.Key {
		return []byte(r.decodedKey)
	}
	return []byte(r.decodedValue)
}

func (r *record) match(f *Filter) (bool, error) { return f.Match(r.key, r.value, r.headers, r) }

func mustParse(t testing.TB, text string) *Filter {
	t.Helper()
	f, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return f
}

const request = `{"id":100000,"user":{"id":31337,"name":"user77"},"path":"/images/77.png","tags":["a"],"ok":true}`

var examples = map[string]bool{
	`value.path > "-1h" and value.path != -1h`:  true,
	`key = "“a”" or key = O’Neil`:               false,
	`key = headers.txt`:                         false,
	`value contains absent`:                     false,
	`value.user.name=absent`:                    false,
	`value.user.id==31337`:                      true,
	`not(value.user.id>54321)and(value.id>=-1)`: true,
	`value.tags contains '"a"'`:                 true,
	`value.tags = '["a"]'`:                      true,
	`value.tags > 0 or value.tags > ""`:         false,
	`value.path matches "\b\d+\.png$"`:          true,
	`value."user".id exists`:                    true,
	`key = null and not key exists`:             true,
}

func TestExamples(t *testing.T) {
	r := &record{value: []byte(request)}
	for text, want := range examples {
		if got, _ := r.match(mustParse(t, text)); got != want {
			t.Errorf("%s is %v", text, got)
		}
	}
}

// refusals has likely mistakes, and filters that are too large or costly.
var refusals = [][2]string{
	{" ", "but the filter ends"},
	{"status = 1", "column 1: expected key, value"},
	{"key = ä b", `column 9: expected "and" or "or"`},
	{"key = a&&key = b", `found "&"`},
	{"key = a*", `found "*"`},
	{"key =~ a", `found "~"`},
	{"key = and key = b", "expected a number"},
	{`key = "a`, "closing quote is missing"},
	{`key = "a\"b\""`, "write it twice"},
	{"(key = a", `")"`},
	{"key = a) or (key = b", `found ")"`},
	{"key = “Ann”", "typographic"},
	{"value.‘a’ exists", "typographic"},
	{"value.at > -1h", "no relative times"},
	{"key starts a", `"with"`},
	{"key > null", "neither less nor greater"},
	{"key = NULL", "lower case"},
	{"key = value.id", "two fields"},
	{"value.a[0] = 1", "no brackets"},
	{`key matches "(?=a)"`, "unsupported"},
	{"key = " + strings.Repeat("9", maxBytes), "filter is too long"},
	{strings.Repeat("(", maxBytes), "nested too deeply"},
	{strings.Repeat("not ", 10_000), "nested too deeply"},
	{strings.Repeat("key exists or ", maxComparisons) + "key exists", "too many comparisons"},
	{"value" + strings.Repeat(".a", maxPathNames+1) + " exists", "path is too long"},
	{`key matches "` + strings.Repeat(`\pL`, 10_000) + `"`, "patterns are too long"},
	{`key matches "((a?){30}){30}"`, "too costly"},
	{`key matches "` + strings.Repeat(".{1000}", 140) + `"`, "too costly"},
	{`key matches ".{300}" or key matches ".{300}"`, "too costly"},
	{`key matches "(?i)[` + strings.Repeat("B-\U0001e942", 160) + `]"`, "too costly"},
}

// TestRefusals also checks that no refusal is expensive. It counts allocations, which unlike time do
// not depend on the machine.
func TestRefusals(t *testing.T) {
	for _, c := range refusals {
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = Parse(c[0]) })
		if err == nil || !strings.Contains(err.Error(), c[1]) || allocations > 2000 {
			t.Errorf("%.50s: got %v after %v allocations, want %q", c[0], err, allocations, c[1])
		}
	}
}

// TestPauseWithinRecord checks that the work on one large record is divided, and can be stopped.
func TestPauseWithinRecord(t *testing.T) {
	r := &record{value: []byte(strings.Repeat(`{"a":`, 10) + `"` + strings.Repeat("a", pauseSteps) + `b"}}}}}}}}}}`)}
	stop := errors.New("stop")
	for _, text := range []string{
		`value matches "(a+)+b"`, `not value matches "a+a+a+c"`, "value" + strings.Repeat(".a", 10) + " exists",
		strings.Repeat("value contains c or ", 10) + "value exists",
	} {
		f, pauses := mustParse(t, text), 0
		f.Pause = func() error {
			if pauses++; pauses == 4 {
				return stop
			}
			return nil
		}
		if got, err := r.match(f); got || err != stop || pauses != 4 {
			t.Errorf("%s: got %v and %v after %d pauses", text, got, err, pauses)
		}
		if got, err := r.match(f); !got || err != nil {
			t.Errorf("%s without a stop: got %v and %v", text, got, err)
		}
	}
}

// FuzzFilter checks that no filter or record panics, and that quoting preserves any text.
func FuzzFilter(f *testing.F) {
	for text := range examples {
		f.Add(text, request)
	}
	f.Fuzz(func(t *testing.T, text, data string) {
		r := &record{value: []byte(data), headers: []batch.RecordHeader{{Key: text, Value: []byte(data)}}}
		if filter, err := Parse(text); err == nil {
			_, _ = r.match(filter)
		}
		if same := QuoteField("header."+text) + " = " + Quote(data); len(same) <= maxBytes {
			if got, _ := r.match(mustParse(t, same)); !got {
				t.Errorf("%s is false", same)
			}
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	r := &record{value: []byte(request)}
	for text := range examples {
		b.Run(text, func(b *testing.B) {
			f := mustParse(b, text)
			b.ReportAllocs()
			for b.Loop() {
				_, _ = r.match(f)
			}
		})
	}
}

func TestRepeatedHeaders(t *testing.T) {
	r := &record{headers: []batch.RecordHeader{{Key: "n", Value: []byte("1")}, {Key: "n", Value: []byte("2")}}}
	for text, want := range map[string]struct{ matches, warns bool }{
		"header.n = 1": {true, false}, "header.n = 2": {false, true}, "header.n = 3": {}, "header.n != 2": {true, true},
		"headers.n = 1": {true, false}, "headers.n = 2": {true, false}, "headers.n != 2": {}, "headers.m exists": {},
	} {
		f := mustParse(t, text)
		if got, _ := r.match(f); got != want.matches || (f.Warning() != "") != want.warns {
			t.Errorf("%s is %v, with the warning %q", text, got, f.Warning())
		}
	}
}
