package avro

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// logicalType describes a logical type that has its own JSON form:
//
//	decimal              12.30
//	date                 "2024-02-29"
//	time-*               "13:45:00.250"
//	timestamp-*          "2024-02-29T13:45:00.250Z"
//	local-timestamp-*    "2024-02-29T13:45:00.250"
//	uuid on fixed        "00112233-4455-6677-8899-aabbccddeeff"
//	duration             {"months":1,"days":2,"milliseconds":3}
//
// A time that its form cannot express stays a number. A decimal that exceeds its precision becomes
// {"unscaled": bytes}. The zero value means no logical type.
type logicalType struct {
	name             string
	precision, scale int
	// The remaining fields are for dates and times.
	base   kind
	unit   time.Duration
	layout string
}

const (
	// maxDigits limits decimals, whose conversion takes more than linear time.
	maxDigits = 1000
	day       = 24 * time.Hour
	clock     = "15:04:05"
	dateClock = time.DateOnly + "T" + clock
)

var timeTypes = map[string]logicalType{
	"date":                   {base: kindInt, unit: day, layout: time.DateOnly},
	"time-millis":            {base: kindInt, unit: time.Millisecond, layout: clock + ".000"},
	"time-micros":            {base: kindLong, unit: time.Microsecond, layout: clock + ".000000"},
	"timestamp-millis":       {base: kindLong, unit: time.Millisecond, layout: dateClock + ".000Z07:00"},
	"timestamp-micros":       {base: kindLong, unit: time.Microsecond, layout: dateClock + ".000000Z07:00"},
	"timestamp-nanos":        {base: kindLong, unit: time.Nanosecond, layout: dateClock + ".000000000Z07:00"},
	"local-timestamp-millis": {base: kindLong, unit: time.Millisecond, layout: dateClock + ".000"},
	"local-timestamp-micros": {base: kindLong, unit: time.Microsecond, layout: dateClock + ".000000"},
	"local-timestamp-nanos":  {base: kindLong, unit: time.Nanosecond, layout: dateClock + ".000000000"},
}

var durationParts = []string{"months", "days", "milliseconds"}

// logicalTypeOf ignores an unknown or invalid logical type, as the specification requires.
func logicalTypeOf(n *node) logicalType {
	name, _ := n.source.GetString("logicalType")
	if t, ok := timeTypes[name]; ok && t.base == n.kind {
		t.name = name
		return t
	}
	switch {
	case n.kind == kindFixed && (name == "uuid" && n.size == 16 || name == "duration" && n.size == 12):
		return logicalType{name: name}
	case name == "decimal" && (n.kind == kindBytes || n.kind == kindFixed && n.size <= maxDigits):
		precision, _ := naturalNumber(n.source, "precision")
		scale, ok := naturalNumber(n.source, "scale")
		if precision > 0 && precision <= maxDigits && scale <= precision && (ok || n.source.Get("scale") == nil) {
			return logicalType{name: name, precision: precision, scale: scale}
		}
	}
	return logicalType{}
}

// meaning returns the logical type for comparisons. That includes those without a JSON form of their own.
func (n *node) meaning() *logicalType {
	if n.logical.name == "" && n.source != nil {
		if name, _ := n.source.GetString("logicalType"); name == "uuid" && n.kind == kindString || name == "big-decimal" && n.kind == kindBytes {
			return &logicalType{name: name}
		}
	}
	return &n.logical
}

// reads reports whether values that were written as w keep their meaning. A type without a logical
// type makes no claim, so it goes with every other.
func (t *logicalType) reads(w *logicalType) bool {
	return t.name == "" || w.name == "" || t.name == w.name && t.scale == w.scale && t.precision >= w.precision
}

func (t *logicalType) String() string {
	if t.name == "decimal" {
		return fmt.Sprintf("decimal(%d, %d)", t.precision, t.scale)
	}
	return t.name
}

func (t *logicalType) isTimeOfDay() bool { return strings.HasPrefix(t.layout, clock) }

// appendInteger appends the JSON form of an int or long.
func (t *logicalType) appendInteger(dst []byte, i int64) []byte {
	if t.layout == "" {
		return strconv.AppendInt(dst, i, 10)
	}
	var seconds, nanos int64
	if t.unit == day {
		seconds = i * int64(day/time.Second)
	} else {
		perSecond := int64(time.Second / t.unit)
		seconds, nanos = i/perSecond, i%perSecond*int64(t.unit)
	}
	at := time.Unix(seconds, nanos).UTC()
	if at.Year() < 0 || at.Year() > 9999 || t.isTimeOfDay() && (i < 0 || i >= int64(day/t.unit)) {
		return strconv.AppendInt(dst, i, 10)
	}
	return append(at.AppendFormat(append(dst, '"'), t.layout), '"')
}

