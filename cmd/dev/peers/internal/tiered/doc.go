// Package tiered implements the command `peers tiered`, which checks tiered storage under faults,
// and measures its cold reads and its effect on latency.
package tiered
