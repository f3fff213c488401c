// Package memory checks that a broker's anonymous memory stays below its limit while every entry point
// is overloaded, alone and together. docs/internals/BENCHMARKS.md has the method.
package memory
