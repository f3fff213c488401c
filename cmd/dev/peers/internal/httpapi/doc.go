// Package httpapi measures writes and event streams over HTTP, and checks that HTTP clients behind a
// round-robin proxy miss nothing while brokers are killed. docs/internals/BENCHMARKS.md has the method.
package httpapi
