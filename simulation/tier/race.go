//go:build race

package tier

// Race is true if the race detector is enabled.
const Race = true
