package recordfilter

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"troupe/partitions/batch"
)

// The model evaluates filters on Go values: nil, bool, string, number, absent and nullBytes. It
// never reads an encoded record or a filter's text, and shares no code with the package.
type (
	number    string
	absent    struct{}
	nullBytes struct{} // a null key or value
	model     map[string]any
)

var (
	modelFields = []string{"key", "header.h", "value.a", "value.b", "value.o.a", "value.l.0", "value.x.y z", "value.a.b"}
	// Each family has values that a rounding or untyped comparison would confuse.
	families = [][]any{
		{number("42"), number("42.0"), number("4.2e1"), number("420E-1"), number("420"), "42", "0042", "42 ", "42e"},
		{number("9007199254740992"), number("9007199254740993"), "9007199254740993", number("9.007199254740993e15")},
		{number("18446744073709551615"), number("18446744073709551616"), "18446744073709551617", number("1e400")},
		{number("-9223372036854775808"), number("-9223372036854775809"), "-9223372036854775807", number("-1e400")},
		{number("0"), number("-0.0"), number("0e5"), number("0.001"), number("1e-3"), number("-0.01"), "", "-", ".", "0"},
		{number("1.1"), number("1.10"), number("11"), number("10.01"), "1.1", "1.10", "1.1.0", "+1.1"},
		{nil, true, false, "null", "true", "NaN", "ul", number("340"), number("90")},
		{"ann", "Ann", "an", `a"n'`, `a\n`, "än", "a) or (b", `","b":`},
	}
	numeric = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)
)

// modelOrder compares a field with a literal that is a number or a string.
func modelOrder(v, literal any) (order int, ok bool) {
	text, isText := v.(string)
	if wanted, ok := literal.(string); ok {
		return strings.Compare(text, wanted), isText
	}
	if !numeric.MatchString(fmt.Sprint(v)) {
		return 0, false
	}
	a, _ := new(big.Rat).SetString(fmt.Sprint(v))
	b, _ := new(big.Rat).SetString(fmt.Sprint(literal))
	return a.Cmp(b), true
}

func modelEquals(v, literal any) bool {
	switch v.(type) {
	case nullBytes:
		return literal == nil
	case string:
		return literal != nil && v == fmt.Sprint(literal)
	case number:
		if _, ok := literal.(number); ok {
			order, _ := modelOrder(v, literal)
			return order == 0
		}
	}
	return v == literal
}

func modelHolds(v any, operator string, literal any) bool {
	exists := v != absent{} && v != nullBytes{}
	hasText, text, wanted := exists && v != nil, fmt.Sprint(v), fmt.Sprint(literal)
	switch operator {
	case "exists":
		return exists
	case "=", "!=":
		return modelEquals(v, literal) == (operator == "=")
	case "contains":
		return hasText && strings.Contains(text, wanted)
	case "starts with":
		return hasText && strings.HasPrefix(text, wanted)
	case "matches": // see generator.comparison
		return hasText && strings.HasSuffix(strings.ToLower(text), strings.ToLower(wanted))
	}
	order, ok := modelOrder(v, literal)
	return ok && map[string]bool{"<": order < 0, "<=": order <= 0, ">": order > 0, ">=": order >= 0}[operator]
}

type generator struct {
	*rand.Rand
	family []any
}

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) scalar() any {
	return pick(g, pick(g, g.family, g.family, g.family, []any{nil}, pick(g, families...))...)
}

func (g generator) quote(text string) string {
	q := pick(g, `"`, `'`)
	return q + strings.ReplaceAll(text, q, q+q) + q
}

func (g generator) comparison() (string, func(model) bool) {
	field, literal := pick(g, modelFields...), g.scalar()
	operator := pick(g, "=", "=", "!=", "<", "<=", ">", ">=", "contains", "starts with", "matches", "exists")
	written := fmt.Sprint(literal)
	switch literal.(type) {
	case nil:
		operator, written = pick(g, "=", "!="), "null"
	case bool:
		operator = pick(g, "=", "!=")
	case string:
		written = g.quote(written)
	}
	switch operator {
	case "matches":
		written = g.quote("(?i)" + regexp.QuoteMeta(fmt.Sprint(literal)) + "$")
	case "exists":
		written = ""
	}
	return strings.Replace(field, "y z", g.quote("y z"), 1) + " " + operator + " " + written,
		func(m model) bool { return modelHolds(m[field], operator, literal) }
}