// parseTime is the inverse of appendInteger for strings. The fraction of a second is optional.
func (t *logicalType) parseTime(v *jsontree.Value) (int64, error) {
	layout, fraction, _ := strings.Cut(t.layout, ".")
	layout += strings.TrimLeft(fraction, "0")
	at, err := time.Parse(layout, v.Text)
	if err != nil {
		at, err = time.Parse(layout, format.StandardTimestamp(v.Text))
	}
	if err != nil {
		example := time.Date(2024, 2, 29, 13, 45, 0, 0, time.UTC).Format(t.layout)
		return 0, fmt.Errorf("expected a %s such as %q, got %s", t.name, example, v.Describe())
	}
	if t.isTimeOfDay() {
		at = at.AddDate(1970, 0, 0)
	}
	nanos := big.NewInt(at.Unix())
	nanos.Mul(nanos, big.NewInt(int64(time.Second))).Add(nanos, big.NewInt(int64(at.Nanosecond())))
	units, rest := nanos.QuoRem(nanos, big.NewInt(int64(t.unit)), new(big.Int))
	if rest.Sign() != 0 || !units.IsInt64() {
		return 0, fmt.Errorf("a %s cannot hold %s exactly", t.name, v.Describe())
	}
	return units.Int64(), nil
}

// appendBinary appends the JSON form of a bytes or fixed value.
func (t *logicalType) appendBinary(dst, b []byte) []byte {
	switch t.name {
	case "decimal":
		return t.appendDecimal(dst, b)
	case "uuid":
		return fmt.Appendf(dst, `"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	case "duration":
		dst = append(dst, '{')
		for i, part := range durationParts {
			dst = strconv.AppendUint(jsontree.AppendKey(dst, part), uint64(binary.LittleEndian.Uint32(b[4*i:])), 10)
		}
		return append(dst, '}')
	}
	return appendBytes(dst, b)
}

func (t *logicalType) appendDecimal(dst, b []byte) []byte {
	var digits string
	negative := len(b) > 0 && b[0] >= 0x80
	if len(b) > 0 && len(b) <= maxDigits {
		i := new(big.Int).SetBytes(b)
		if negative {
			i.Sub(powerOf256(len(b)), i)
		}
		digits = i.String()
	}
	if digits == "" || len(digits) > t.precision {
		return append(appendBytes(append(dst, `{"unscaled":`...), b), '}')
	}
	if negative {
		dst = append(dst, '-')
	}
	digits = strings.Repeat("0", max(0, t.scale+1-len(digits))) + digits
	point := len(digits) - t.scale
	if dst = append(dst, digits[:point]...); t.scale > 0 {
		dst = append(append(dst, '.'), digits[point:]...)
	}
	return dst
}

func powerOf256(n int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*n)) }

// parseBinary is the inverse of appendBinary for a type that has a logical type.
func (n *node) parseBinary(v *jsontree.Value) ([]byte, error) {
	switch n.logical.name {
	case "decimal":
		return n.parseDecimal(v)
	case "uuid":
		b, err := hex.DecodeString(strings.ReplaceAll(v.Text, "-", ""))
		if err != nil || len(b) != n.size || v.Kind != jsontree.String {
			return nil, fmt.Errorf("expected a UUID, got %s", v.Describe())
		}
		return b, nil
	}
	var b []byte
	for _, part := range durationParts {
		if item := v.Get(part); item != nil {
			if i, err := strconv.ParseUint(item.Text, 10, 32); err == nil {
				b = binary.LittleEndian.AppendUint32(b, uint32(i))
			}
		}
	}
	if len(b) != n.size || len(v.Keys) != len(durationParts) {
		return nil, fmt.Errorf(`expected a duration such as {"months":0,"days":1,"milliseconds":0}, got %s`, v.Describe())
	}
	return b, nil
}

// parseDecimal returns the unscaled value in big-endian two's complement.
func (n *node) parseDecimal(v *jsontree.Value) ([]byte, error) {
	if raw := v.Get("unscaled"); raw != nil && len(v.Keys) == 1 {
		return parseBytes(raw)
	}
	t := &n.logical
	i, ok := scaleNumber(v.Text, t.scale)
	if !ok || len(strings.TrimPrefix(i.String(), "-")) > t.precision {
		return nil, fmt.Errorf("expected a decimal with up to %d digits before the point and %d after it, got %s",
			t.precision-t.scale, t.scale, v.Describe())
	}
	bits := i.BitLen()
	if i.Sign() < 0 {
		bits = new(big.Int).Not(i).BitLen()
	}
	size := max(bits/8+1, n.size)
	if i.Sign() < 0 {
		i.Add(i, powerOf256(size))
	}
	return i.FillBytes(make([]byte, size)), nil
}

// scaleNumber returns a decimal number times 10^scale, and whether that is a whole number.
func scaleNumber(text string, scale int) (*big.Int, bool) {
	if len(text) > 2*maxDigits {
		return nil, false
	}
	mantissa, exponent, hasExponent := strings.Cut(strings.ToLower(text), "e")
	if hasExponent {
		e, err := strconv.Atoi(exponent)
		if err != nil || e < -maxDigits || e > maxDigits {
			return nil, false
		}
		scale += e
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	i, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok || strings.ContainsAny(fraction, "+-") {
		return nil, false
	}
	scale -= len(fraction)
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale, -scale))), nil)
	if scale >= 0 {
		return i.Mul(i, power), true
	}
	_, rest := i.QuoRem(i, power, new(big.Int))
	return i, rest.Sign() == 0
}
