// Package volume implements the command `peers volume`, which measures brokers on an emulated cloud
// volume. volume.go lists the rows, and docs/internals/BENCHMARKS.md describes them.
package volume
