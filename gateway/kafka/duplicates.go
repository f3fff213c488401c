package kafka

import "fmt"

// deduplicate returns the first element with each name, and the names that were repeated. As in
// Kafka, callers reject those, because the request may contradict itself.
func deduplicate[T any](all []T, name func(*T) string) (unique []T, repeated map[string]bool) {
	seen := make(map[string]bool, len(all))
	repeated = map[string]bool{}
	for i := range all {
		n := name(&all[i])
		if seen[n] {
			repeated[n] = true
			continue
		}
		seen[n] = true
		unique = append(unique, all[i])
	}
	return unique, repeated
}

// errDuplicate returns the error for a name that a request repeats.
func errDuplicate(name string) error {
	return fmt.Errorf("%q appears more than once in the request: %w", name, errInvalidRequest)
}
