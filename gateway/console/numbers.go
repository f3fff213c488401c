package console

import (
	"fmt"
	"reflect"
)

// countAny is count for templates.
func countAny(n any) string {
	v := reflect.ValueOf(n)
	if v.CanUint() {
		return count(v.Uint())
	}
	if !v.CanInt() {
		return fmt.Sprint(n)
	}
	return count(v.Int())
}

// pluralAny is plural for templates.
func pluralAny(n any, thing string) string {
	if v := reflect.ValueOf(n); v.CanInt() {
		return plural(v.Int(), thing)
	}
	return fmt.Sprint(n, " ", thing, "s")
}

// sizeAny is size for templates.
func sizeAny(n any) string { return size(reflect.ValueOf(n).Int()) }

// share returns part as a percentage of whole, for a bar.
func share(part, whole int64) int64 {
	if whole <= 0 {
		return 0
	}
	return min(100, max(0, part*100/whole))
}
