// Package kafkaview reports what Kafka clients see of a cluster's topics and groups. The command
// directories records the report with a released broker, and tests compare today's with it.
package kafkaview
