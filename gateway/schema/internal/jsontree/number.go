package jsontree

import (
	"strconv"
	"strings"
)

// MapNumbers returns a copy of a value in which f has replaced the literal of each number.
func (v *Value) MapNumbers(f func(string) string) *Value {
	mapped := *v
	if v.Kind == Number {
		mapped.Text = f(v.Text)
	}
	mapped.Items = make([]*Value, len(v.Items))
	for i, item := range v.Items {
		mapped.Items[i] = item.MapNumbers(f)
	}
	return &mapped
}

// CanonicalNumber returns the same literal for all that have the same value: 15e-1 for 1.50 and 0.15E1.
func CanonicalNumber(literal string) string {
	unsigned := strings.TrimPrefix(literal, "-")
	mantissa, power, hasPower := strings.Cut(strings.ToLower(unsigned), "e")
	exponent, err := strconv.ParseInt(power, 10, 32)
	if hasPower && err != nil {
		return literal
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" {
		return "0"
	}
	sign := literal[:len(literal)-len(unsigned)]
	return sign + strings.TrimLeft(digits, "0") + "e" + strconv.FormatInt(exponent+int64(len(whole)-len(digits)), 10)
}
