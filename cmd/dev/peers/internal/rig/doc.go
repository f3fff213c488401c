// Package rig holds what the benchmarks share. It starts brokers and clusters of Troupe and Kafka,
// reads their use of CPU and memory, controls the page cache, orders the rounds and saves results.
package rig
