// Package compact implements `peers compact`, which times log compaction against Kafka's log
// cleaner.
package compact
