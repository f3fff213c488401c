// Package idle measures what idle partitions cost three brokers, how long writes stop after a
// fault, and the CPU time of a replicated write. docs/internals/BENCHMARKS.md has the method.
package idle