// filter returns a filter with no more parentheses than it needs as an operand of the given
// precedence: 0 for or, 1 for and, 2 for not.
func (g generator) filter(depth, outer int) (text string, holds func(model) bool) {
	if depth == 0 {
		return g.comparison()
	}
	precedence := g.IntN(3)
	left, a := g.filter(depth-1, precedence)
	right, b := g.filter(g.IntN(depth), precedence)
	if text = []string{left + " or " + right, left + " AND " + right, "not " + left}[precedence]; precedence < outer {
		text = "(" + text + ")"
	}
	return text, func(m model) bool { return []bool{a(m) || b(m), a(m) && b(m), !a(m)}[precedence] }
}

// encode returns a scalar as JSON, and as msgpack unless that cannot hold it exactly.
func (g generator) encode(v any) (json, packed string) {
	switch v := v.(type) {
	case nil:
		return "null", "\xc0"
	case bool:
		return fmt.Sprint(v), map[bool]string{false: "\xc2", true: "\xc3"}[v]
	case string:
		if json = strconv.Quote(v); g.IntN(30) == 0 {
			json = `"`
			for _, r := range v {
				json += fmt.Sprintf(`\u%04x`, r)
			}
			json += `"`
		}
		return json, string([]byte{0xd9, byte(len(v))}) + v
	}
	json = fmt.Sprint(v)
	if n, err := strconv.ParseUint(json, 10, 64); err == nil {
		packed = string(binary.BigEndian.AppendUint64([]byte{0xcf}, n))
	}
	return json, packed
}

// document returns an object as JSON and, if possible, as msgpack. It adds the fields to m.
func (g generator) document(m model) (json, packed string) {
	var members []string
	exact := true
	for _, s := range []struct{ name, path, json, packed string }{
		{"a", "a", "%s", ""}, {"b", "b", " %s\n", ""}, {"o", "o.a", `{"a": %s}`, "\x81\xa1a"},
		{"l", "l.0", "[%s ]", "\x91"}, {"x.y z", "x.y z", "%s", ""},
	} {
		if g.IntN(4) > 0 {
			m["value."+s.path] = g.scalar()
			name, packedName := g.encode(s.name)
			v, packedValue := g.encode(m["value."+s.path])
			members = append(members, name+":"+fmt.Sprintf(s.json, v))
			packed, exact = packed+packedName+s.packed+packedValue, exact && packedValue != ""
		}
	}
	if json = "{" + strings.Join(members, ",") + "}"; !exact {
		return json, ""
	}
	return json, string([]byte{0x80 + byte(len(members))}) + packed
}

func (g generator) record() (r record, m model) {
	m = model{}
	for _, field := range modelFields {
		m[field] = absent{}
	}
	switch key := g.scalar(); {
	case g.IntN(3) == 0:
		r.key, m["key"] = []byte{0}, key
		r.decodedKey, _ = g.encode(key)
	case key == nil:
		m["key"] = nullBytes{}
	default:
		r.key, m["key"] = []byte(fmt.Sprint(key)), fmt.Sprint(key)
	}
	if v := g.scalar(); v == nil {
		r.headers, m["header.h"] = []batch.RecordHeader{{Key: "h"}}, nil
	} else if g.IntN(4) > 0 {
		r.headers, m["header.h"] = []batch.RecordHeader{{Key: "h", Value: []byte(fmt.Sprint(v))}}, fmt.Sprint(v)
	}
	if g.IntN(10) == 0 {
		r.value = pick(g, nil, []byte{}, []byte(`{"a":42`), []byte("\x82\xa1a\x2a"))
		return r, m
	}
	switch json, packed := g.document(m); {
	case packed != "" && g.IntN(2) == 0:
		r.value = []byte(packed)
	case g.IntN(3) == 0:
		r.value, r.decodedValue = []byte{0}, json
	default:
		r.value = []byte(json)
	}
	return r, m
}

// TestFiltersAgreeWithModel runs random filters on random records, which are stored as JSON, as
// msgpack or with a schema.
func TestFiltersAgreeWithModel(t *testing.T) {
	outcomes := map[bool]int{}
	for seed := range uint64(200) {
		g := generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		g.family = pick(g, families...)
		var records [20]record
		var models [20]model
		for i := range records {
			records[i], models[i] = g.record()
		}
		for range 30 {
			text, holds := g.filter(pick(g, 0, 0, 0, 1, 2, 3), 0)
			f := mustParse(t, text)
			for i, r := range records {
				got, err := r.match(f)
				if outcomes[got]++; err != nil || got != holds(models[i]) {
					t.Fatalf("seed %d: %s is %v (error %v) for %+q", seed, text, got, err, r)
				}
			}
		}
	}
	if min(outcomes[true], outcomes[false])*4 < max(outcomes[true], outcomes[false]) {
		t.Errorf("the outcomes are too one-sided: %v", outcomes)
	}
}
