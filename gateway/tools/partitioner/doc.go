// Package partitioner maps keys to partitions as the common Kafka clients do by default.
package partitioner
