// Package keys measures reads and appends by key on three brokers, for `peers keys`. That fails if a
// required figure is missed. docs/internals/BENCHMARKS.md describes the method.
package keys
