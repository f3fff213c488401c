//go:build race

package testenv

// Race is true if the race detector is enabled.
const Race = true
