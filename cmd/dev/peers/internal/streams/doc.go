// Package streams implements the command `peers streams`, which compares the pauses of a Kafka
// Streams application with group.protocol=streams on Troupe and on Kafka.
package streams
