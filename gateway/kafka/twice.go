package kafka

import "fmt"

// once returns the elements of a request's list without repeated names, and the names that were repeated. Like Kafka's brokers, this one does
// nothing of what is asked about those: the client contradicts itself.
func once[T any](all []T, name func(*T) string) (single []T, repeated map[string]bool) {
	seen := make(map[string]bool, len(all))
	repeated = map[string]bool{}
	for i := range all {
		n := name(&all[i])
		if seen[n] {
			repeated[n] = true
			continue
		}
		seen[n] = true
		single = append(single, all[i])
	}
	return single, repeated
}

// errTwice refuses what a request names twice.
func errTwice(name string) error {
	return fmt.Errorf("%q appears more than once in the request: %w", name, errInvalidRequest)
}
