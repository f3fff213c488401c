// Package startup implements the command `peers startup`, which times temporary brokers of Troupe
// and Kafka from their start to a group's first record.
package startup
