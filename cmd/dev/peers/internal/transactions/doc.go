// Package transactions implements the command `peers transactions`, which compares transactions per
// second with Kafka, and follows Troupe's memory.
package transactions
