// Package compact implements the command `peers compact`, which times log compaction against
// Kafka's log cleaner.
package compact
