// Package stats summarizes the rounds of a benchmark.
package stats
